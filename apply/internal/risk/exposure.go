package risk

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/apply/internal/routers"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
	"github.com/writ-dev/writ/cluster/reference"
)

// DescribeOpenedAccess lists the traffic that a NetworkPolicy, Service, route or
// workload admits and did not before. Each text continues a sentence that starts
// with the object's name.
func DescribeOpenedAccess(old, new object.Object) []string {
	is := func(k api.Kind) bool { return !old.IsZero() && k.Is(old) || !new.IsZero() && k.Is(new) }
	switch {
	case is(api.NetworkPolicy):
		return compareAs(old, new, comparePolicies)
	case is(api.Service):
		return compareAs(old, new, compareServices)
	case !new.IsZero() && reference.IsRoute(new.Key()):
		return compareRoutes(old, new)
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
	if routers.IsInternal(old.Annotations) && !routers.IsInternal(new.Annotations) {
		out = append(out, "no longer asks for an internal load balancer")
	}
	return append(out, compareSources(old.Spec.LoadBalancerSourceRanges, new.Spec.LoadBalancerSourceRanges)...)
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

func compareRoutes(old, new object.Object) []string {
	out := findAdded(listExposures(old), listExposures(new))
	if old.IsZero() {
		return out
	}

	for _, parent := range findAdded(reference.ListRouteParents(old), reference.ListRouteParents(new)) {
		out = append(out, "is served by "+parent)
	}
	if api.Ingress.Is(new) {
		out = append(out, compareAs(old, new, compareProtections)...)
	}
	return out
}

func compareProtections(old, new *networkingv1.Ingress) (out []string) {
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

func formatRanges(ranges []netip.Prefix) (texts []string) {
	for _, r := range ranges {
		texts = append(texts, r.String())
	}
	return texts
}

func listExposures(route object.Object) (out []string) {
	for _, rule := range reference.ListRouteRules(route) {
		target := rule.Backend.Target
		backend := target.Name
		if target.Namespace != route.Namespace() {
			backend = target.Namespace + "/" + backend
		}
		if rule.Backend.Port != "" {
			backend += ":" + rule.Backend.Port
		}
		out = append(out, "exposes "+target.Kind+" "+backend+describeRequests(rule))
	}
	return out
}

// describeRequests returns " at HOST/PATH", or "" if Writ cannot read the conditions of the kind.
func describeRequests(rule reference.RouteRule) string {
	switch {
	case rule.Expression != "":
		return " at " + rule.Expression
	case rule.IsExact:
		return " at exactly " + cmp.Or(rule.Host, "*") + rule.Path
	case rule.Host != "" || rule.Path != "":
		return " at " + cmp.Or(rule.Host, "*") + rule.Path
	case len(reference.ListHostFields(rule.Route)) > 0:
		return " at any host and path"
	}
	return ""
}
