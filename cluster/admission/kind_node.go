package admission

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/writ-dev/writ/cluster/api"
)

var nodeStrategy = strategy{
	kind:     api.Node,
	validate: typed((*problems).validateNode),
	update: typedUpdate(func(p *problems, n, o *corev1.Node) {
		if o.Spec.PodCIDR != "" {
			p.fixed(".spec.podCIDR", n.Spec.PodCIDR, o.Spec.PodCIDR)
		}
	}),
	supported: `
spec.podCIDR
spec.podCIDRs[]
spec.providerID
spec.taints[].effect
spec.taints[].key
spec.taints[].timeAdded
spec.taints[].value
spec.unschedulable`,
	restrict: typed((*problems).restrictNode),
}

func (p *problems) validateNode(n *corev1.Node) {
	if n.Spec.PodCIDR != "" {
		p.validateCIDR(".spec.podCIDR", n.Spec.PodCIDR)
	}
	for i, t := range n.Spec.Taints {
		at := api.IndexPath(".spec.taints", i)
		p.requireName(at+".key", t.Key, content.IsLabelKey)
		p.validateFormat(at+".value", t.Value, content.IsLabelValue)
		p.requireValue(at+".effect", string(t.Effect))
		if slices.ContainsFunc(n.Spec.Taints[:i], func(o corev1.Taint) bool { return t.MatchTaint(&o) }) {
			p.duplicate(at, t.Key)
		}
	}
}

func (p *problems) restrictNode(n *corev1.Node) {
	if c := n.Spec.PodCIDR; c != "" {
		if prefix, err := netip.ParsePrefix(c); err != nil || !prefix.Addr().Is4() {
			p.invalid(".spec.podCIDR", "%q is not an IPv4 CIDR", c)
		}
	}
}
