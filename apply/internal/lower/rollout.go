package lower

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A rollout policy exists from the start of an apply until the release is ready. It allows
// what the old pods need and the release's policies do not allow.

// IsRolloutPolicy reports whether o, which may be zero, is a rollout policy.
func IsRolloutPolicy(o object.Object) bool {
	return IsPolicy(o) && strings.HasPrefix(o.Name(), rolloutPolicy)
}

// IsOpenPolicy reports whether o, which may be zero, is a result of BuildOpenPolicy.
func IsOpenPolicy(o object.Object) bool {
	return IsRolloutPolicy(o) && !bytes.Contains(o.MemberJSON("spec"), []byte(`"ports":`))
}

// BuildOpenPolicy returns the rollout policy that lifts the isolation of a default policy in the given directions.
func BuildOpenPolicy(isolation object.Object, incoming, outgoing bool) (object.Object, error) {
	p, err := api.Decode[networkingv1.NetworkPolicy](isolation)
	if err != nil {
		return object.Object{}, err
	}

	spec := networkingv1.NetworkPolicySpec{PodSelector: p.Spec.PodSelector}
	if incoming {
		spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeIngress)
		spec.Ingress = []ingressRule{{}}
	}
	if outgoing {
		spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeEgress)
		spec.Egress = []egressRule{{}}
	}
	return buildRolloutPolicy(p, strings.TrimPrefix(p.Name, defaultPolicy), spec)
}

// Backends are the pods that a Service leads to at some time of an apply.
type Backends struct {
	Namespace string
	// Selectors are the forms of the Service's selector.
	Selectors []labels.Set
	// Pods has a selector for each version.
	Pods  []labels.Set
	Ports []PortGroup
	// IsSettled says that the apply changes none of this.
	IsSettled bool
}

// PortGroup has the numbers that one port of a Service leads to.
type PortGroup struct {
	Protocol corev1.Protocol
	Numbers  []int32
}

// AddSelector adds a form of the Service's selector.
func (b *Backends) AddSelector(selector labels.Set) { b.Selectors = appendSet(b.Selectors, selector) }

// AddPods adds the pods of a workload's selector that a selector of the Service matches.
func (b *Backends) AddPods(service, workload labels.Set) {
	b.Pods = appendSet(b.Pods, labels.Merge(service, workload))
}

func appendSet(sets []labels.Set, set labels.Set) []labels.Set {
	if slices.ContainsFunc(sets, func(other labels.Set) bool { return labels.Equals(other, set) }) {
		return sets
	}
	return append(sets, set)
}

// AreMixed reports whether the policies of one version may not cover all backends.
func (b Backends) AreMixed() bool {
	hasSeveralNumbers := slices.ContainsFunc(b.Ports, func(g PortGroup) bool { return len(g.Numbers) > 1 })
	return !b.IsSettled && (len(b.Selectors) > 1 || len(b.Pods) > 1 || hasSeveralNumbers)
}

// widenPorts returns the ports of a rule with the other numbers of their groups, or nil if it has none of them.
func (b Backends) widenPorts(ports []port) (widened []port) {
	for _, group := range b.Ports {
		hasNumber := func(ports []port, number int32) bool {
			return slices.ContainsFunc(ports, func(p port) bool {
				return p.Port != nil && p.Port.IntVal == number && p.Protocol != nil && *p.Protocol == group.Protocol
			})
		}
		if !slices.ContainsFunc(group.Numbers, func(number int32) bool { return hasNumber(ports, number) }) {
			continue
		}

		for _, number := range group.Numbers {
			if !hasNumber(widened, number) {
				widened = append(widened, port{Protocol: &group.Protocol, Port: new(intstr.FromInt32(number))})
			}
		}
	}
	return widened
}

// BuildRolloutPolicies returns the rollout policies that allow the callers of a generated policy
// to reach all backends of its Service.
func BuildRolloutPolicies(generated object.Object, b Backends) (policies []object.Object, _ error) {
	p, err := api.Decode[networkingv1.NetworkPolicy](generated)
	if err != nil {
		return nil, err
	}

	var peers []peer
	for _, selector := range b.Selectors {
		peers = append(peers, selectPods(b.Namespace, selector))
	}

	spec := networkingv1.NetworkPolicySpec{PolicyTypes: p.Spec.PolicyTypes}
	for _, rule := range p.Spec.Ingress {
		if ports := b.widenPorts(rule.Ports); len(ports) > 0 {
			spec.Ingress = append(spec.Ingress, ingressRule{From: rule.From, Ports: ports})
		}
	}
	for _, rule := range p.Spec.Egress {
		if ports := b.widenPorts(rule.Ports); len(ports) > 0 && len(peers) > 0 {
			spec.Egress = append(spec.Egress, egressRule{To: peers, Ports: ports})
		}
	}
	if len(spec.Ingress)+len(spec.Egress) == 0 {
		return nil, nil
	}

	if i := len(p.Spec.Ingress) - 1; i > 0 && isTunnelRule(p.Spec.Ingress[i].Ports) {
		spec.Ingress = append(spec.Ingress, p.Spec.Ingress[i])
	}
	if i := len(p.Spec.Egress) - 1; i > 0 && isTunnelRule(p.Spec.Egress[i].Ports) && len(peers) > 0 {
		spec.Egress = append(spec.Egress, egressRule{To: peers, Ports: p.Spec.Egress[i].Ports})
	}

	// Only a policy without egress is about the backends themselves.
	subjects := []metav1.LabelSelector{p.Spec.PodSelector}
	if len(p.Spec.Egress) == 0 {
		subjects = nil
		for _, pods := range b.Pods {
			subjects = append(subjects, selectLabels(pods))
		}
	}

	for _, spec.PodSelector = range subjects {
		policy, err := buildRolloutPolicy(p, strings.TrimPrefix(p.Name, "writ-"), spec)
		if err != nil {
			return nil, err
		}
		policies = append(policies, policy)
	}
	return policies, nil
}

// buildRolloutPolicy names a policy after its content, so that one of an earlier attempt is never changed.
func buildRolloutPolicy(generated *networkingv1.NetworkPolicy, name string, spec networkingv1.NetworkPolicySpec) (object.Object, error) {
	content, err := object.Marshal(spec)
	if err != nil {
		return object.Object{}, fmt.Errorf("encode the rollout policy of %s: %w", name, err)
	}

	release := labels.Set{labelRelease: generated.Labels[labelRelease], LabelReaches: ""}
	meta := metav1.ObjectMeta{Namespace: generated.Namespace, Name: shorten(rolloutPolicy + name + "-" + hashText(string(content))[:8]), Labels: release}
	return api.Encode(api.NetworkPolicy, &networkingv1.NetworkPolicy{ObjectMeta: meta, Spec: spec})
}
