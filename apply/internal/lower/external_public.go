package lower

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// allowPublicHosts completes the policy for any public host. It names only addresses, so
// it does not matter what a name resolves to.
func (c *compiler) allowPublicHosts(p policy, ports []port) {
	excluded := append(api.Networks{}.ListNonPublic(nil), c.listPublicNodeRanges(p)...)
	ipv4, ipv6 := c.selectExternal(p.cause, allIPv4, excluded), c.selectExternal(p.cause, globalIPv6, excluded)

	if c.Settings.Hosts == render.HostsCilium {
		c.addCiliumPolicy(p, []ciliumRule{{ToCIDRSet: []networkingv1.IPBlock{*ipv4.IPBlock, *ipv6.IPBlock}, ToPorts: convertPorts(ports)}})
		return
	}
	p.egress = []egressRule{{To: []peer{ipv4, ipv6}, Ports: ports}}
	c.addPolicy(p)
}

// listPublicNodeRanges returns the addresses and pod ranges of nodes that would pass for
// public, because kubernetes.clusterCIDRs lacks them.
func (c *compiler) listPublicNodeRanges(p policy) (ranges []api.ReservedRange) {
	nodes := c.Facts.List(api.Node, "")
	if !nodes.IsKnown() {
		c.warn("%s opens any public host, and the addresses of the nodes are unknown; if they are public, kubernetes.clusterCIDRs must list them", p.cause)
		return nil
	}

	var prefixes []netip.Prefix
	for _, o := range nodes.Value {
		node, err := api.Decode[corev1.Node](o)
		if err != nil {
			c.reject(p.cause, "", "%v", err)
			return nil
		}
		prefixes = append(prefixes, listNodePrefixes(node)...)
	}
	slices.SortFunc(prefixes, netip.Prefix.Compare)

	for _, prefix := range slices.Compact(prefixes) {
		_, isNonPublic := api.Networks{}.FindNonPublic(prefix.Addr(), nil)
		isListed := slices.ContainsFunc(c.Settings.ClusterCIDRs, func(own netip.Prefix) bool {
			return own.Contains(prefix.Addr()) && own.Bits() <= prefix.Bits()
		})
		if !isNonPublic && !isListed {
			ranges = append(ranges, api.ReservedRange{Prefix: prefix})
		}
	}
	if len(ranges) > 0 {
		c.warn("%s leaves out the public addresses of today's nodes, such as %s, but not of nodes that join before the next apply; list their ranges in kubernetes.clusterCIDRs",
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
