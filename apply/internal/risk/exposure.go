package risk

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
)

// DescribeOpenedAccess lists the traffic that a NetworkPolicy, Service, Ingress or
// workload admits and did not before. Each text continues a sentence that starts
// with the object's name.
func DescribeOpenedAccess(old, new object.Object) []string {
	is := func(k api.Kind) bool { return !old.IsZero() && k.Is(old) || !new.IsZero() && k.Is(new) }
	switch {
	case is(api.NetworkPolicy):
		return compareAs(old, new, comparePolicies)
	case is(api.Service):
		return compareAs(old, new, compareServices)
	case is(api.Ingress):
		return compareAs(old, new, compareIngresses)
	case slices.ContainsFunc(api.Workloads, is):
		return findAdded(listHostPorts(old), listHostPorts(new))
	}
	return nil
}

func listHostPorts(workload object.Object) (out []string) {
	if workload.IsZero() {
		return nil
	}
	t, _ := api.PodTemplate(workload)
	if t == nil {
		return nil
	}
	if t.Spec.HostNetwork {
		return []string{"exposes every port outside the cluster (hostNetwork)"}
	}
	for _, c := range slices.Concat(t.Spec.InitContainers, t.Spec.Containers) {
		for _, p := range c.Ports {
			if p.HostPort != 0 {
				out = append(out, fmt.Sprintf("exposes port %d/%s outside the cluster (hostPort %s)",
					p.ContainerPort, cmp.Or(p.Protocol, corev1.ProtocolTCP), strings.TrimPrefix(fmt.Sprintf("%s:%d", p.HostIP, p.HostPort), ":")))
			}
		}
	}
	return out
}

func compareServices(old, new *corev1.Service) []string {
	out := findAdded(listExposedPorts(old), listExposedPorts(new))
	if old.Spec.Type != corev1.ServiceTypeLoadBalancer || new.Spec.Type != old.Spec.Type {
		return out
	}
	if isInternal(old) && !isInternal(new) {
		out = append(out, "no longer asks for an internal load balancer")
	}
	return append(out, compareSources(old.Spec.LoadBalancerSourceRanges, new.Spec.LoadBalancerSourceRanges)...)
}

// isInternal recognizes the annotations by which clouds keep a load balancer private.
func isInternal(s *corev1.Service) bool {
	for name, value := range s.Annotations {
		if strings.Contains(name, "load-balancer") && (strings.EqualFold(value, "internal") || strings.HasSuffix(name, "-internal") && value != "false") {
			return true
		}
	}
	return false
}

// compareSources compares two allowlists of CIDRs. An empty one allows everything.
func compareSources(old, new []string) []string {
	if len(old) == 0 {
		return nil
	}
	if len(new) == 0 {
		return []string{"accepts clients from anywhere"}
	}
	var out []string
	for _, cidr := range new {
		if !containsCIDR(old, cidr) {
			out = append(out, "accepts clients from "+cidr)
		}
	}
	return out
}

func containsCIDR(ranges []string, cidr string) bool {
	inner, innerErr := netip.ParsePrefix(cidr)
	return slices.ContainsFunc(ranges, func(text string) bool {
		outer, err := netip.ParsePrefix(text)
		return text == cidr || err == nil && innerErr == nil && outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
	})
}

func listExposedPorts(s *corev1.Service) []string {
	ways := slices.Clone(s.Spec.ExternalIPs)
	if t := s.Spec.Type; t == corev1.ServiceTypeLoadBalancer || t == corev1.ServiceTypeNodePort {
		ways = append(ways, string(t))
	}
	var out []string
	for _, way := range ways {
		for _, p := range s.Spec.Ports {
			out = append(out, fmt.Sprintf("exposes port %d/%s outside the cluster (%s)", p.Port, p.Protocol, way))
		}
	}
	return out
}

func compareIngresses(old, new *networkingv1.Ingress) []string {
	out := findAdded(listRoutes(old), listRoutes(new))
	if old.Name == "" || new.Name == "" {
		return out
	}
	if class := findIngressClass(new); class != "" && class != findIngressClass(old) {
		out = append(out, "is served by ingress class "+class)
	}

	before, _ := protection.Read(old)
	after, _ := protection.Read(new)
	if before.BasicAuth != nil && after.BasicAuth == nil {
		out = append(out, "asks for no password")
	} else if before.BasicAuth != nil && after.SatisfyAny && !before.SatisfyAny {
		out = append(out, "asks clients of its allow list for no password")
	}
	for _, denied := range before.Deny {
		if !containsCIDR(formatRanges(after.Deny), denied.String()) {
			out = append(out, "no longer denies clients from "+denied.String())
		}
	}
	return append(out, compareSources(formatRanges(before.Allow), formatRanges(after.Allow))...)
}

func findIngressClass(in *networkingv1.Ingress) string {
	if in.Spec.IngressClassName != nil {
		return *in.Spec.IngressClassName
	}
	return in.Annotations["kubernetes.io/ingress.class"]
}

func formatRanges(ranges []netip.Prefix) (texts []string) {
	for _, r := range ranges {
		texts = append(texts, r.String())
	}
	return texts
}

func listRoutes(in *networkingv1.Ingress) []string {
	var out []string
	add := func(b networkingv1.IngressBackend, at string) {
		backend := "a backend"
		if s := b.Service; s != nil {
			backend = "Service " + s.Name + ":" + cmp.Or(s.Port.Name, fmt.Sprint(s.Port.Number))
		} else if b.Resource != nil {
			backend = b.Resource.Kind + " " + b.Resource.Name
		}
		out = append(out, "exposes "+backend+" at "+at)
	}
	if b := in.Spec.DefaultBackend; b != nil {
		add(*b, "any host and path")
	}
	for _, r := range in.Spec.Rules {
		if r.HTTP == nil {
			continue
		}
		for _, p := range r.HTTP.Paths {
			at := cmp.Or(r.Host, "*") + p.Path
			if p.PathType != nil && *p.PathType == networkingv1.PathTypeExact {
				at = "exactly " + at
			}
			add(p.Backend, at)
		}
	}
	return out
}
