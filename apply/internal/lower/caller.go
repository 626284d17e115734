package lower

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// namesRouter reports whether the settings say who serves Ingresses and routes.
func (b *policyBuilder) namesRouter() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(b.Settings.Callers)), func(caller render.Caller) bool { return caller.Routes })
}

// nameCallerPolicy returns a name that also tells plans whether the caller serves routes.
func nameCallerPolicy(name string, caller render.Caller, target string) string {
	if caller.Routes {
		return routesPolicy + name + "." + target
	}
	return callerPolicy + name + "." + target
}

// FindCallerName returns the entry of the settings that a policy for Routers or Callers admits.
func FindCallerName(policy object.Key) string {
	name, _, _ := strings.Cut(policy.Name, ".")
	return strings.TrimPrefix(strings.TrimPrefix(name, routesPolicy), callerPolicy)
}

func listCallerPeers(caller render.Caller) (peers []peer) {
	if caller.Namespace != "" {
		peers = append(peers, selectPods(caller.Namespace, caller.Selector))
	}
	for _, prefix := range caller.CIDRs {
		peers = append(peers, peer{IPBlock: &networkingv1.IPBlock{CIDR: prefix.String()}})
	}
	return peers
}

func isTarget(t render.CallerTarget, k object.Key) bool {
	return cmp.Or(t.Kind, api.Service.Kind) == k.Kind && t.Name == k.Name && cmp.Or(t.Namespace, k.Namespace) == k.Namespace
}

// allowCallers admits the callers of the settings to a Service.
func (b *policyBuilder) allowCallers(k object.Key, service *corev1.Service, published publication) {
	for _, name := range slices.Sorted(maps.Keys(b.Settings.Callers)) {
		caller := b.Settings.Callers[name]

		var references []reference.Reference
		if caller.Routes {
			references = slices.Clone(published.routed)
		}
		for _, t := range caller.To {
			if isTarget(t, k) {
				references = append(references, reference.Reference{Port: t.Port})
			}
		}

		p := policy{cause: k, name: nameCallerPolicy(name, caller, k.Name)}
		b.admit(p, listCallerPeers(caller), service, b.workloads.selectReferencedPorts(service, references))
	}
}

// allowCallersToWorkloads admits the callers to ports of pods, and reports the targets that do not exist.
func (b *policyBuilder) allowCallersToWorkloads() {
	for _, name := range slices.Sorted(maps.Keys(b.Settings.Callers)) {
		caller := b.Settings.Callers[name]
		for _, t := range caller.To {
			b.checkCallerTarget(name, t)
		}

		for _, w := range b.workloads.list() {
			b.allowCallerToWorkload(name, caller, w)
		}
	}
}

func (b *policyBuilder) allowCallerToWorkload(name string, caller render.Caller, w workload) {
	var ports []corev1.ServicePort
	for _, t := range caller.To {
		if isTarget(t, w.key) {
			ports = append(ports, corev1.ServicePort{TargetPort: intstr.Parse(t.Port), Protocol: corev1.Protocol(t.Protocol)})
		}
	}
	if len(ports) == 0 {
		return
	}

	b.addPolicy(policy{
		cause: w.key, namespace: w.key.Namespace, name: nameCallerPolicy(name, caller, "pods."+w.formatName()), pods: w.selector,
		ingress: []ingressRule{{From: listCallerPeers(caller), Ports: listTargetPorts(ports)}},
	})
}

func (b *policyBuilder) checkCallerTarget(name string, t render.CallerTarget) {
	problem := "names no workload of the release"
	if t.Kind == "" {
		problem = "names no Service that leads to pods of the release"
	}

	for _, d := range b.documents {
		k := d.Object.Key()
		if !isTarget(t, k) {
			continue
		}
		if template, _ := api.PodTemplate(d.Object); template != nil {
			return
		}

		service := access.Find[corev1.Service](b.state, k)
		if t.Kind != "" || !b.workloads.isServed(service) {
			continue
		}
		if len(b.workloads.selectReferencedPorts(service, []reference.Reference{{Port: t.Port}})) > 0 {
			return
		}
		problem = fmt.Sprintf("names a port that %s does not have", k)
	}

	b.errs = append(b.errs, diag.Diagnostic{
		Code: codeCompile, Pos: t.Pos, Path: "kubernetes.callers." + name + ".to", Message: fmt.Sprintf("%q %s", t, problem),
		Hint: "correct it, or move the caller to the environments that have its target",
	})
}

// Audience says whom a policy admits.
type Audience int

// The audiences.
const (
	// Custom is that of a policy that Writ has not generated.
	Custom Audience = iota
	// Workloads are those of the policy's own release.
	Workloads
	// Offered are the consumers that an Offer admits, and the other releases in its namespace.
	Offered
	// Everyone is every source.
	Everyone
	// Routers are the callers that serve routes, and Callers the others of the settings.
	Routers
	Callers
	// Scrapers are the pods of Prometheus.
	Scrapers
)

// FindAudience returns whom a policy admits.
func FindAudience(policy object.Object) Audience {
	is := func(prefix string) bool { return strings.HasPrefix(policy.Name(), prefix) }
	switch {
	case !IsPolicy(policy):
		return Custom
	case is(offerPolicy):
		return Offered
	case is(publicPolicy), is(hostPortPolicy):
		return Everyone
	case is(routesPolicy):
		return Routers
	case is(callerPolicy):
		return Callers
	case is(scrapePolicy):
		return Scrapers
	}
	return Workloads
}
