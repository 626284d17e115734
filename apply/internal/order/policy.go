package order

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A generated policy names the labels and the port numbers of one version of a Service's
// backends. While the Service leads to several, a rollout policy allows the same callers to
// reach them all.

// widenPolicies returns the rollout policies.
func widenPolicies(g *graph) ([]object.Object, error) {
	isStillOpen := slices.ContainsFunc(g.nodes, func(n *node) bool { return lower.IsOpenPolicy(n.Live) })
	if !g.IsKubernetes || !g.isEnforced || isStillOpen {
		return nil, nil
	}

	moving := map[*service]lower.Backends{}
	for _, s := range g.serviceList {
		if backends := describeBackends(g, s); backends.AreMixed() {
			moving[s] = backends
		}
	}

	policies := map[object.Key]object.Object{}
	for _, n := range g.nodes {
		if !n.is(api.NetworkPolicy) || len(moving) == 0 || lower.IsRolloutPolicy(n.Live) {
			continue
		}

		var forms []policyForm
		if lower.IsPolicy(n.Desired) {
			forms = append(forms, policyForm{n.Desired, g.findPolicyService(n.Desired, func(s *service) *form { return s.final })})
		}
		if lower.IsPolicy(n.Live) && (n.isCopied || n.IsDeferred) {
			forms = append(forms, policyForm{n.Live, g.findPolicyService(n.Live, func(s *service) *form { return s.live })})
		}

		for _, f := range forms {
			backends, isMoving := moving[f.service]
			if !isMoving {
				continue
			}

			widened, err := lower.BuildRolloutPolicies(f.policy, backends)
			if err != nil {
				return nil, err
			}
			for _, policy := range widened {
				if namespace := g.byKey[api.Namespace.Key("", policy.Namespace())]; namespace != nil && namespace.isCreated() {
					g.warn("the pods of the new namespace %s reach %s only once its pods have been replaced", policy.Namespace(), f.service.Key)
					continue
				}
				policies[policy.Key()] = policy
			}
		}
	}

	return slices.Collect(maps.Values(policies)), nil
}

// policyForm is a generated policy, and the Service that it is about or nil.
type policyForm struct {
	policy  object.Object
	service *service
}

// describeBackends returns all pods that a Service leads to at some time of the apply.
func describeBackends(g *graph, s *service) lower.Backends {
	b := lower.Backends{Namespace: s.Key.Namespace}
	var versions []*version
	for _, f := range []*form{s.live, s.final, s.widen()} {
		selected := slices.DeleteFunc(g.listSelected(f), func(v *version) bool { return !v.isNext() && !v.workload.mayHaveTraffic() })
		if len(selected) == 0 {
			continue
		}

		b.AddSelector(f.Spec.Selector)
		for _, v := range selected {
			if !slices.Contains(versions, v) {
				versions = append(versions, v)
				b.AddPods(f.Spec.Selector, v.selector)
			}
		}
	}

	isChanging := func(v *version) bool { return v.workload.IsWritten || v.workload.rolls() || IsRolling(v.workload.Live) }
	isRunning := func(v *version) bool { return !v.isNext() }
	mayMix := slices.ContainsFunc(versions, isRunning) && (s.IsWritten || slices.ContainsFunc(versions, isChanging))
	if !mayMix {
		return lower.Backends{Namespace: b.Namespace, Selectors: b.Selectors[:min(1, len(b.Selectors))], Pods: b.Pods, Ports: s.groupPorts(versions), IsSettled: true}
	}

	b.Ports = s.groupPorts(versions)
	return b
}

// groupPorts returns, for each port of a Service, the numbers that it leads to on any of the versions.
func (s *service) groupPorts(versions []*version) (groups []lower.PortGroup) {
	var ports []corev1.ServicePort
	for _, f := range []*form{s.live, s.final} {
		if f != nil {
			ports = append(ports, f.Spec.Ports...)
		}
	}

	for _, port := range ports {
		group := lower.PortGroup{Protocol: cmp.Or(port.Protocol, corev1.ProtocolTCP)}
		for _, other := range ports {
			if !isSamePort(other, port) && other.Name != port.Name {
				continue
			}
			for _, v := range versions {
				if number, exists := access.FindTargetPort(other, v.spec); exists && !slices.Contains(group.Numbers, number) {
					group.Numbers = append(group.Numbers, number)
				}
			}
		}

		slices.Sort(group.Numbers)
		groups = append(groups, group)
	}
	return groups
}

// findPolicyService returns the Service of the release that a generated policy opens, or nil.
// choose returns the form of a Service that belongs to the same version as the policy.
func (g *graph) findPolicyService(policy object.Object, choose func(*service) *form) *service {
	if target := lower.FindTarget(policy); target.Name != "" {
		return g.services[target]
	}

	if consumer := g.byKey[FindConsumer(policy)]; consumer != nil {
		for _, c := range slices.Concat(consumer.nextCalls, consumer.liveCalls, consumer.possibleCalls, consumer.permittedCalls) {
			s := g.services[c.service]
			if c.rule == nil || s == nil || choose(s) == nil {
				continue
			}

			// The two forms of a repointed rule lead to different Services.
			isOtherHalf := func(egress object.Object) bool {
				return lower.IsIngressFor(policy, egress) && lower.FindTarget(egress) == s.Key
			}
			if isOtherHalf(c.rule.Desired) || isOtherHalf(c.rule.Live) {
				return s
			}
		}
		return nil
	}

	for _, s := range g.serviceList {
		if f := choose(s); f != nil && lower.IsAboutService(policy, s.Key, labels.Set(f.Spec.Selector)) {
			return s
		}
	}
	return nil
}

// ListOpenPolicies returns the rollout policies for a release whose enforcement begins or ends.
// Kubernetes applies policies one by one, and the first that selects a pod isolates it. So each of
// workloads stays as open as it is without enforcement, and deleting that one policy is the whole
// switch. defaults has the release's default policies, before or after the apply.
func ListOpenPolicies(defaults map[object.Key]object.Object, workloads []Change, before, after *access.AdditivePolicies) ([]object.Object, error) {
	policies := map[object.Key]object.Object{}
	for _, workload := range workloads {
		wasClosedIn, wasClosedOut := before.IsIsolated(workload.Key)
		isClosedIn, isClosedOut := after.IsIsolated(workload.Key)
		isolation := lower.FindDefaultPolicy(defaults, workload.Desired)
		if wasClosedIn == isClosedIn && wasClosedOut == isClosedOut || isolation.IsZero() {
			continue
		}

		policy, err := lower.BuildOpenPolicy(isolation, wasClosedIn != isClosedIn, wasClosedOut != isClosedOut)
		if err != nil {
			return nil, err
		}
		policies[policy.Key()] = policy
	}
	return slices.Collect(maps.Values(policies)), nil
}
