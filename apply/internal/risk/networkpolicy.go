package risk

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// allowance is one peer and one port of a rule. A zero peer or port matches all.
type allowance struct {
	direction string
	peer      networkingv1.NetworkPolicyPeer
	port      networkingv1.NetworkPolicyPort
}

// comparePolicies also reports the rules of a new policy: policies add up, so it
// can open what another one closes.
func comparePolicies(old, new *networkingv1.NetworkPolicy) []string {
	var out []string
	was, is := &old.Spec.PodSelector, &new.Spec.PodSelector
	for _, t := range old.Spec.PolicyTypes {
		text := fmt.Sprintf("no longer restricts %s of %s", strings.ToLower(string(t)), describeSelector("pods", was))
		if !slices.Contains(new.Spec.PolicyTypes, t) {
			out = append(out, text)
		} else if !coversSelector(is, was) {
			out = append(out, text+", only of "+describeSelector("pods", is))
		}
	}
	before := listAllowances(old)
	for _, a := range listAllowances(new) {
		covers := func(b allowance) bool {
			return a.direction == b.direction && coversPeer(b.peer, a.peer) && coversPort(b.port, a.port)
		}
		if !coversSelector(was, is) || !slices.ContainsFunc(before, covers) {
			out = append(out, fmt.Sprintf("allows %s %s on %s for %s", a.direction, describePeer(a.peer), describePort(a.port), describeSelector("pods", is)))
		}
	}
	return out
}

func listAllowances(p *networkingv1.NetworkPolicy) []allowance {
	var out []allowance
	add := func(t networkingv1.PolicyType, direction string, peers []networkingv1.NetworkPolicyPeer, ports []networkingv1.NetworkPolicyPort) {
		if !slices.Contains(p.Spec.PolicyTypes, t) {
			return
		}
		for _, peer := range orWildcard(peers) {
			for _, port := range orWildcard(ports) {
				out = append(out, allowance{direction, peer, port})
			}
		}
	}
	for _, r := range p.Spec.Ingress {
		add(networkingv1.PolicyTypeIngress, "ingress from", r.From, r.Ports)
	}
	for _, r := range p.Spec.Egress {
		add(networkingv1.PolicyTypeEgress, "egress to", r.To, r.Ports)
	}
	return out
}

func orWildcard[T any](list []T) []T {
	if len(list) == 0 {
		return make([]T, 1)
	}
	return list
}

// coversSelector reports whether narrow has every requirement of wide.
func coversSelector(wide, narrow *metav1.LabelSelector) bool {
	return len(findAdded(listRequirements(narrow), listRequirements(wide))) == 0
}

func listRequirements(s *metav1.LabelSelector) []string {
	if s == nil {
		return nil
	}
	var out []string
	for name, value := range s.MatchLabels {
		out = append(out, name+"="+value)
	}
	for _, e := range s.MatchExpressions {
		out = append(out, e.String())
	}
	return out
}

var anyPeer networkingv1.NetworkPolicyPeer

func coversPeer(wide, narrow networkingv1.NetworkPolicyPeer) bool {
	switch w, n := wide.IPBlock, narrow.IPBlock; {
	case wide == anyPeer || narrow == anyPeer:
		return wide == anyPeer
	case w != nil || n != nil:
		return w != nil && n != nil && containsCIDR([]string{w.CIDR}, n.CIDR) &&
			!slices.ContainsFunc(w.Except, func(cidr string) bool { return !containsCIDR(n.Except, cidr) })
	case wide.NamespaceSelector == nil && narrow.NamespaceSelector != nil:
		return false
	}
	return coversSelector(wide.NamespaceSelector, narrow.NamespaceSelector) && coversSelector(wide.PodSelector, narrow.PodSelector)
}

func coversPort(wide, narrow networkingv1.NetworkPolicyPort) bool {
	switch {
	case wide == networkingv1.NetworkPolicyPort{}:
		return true
	case !reflect.DeepEqual(wide.Protocol, narrow.Protocol):
		return false
	case wide.Port == nil || narrow.Port == nil:
		return wide.Port == nil
	}
	return wide.Port.StrVal == narrow.Port.StrVal && wide.Port.IntVal <= narrow.Port.IntVal && findLastPort(narrow) <= findLastPort(wide)
}

func findLastPort(p networkingv1.NetworkPolicyPort) int32 {
	if p.EndPort != nil {
		return *p.EndPort
	}
	return p.Port.IntVal
}

func describePeer(p networkingv1.NetworkPolicyPeer) string {
	switch {
	case p == anyPeer:
		return "anywhere"
	case p.IPBlock != nil && len(p.IPBlock.Except) > 0:
		return p.IPBlock.CIDR + " except " + strings.Join(p.IPBlock.Except, ", ")
	case p.IPBlock != nil:
		return p.IPBlock.CIDR
	case p.NamespaceSelector == nil:
		return describeSelector("pods", p.PodSelector) + " in its namespace"
	}
	return describeSelector("pods", p.PodSelector) + " in " + describeSelector("namespaces", p.NamespaceSelector)
}

func describePort(p networkingv1.NetworkPolicyPort) string {
	text := "all ports"
	if p.Port != nil {
		text = "port " + p.Port.String()
	}
	if p.EndPort != nil {
		text += fmt.Sprintf("-%d", *p.EndPort)
	}
	if p.Protocol != nil {
		text += "/" + string(*p.Protocol)
	}
	return text
}
