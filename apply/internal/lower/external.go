package lower

import (
	"cmp"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// externalBuilder completes the policies for targets outside the cluster.
type externalBuilder struct {
	*policyWriter
	resolvers []egressRule
}

// allowExternal completes the policy for one host or range, with a target for each protocol or port.
func (b *externalBuilder) allowExternal(p policy, targets []api.ExternalTarget) {
	var ports []port
	for _, t := range targets {
		protocol := cmp.Or(corev1.Protocol(t.Protocol), corev1.ProtocolTCP)
		for _, number := range t.Ports {
			ports = append(ports, port{Protocol: &protocol, Port: new(intstr.FromInt32(number))})
		}
		if len(t.Ports) == 0 {
			ports = append(ports, port{Protocol: &protocol})
		}
	}
	host, cidr := targets[0].Host, targets[0].CIDR
	switch {
	case host == "":
	case host == api.AnyPublicHost:
		b.allowPublicHosts(p, ports)
		return
	case b.Settings.Hosts == render.HostsCilium:
		b.allowHost(p, host, ports)
		return
	case b.Settings.Hosts == render.HostsAnyAddress:
		cidr = allIPv4.String()
		b.warn("%s opens its ports to every external address, not only to %s, because kubernetes.hosts is any-address", p.cause, host)
	default:
		b.reject(p.cause, "declare a CIDR, or set kubernetes.hosts in "+render.ProjectFile+": cilium, or any-address to open the port to every external address",
			"a NetworkPolicy cannot name the host %s", host)
		return
	}
	prefix, err := netip.ParsePrefix(cidr)
	if err != nil {
		b.reject(p.cause, "write a range such as 192.0.2.0/24", "%v", err)
		return
	}
	if prefix.Bits() <= 16 && b.Settings.ClusterCIDRs == nil {
		b.warn("%s may include the cluster's own pods and nodes; list their ranges in kubernetes.clusterCIDRs", prefix)
	}

	reserved := api.Networks{}.ListReserved()
	rule := egressRule{To: []peer{b.selectExternal(p.cause, prefix, reserved)}, Ports: ports}
	if prefix.Bits() == 0 {
		rule.To = append(rule.To, b.selectExternal(p.cause, globalIPv6, reserved))
	}
	p.egress = []egressRule{rule}
	b.addPolicy(p)
}

var allIPv4 = netip.MustParsePrefix("0.0.0.0/0")

// globalIPv6 has the addresses of the internet. Loopback, link-local and multicast addresses
// are outside it, and so are the private ones on which clouds serve metadata.
var globalIPv6 = netip.MustParsePrefix("2000::/3")

// selectExternal returns a range without the cluster's own and the reserved addresses.
func (b *externalBuilder) selectExternal(cause object.Key, prefix netip.Prefix, reserved []api.ReservedRange) peer {
	excluded := slices.Clone(b.Settings.ClusterCIDRs)
	for _, r := range reserved {
		excluded = append(excluded, r.Prefix)
	}

	block := &networkingv1.IPBlock{CIDR: prefix.String()}
	for _, r := range excluded {
		if r.Overlaps(prefix) && r.Bits() <= prefix.Bits() {
			b.reject(cause, "depend on a Service, or correct kubernetes.clusterCIDRs", "%s is inside the reserved range %s", prefix, r)
		} else if r.Overlaps(prefix) && !slices.Contains(block.Except, r.String()) {
			block.Except = append(block.Except, r.String())
		}
	}
	return peer{IPBlock: block}
}

// ciliumPolicy has the fields of a CiliumNetworkPolicy that Writ sets.
type ciliumPolicy struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		EndpointSelector metav1.LabelSelector `json:"endpointSelector"`
		Egress           []ciliumRule         `json:"egress"`
	} `json:"spec"`
}

type ciliumRule struct {
	ToEndpoints []metav1.LabelSelector `json:"toEndpoints,omitempty"`
	ToCIDR      []string               `json:"toCIDR,omitempty"`
	ToCIDRSet   []networkingv1.IPBlock `json:"toCIDRSet,omitempty"`
	ToEntities  []string               `json:"toEntities,omitempty"`
	ToFQDNs     []ciliumName           `json:"toFQDNs,omitempty"`
	ToPorts     []ciliumPorts          `json:"toPorts"`
}

type ciliumName struct {
	MatchName    string `json:"matchName,omitempty"`
	MatchPattern string `json:"matchPattern,omitempty"`
}

type ciliumPorts struct {
	Ports []ciliumPort            `json:"ports"`
	Rules map[string][]ciliumName `json:"rules,omitempty"`
}

type ciliumPort struct {
	Port     string          `json:"port"`
	Protocol corev1.Protocol `json:"protocol"`
}

// CiliumPolicyKind is the kind of the policies that name hosts.
var CiliumPolicyKind = api.Kind{Group: "cilium.io", Version: "v2", Kind: "CiliumNetworkPolicy"}

func convertPorts(ports []port) []ciliumPorts {
	var converted ciliumPorts
	for _, p := range ports {
		converted.Ports = append(converted.Ports, ciliumPort{cmp.Or(p.Port, new(intstr.FromInt32(0))).String(), *p.Protocol}) // 0 is every port
	}
	return []ciliumPorts{converted}
}

// wildcardDepth is how many labels a wildcard covers. Cilium's "*" matches one.
const wildcardDepth = 4

// allowHost also sends DNS through Cilium's proxy, which is how it learns the addresses.
func (b *externalBuilder) allowHost(p policy, host string, ports []port) {
	names := []ciliumName{{MatchName: host}}
	if host[0] == '*' {
		for names = nil; len(names) < wildcardDepth; host = "*." + host {
			names = append(names, ciliumName{MatchPattern: host})
		}
	}
	rules := []ciliumRule{{ToFQDNs: names, ToPorts: convertPorts(ports)}}
	for _, resolver := range b.resolvers {
		for _, to := range resolver.To {
			rules = append(rules, buildDNSProxyRule(to, resolver.Ports))
		}
	}
	b.addCiliumPolicy(p, rules)
}

func buildDNSProxyRule(to peer, ports []port) ciliumRule {
	rule := ciliumRule{ToPorts: convertPorts(ports)}
	rule.ToPorts[0].Rules = map[string][]ciliumName{"dns": {{MatchPattern: "*"}}}
	if to.IPBlock != nil {
		rule.ToCIDR = []string{to.IPBlock.CIDR}
		return rule
	}

	namespace := labels.Set{"k8s:io.kubernetes.pod.namespace": to.NamespaceSelector.MatchLabels[corev1.LabelMetadataName]}
	rule.ToEndpoints = []metav1.LabelSelector{{MatchLabels: labels.Merge(to.PodSelector.MatchLabels, namespace)}}
	return rule
}

func (w *policyWriter) addCiliumPolicy(p policy, rules []ciliumRule) {
	typed := &ciliumPolicy{Metadata: w.buildMeta(p)}
	typed.Spec.EndpointSelector, typed.Spec.Egress = p.pods, rules
	generate(w.compiler, p.cause, CiliumPolicyKind, typed)
}

// allowPublicHosts completes the policy for any public host. It names only addresses, so
// it does not matter what a name resolves to.
func (b *externalBuilder) allowPublicHosts(p policy, ports []port) {
	excluded := append(api.Networks{}.ListNonPublic(nil), b.listPublicNodeRanges(p)...)
	ipv4, ipv6 := b.selectExternal(p.cause, allIPv4, excluded), b.selectExternal(p.cause, globalIPv6, excluded)

	if b.Settings.Hosts == render.HostsCilium {
		b.addCiliumPolicy(p, []ciliumRule{{ToCIDRSet: []networkingv1.IPBlock{*ipv4.IPBlock, *ipv6.IPBlock}, ToPorts: convertPorts(ports)}})
		return
	}
	p.egress = []egressRule{{To: []peer{ipv4, ipv6}, Ports: ports}}
	b.addPolicy(p)
}

// listPublicNodeRanges returns the addresses and pod ranges of nodes that would pass for
// public, because kubernetes.clusterCIDRs lacks them.
func (b *externalBuilder) listPublicNodeRanges(p policy) (ranges []api.ReservedRange) {
	nodes := b.Facts.List(api.Node, "")
	if !nodes.IsKnown() {
		b.warn("%s opens any public host, and the addresses of the nodes are unknown; if they are public, kubernetes.clusterCIDRs must list them", p.cause)
		return nil
	}

	var prefixes []netip.Prefix
	for _, o := range nodes.Value {
		node, err := api.Decode[corev1.Node](o)
		if err != nil {
			b.reject(p.cause, "", "%v", err)
			return nil
		}
		prefixes = append(prefixes, listNodePrefixes(node)...)
	}
	slices.SortFunc(prefixes, netip.Prefix.Compare)

	for _, prefix := range slices.Compact(prefixes) {
		_, isNonPublic := api.Networks{}.FindNonPublic(prefix.Addr(), nil)
		isListed := slices.ContainsFunc(b.Settings.ClusterCIDRs, func(own netip.Prefix) bool {
			return own.Contains(prefix.Addr()) && own.Bits() <= prefix.Bits()
		})
		if !isNonPublic && !isListed {
			ranges = append(ranges, api.ReservedRange{Prefix: prefix})
		}
	}
	if len(ranges) > 0 {
		b.warn("%s leaves out the public addresses of today's nodes, such as %s, but not of nodes that join before the next apply; list their ranges in kubernetes.clusterCIDRs",
			p.cause, ranges[0].Prefix)
	}
	return ranges
}

func listNodePrefixes(node *corev1.Node) (prefixes []netip.Prefix) {
	for _, address := range node.Status.Addresses {
		if ip, err := netip.ParseAddr(address.Address); err == nil { // the others are host names
			prefixes = append(prefixes, netip.PrefixFrom(ip, ip.BitLen()))
		}
	}
	for _, cidr := range node.Spec.PodCIDRs {
		if prefix, err := netip.ParsePrefix(cidr); err == nil {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}
