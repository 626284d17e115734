package admission

import (
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var networkPolicyStrategy = strategy{
	kind:      api.NetworkPolicy,
	defaults:  inSpec(defaultNetworkPolicy),
	validate:  typed((*problems).validateNetworkPolicy),
	supported: allFields,
}

func defaultNetworkPolicy(spec tree) {
	for _, direction := range []string{"ingress", "egress"} {
		for _, rule := range spec.list(direction) {
			for _, p := range rule.list("ports") {
				p.init("protocol", "TCP")
			}
		}
	}
	if types, ok := spec["policyTypes"].([]any); ok && len(types) == 0 {
		delete(spec, "policyTypes") // the same as none
	}
	types := []any{"Ingress"}
	if len(spec.list("egress")) > 0 {
		types = append(types, "Egress")
	}
	spec.init("policyTypes", types)
}

func (p *problems) validateNetworkPolicy(n *networkingv1.NetworkPolicy) {
	s := &n.Spec
	p.validateLabelSelector(".spec.podSelector", &s.PodSelector)
	for i, rule := range s.Ingress {
		at := api.IndexPath(".spec.ingress", i)
		p.validatePolicyPorts(at+".ports", rule.Ports)
		p.validatePolicyPeers(at+".from", rule.From)
	}
	for i, rule := range s.Egress {
		at := api.IndexPath(".spec.egress", i)
		p.validatePolicyPorts(at+".ports", rule.Ports)
		p.validatePolicyPeers(at+".to", rule.To)
	}
	if len(s.PolicyTypes) > 2 {
		p.invalid(".spec.policyTypes", "may not specify more than two policyTypes")
	}
}

func (p *problems) validatePolicyPorts(at string, ports []networkingv1.NetworkPolicyPort) {
	for i, port := range ports {
		at := api.IndexPath(at, i)
		rejectEmpty(p, at+".protocol", port.Protocol)
		end := int64(0)
		if port.EndPort != nil {
			end = int64(*port.EndPort)
		}
		switch {
		case port.Port == nil:
			if port.EndPort != nil {
				p.add(api.CodeInvalid, at+".endPort", "add port", "may not be specified when port is not specified")
			}
		case port.Port.Type == intstr.String:
			p.check(at+".port", port.Port.StrVal, validation.IsValidPortName(port.Port.StrVal))
			if port.EndPort != nil {
				p.add(api.CodeInvalid, at+".endPort", "write port as a number", "may not be specified when port is non-numeric")
			}
		default:
			p.portNumber(at+".port", int64(port.Port.IntVal))
			if port.EndPort != nil {
				p.portNumber(at+".endPort", end)
				if end < int64(port.Port.IntVal) {
					p.invalid(at+".endPort", "must be greater than or equal to port %d, got %d", port.Port.IntVal, end)
				}
			}
		}
	}
}

func (p *problems) validatePolicyPeers(at string, peers []networkingv1.NetworkPolicyPeer) {
	for i, peer := range peers {
		at := api.IndexPath(at, i)
		selects := peer.PodSelector != nil || peer.NamespaceSelector != nil
		switch {
		case !selects && peer.IPBlock == nil:
			p.add(api.CodeRequired, at, "add podSelector, namespaceSelector or ipBlock, or omit the list to match all peers", "must specify a peer")
		case selects && peer.IPBlock != nil:
			p.add(api.CodeInvalid, at, "split it into two peers", "may not specify both ipBlock and another peer")
		}
		p.validateLabelSelector(at+".podSelector", peer.PodSelector)
		p.validateLabelSelector(at+".namespaceSelector", peer.NamespaceSelector)
		if peer.IPBlock != nil {
			p.validateIPBlock(at+".ipBlock", peer.IPBlock)
		}
	}
}

func (p *problems) validateIPBlock(at string, b *networkingv1.IPBlock) {
	if b.CIDR == "" {
		p.required(at+".cidr", "")
		return
	}
	all, ok := p.validateCIDR(at+".cidr", b.CIDR)
	for i, e := range b.Except {
		path := api.IndexPath(at+".except", i)
		if part, valid := p.validateCIDR(path, e); ok && valid && (!all.Contains(part.Addr()) || part.Bits() <= all.Bits()) {
			p.invalid(path, "must be a strict subset of cidr %s, got %s", b.CIDR, e)
		}
	}
}
