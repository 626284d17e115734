package access

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
)

// party is one end of a connection as NetworkPolicies see it: a pod, or what a
// workload's pods will be.
type party struct {
	namespace string
	labels    labels.Set
	// ip is not valid for a pod that has no address yet.
	ip    netip.Addr
	ports []corev1.ContainerPort
	// policies are those that select it.
	policies []*restriction
}

func (r *resolver) newParty(namespace string, m metav1.ObjectMeta, spec *corev1.PodSpec, ip string) *party {
	p := &party{namespace: namespace, labels: m.Labels}
	p.ip, _ = netip.ParseAddr(ip)
	for _, c := range podstate.LongRunningContainers(spec) {
		p.ports = append(p.ports, c.Ports...)
	}
	r.restrictions(namespace)
	candidates := slices.Clone(r.selecting[policyTerm{namespace: namespace}])
	for name, value := range p.labels {
		candidates = append(candidates, r.selecting[policyTerm{namespace, label{name, value}}]...)
	}
	p.policies = slices.DeleteFunc(candidates, func(x *restriction) bool { return !x.pods.Matches(p.labels) })
	slices.SortFunc(p.policies, func(a, b *restriction) int { return strings.Compare(a.name, b.name) })
	return p
}

// policyTerm is a label that a policy requires of its pods, or none.
type policyTerm struct {
	namespace string
	label
}

// indexPolicy files a policy under the least used of the labels that it requires.
func (r *resolver) indexPolicy(namespace string, p *networkingv1.NetworkPolicy, x *restriction) {
	best := policyTerm{namespace: namespace}
	for name, value := range p.Spec.PodSelector.MatchLabels {
		if t := (policyTerm{namespace, label{name, value}}); best.name == "" || len(r.selecting[t]) < len(r.selecting[best]) {
			best = t
		}
	}
	if r.selecting == nil {
		r.selecting = map[policyTerm][]*restriction{}
	}
	r.selecting[best] = append(r.selecting[best], x)
}

// party returns a live pod.
func (r *resolver) party(namespace, uid string) *party {
	p, ok := r.parties[uid]
	if !ok {
		pod := r.pods[podID{namespace, uid}].pod
		p = r.newParty(namespace, pod.ObjectMeta, &pod.Spec, pod.Status.PodIP)
		r.parties[uid] = p
	}
	return p
}

// destination is a port of a party.
type destination struct {
	*party
	protocol corev1.Protocol
	port     int32
}

// direction is one of the two ways in which a policy restricts.
type direction int

const (
	ingress direction = iota
	egress
)

// restriction is a NetworkPolicy, read once.
type restriction struct {
	name string // "namespace/name"
	pods labels.Selector
	// rules of each direction; the policy leaves alone what it does not restrict.
	restricts [2]bool
	rules     [2][]allowance
}

// allowance is a rule: one of the peers, on one of the ports; none mean all.
type allowance struct {
	peers []peer
	ports []networkingv1.NetworkPolicyPort
}

// peer is a range of addresses, or pods by their labels and namespaces.
type peer struct {
	block  netip.Prefix
	except []netip.Prefix
	// namespaces is nil for the policy's own.
	own              string
	namespaces, pods labels.Selector
}

// restrictions returns the policies of a namespace.
func (r *resolver) restrictions(namespace string) []*restriction {
	if list, ok := r.policies[namespace]; ok {
		return list
	}
	var list []*restriction
	k := api.NetworkPolicy
	for o := range r.s.List(k.Group, k.Kind, namespace) {
		if p, err := api.Decode[networkingv1.NetworkPolicy](o); err == nil {
			list = append(list, restrictionOf(p))
			r.indexPolicy(namespace, p, list[len(list)-1])
		}
	}
	r.policies[namespace] = list
	return list
}

func restrictionOf(p *networkingv1.NetworkPolicy) *restriction {
	out := &restriction{name: p.Namespace + "/" + p.Name, pods: selectorOf(&p.Spec.PodSelector)}
	types := p.Spec.PolicyTypes
	out.restricts[ingress] = len(types) == 0 || slices.Contains(types, networkingv1.PolicyTypeIngress)
	out.restricts[egress] = len(types) == 0 && len(p.Spec.Egress) > 0 || slices.Contains(types, networkingv1.PolicyTypeEgress)
	for _, rule := range p.Spec.Ingress {
		out.rules[ingress] = append(out.rules[ingress], allowanceOf(p.Namespace, rule.From, rule.Ports))
	}
	for _, rule := range p.Spec.Egress {
		out.rules[egress] = append(out.rules[egress], allowanceOf(p.Namespace, rule.To, rule.Ports))
	}
	return out
}

func allowanceOf(namespace string, peers []networkingv1.NetworkPolicyPeer, ports []networkingv1.NetworkPolicyPort) allowance {
	a := allowance{ports: ports}
	for _, p := range peers {
		next := peer{own: namespace, pods: labels.Everything()}
		if b := p.IPBlock; b != nil {
			next.pods = labels.Nothing()
			next.block, _ = netip.ParsePrefix(b.CIDR)
			for _, e := range b.Except {
				if part, err := netip.ParsePrefix(e); err == nil {
					next.except = append(next.except, part)
				}
			}
		}
		if p.PodSelector != nil {
			next.pods = selectorOf(p.PodSelector)
		}
		if p.NamespaceSelector != nil {
			next.namespaces = selectorOf(p.NamespaceSelector)
		}
		a.peers = append(a.peers, next)
	}
	return a
}

// selectorOf reads a selector: an empty one selects everything, and one that
// admission would not have let in nothing.
func selectorOf(s *metav1.LabelSelector) labels.Selector {
	if len(s.MatchExpressions) == 0 {
		return labels.ValidatedSetSelector(s.MatchLabels) // spares validating each label again
	}
	if out, err := metav1.LabelSelectorAsSelector(s); err == nil {
		return out
	}
	return labels.Nothing()
}

// closedBy names the NetworkPolicies that refuse a connection, "" when none
// does. Those that select a pod add up: one that allows is enough.
func (r *resolver) closedBy(from *party, to destination) string {
	if by := r.refusing(ingress, to.party, from, to); by != "" {
		return by
	}
	return r.refusing(egress, from, to.party, to)
}

// refusing names the policies that restrict the pod subject, if none of them
// allows other as the far end.
func (r *resolver) refusing(d direction, subject, other *party, to destination) string {
	var names []string
	for _, p := range subject.policies {
		if !p.restricts[d] {
			continue
		}
		for _, a := range p.rules[d] {
			if a.has(to) && r.names(a, other) {
				return ""
			}
		}
		names = append(names, p.name)
	}
	return strings.Join(names, ", ")
}

// has reports whether the rule is about a port.
func (a *allowance) has(to destination) bool {
	return len(a.ports) == 0 || slices.ContainsFunc(a.ports, func(p networkingv1.NetworkPolicyPort) bool { return isPolicyPort(p, to) })
}

func isPolicyPort(p networkingv1.NetworkPolicyPort, to destination) bool {
	protocol := corev1.ProtocolTCP
	if p.Protocol != nil {
		protocol = *p.Protocol
	}
	switch {
	case protocol != to.protocol:
		return false
	case p.Port == nil:
		return true
	case p.Port.Type == intstr.String:
		return slices.ContainsFunc(to.ports, func(c corev1.ContainerPort) bool {
			return c.Name == p.Port.StrVal && c.ContainerPort == to.port && (c.Protocol == protocol || c.Protocol == "" && protocol == corev1.ProtocolTCP)
		})
	case p.EndPort != nil:
		return p.Port.IntVal <= to.port && to.port <= *p.EndPort
	}
	return p.Port.IntVal == to.port
}

// names reports whether a rule's peers have a party among them.
func (r *resolver) names(a allowance, other *party) bool {
	return len(a.peers) == 0 || slices.ContainsFunc(a.peers, func(p peer) bool { return r.isPeer(p, other) })
}

func (r *resolver) isPeer(p peer, other *party) bool {
	if p.block.IsValid() {
		return p.holds(other.ip)
	}
	if !p.pods.Matches(other.labels) {
		return false
	}
	if p.namespaces == nil {
		return p.own == other.namespace
	}
	return p.namespaces.Matches(r.namespaceLabels(other.namespace))
}

// holds reports whether a range has an address in it, or could have that of a pod
// which has none yet.
func (p peer) holds(ip netip.Addr) bool {
	if ip.IsValid() {
		return p.block.Contains(ip) && !slices.ContainsFunc(p.except, func(e netip.Prefix) bool { return e.Contains(ip) })
	}
	pods := api.DefaultNetworks().Pods // only predictions get here
	return p.block.Overlaps(pods) && !slices.ContainsFunc(p.except, func(e netip.Prefix) bool {
		return e.Bits() <= pods.Bits() && e.Contains(pods.Addr())
	})
}

// namespaceLabels returns a namespace's labels. One that is not there, as in a
// bundle, has at least its name.
func (r *resolver) namespaceLabels(name string) labels.Set {
	if o, ok := r.s.Get(api.Namespace.Key("", name)); ok {
		return o.Meta().Labels
	}
	return labels.Set{corev1.LabelMetadataName: name}
}
