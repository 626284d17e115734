package egress

import (
	"cmp"
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

var apiAddress = netip.AddrPortFrom(netip.MustParseAddr(api.APIServiceIP), api.APIServicePort)

// Pod is a pod with the grants that give it external targets.
type Pod struct {
	UID    string
	Grants []*api.GrantSpec
	// Networks are the cluster's; zero means the default ones.
	Networks api.Networks
	// Machines are the addresses of the cluster's nodes and servers, which are never
	// public. Only a pod that may reach any public host needs them.
	Machines []netip.Addr `json:",omitempty"`
}

// rule is one external target of a grant.
type rule struct {
	grant *api.GrantSpec
	api.ExternalTarget
	networks api.Networks
}

// rules yields the pod's rules, declared ones first.
func (p Pod) rules() iter.Seq[rule] {
	return func(yield func(rule) bool) {
		for _, observed := range []bool{false, true} {
			for _, g := range p.Grants {
				for _, t := range g.ListExternal() {
					if g.Observed == observed && !yield(rule{g, t, p.Networks}) {
						return
					}
				}
			}
		}
	}
}

// service returns the Service that the rule comes from, "namespace/name", or "".
func (r rule) service() string {
	if r.grant.ServiceName == "" {
		return ""
	}
	return cmp.Or(r.grant.Alias, r.grant.ServiceNamespace+"/"+r.grant.ServiceName)
}

// coversName reports whether the rule lets the pod resolve a name. The host of
// a declared ExternalName resolves directly too, as clients follow the CNAME.
func (r rule) coversName(n dns.ExternalName) bool {
	if r.isPublic() && n.InCluster {
		return false
	}
	return r.MatchesHost(n.Host) && (n.Service == r.service() || n.Service == "" && !r.grant.Observed)
}

// coversAddress reports whether the rule's CIDR covers an address. An address of
// the node itself has to be declared exactly.
func (r rule) coversAddress(to netip.Addr, local bool) bool {
	if to == apiAddress.Addr() {
		return r.grant.ClusterIP == api.APIServiceIP
	}
	prefix, err := netip.ParsePrefix(r.CIDR)
	return err == nil && prefix.Contains(to) && !isReserved(r.networks, to) && (!local || prefix.IsSingleIP())
}

func isReserved(n api.Networks, a netip.Addr) bool {
	_, reserved := cmp.Or(n, api.DefaultNetworks()).FindReserved(netip.PrefixFrom(a, a.BitLen()))
	return reserved || !a.Is4()
}

// connection is what a pod wants to connect to.
type connection struct {
	to    netip.AddrPort
	proto network.Protocol
	// name is what the pod resolved to get the address; zero to match by CIDR.
	name dns.ExternalName
	// local says that the address is the node's own.
	local bool
}

// findRule returns the rule that allows a connection.
func (p Pod) findRule(c connection) (rule, bool) {
	for r := range p.rules() {
		if p.matchesRule(r, c) {
			return r, true
		}
	}
	return rule{}, false
}

func (p Pod) matchesRule(r rule, c connection) bool {
	coversPort := len(r.Ports) == 0 || slices.Contains(r.Ports, int32(c.to.Port()))
	if !coversPort || cmp.Or(r.Protocol, "TCP") != c.proto.String() {
		return false
	}

	if r.isPublic() {
		return (c.name.Host == "" || r.coversName(c.name)) && p.explainNonPublic(c.to.Addr(), c.local) == ""
	}
	if c.name.Host == "" && r.coversAddress(c.to.Addr(), c.local) {
		return true
	}
	return r.coversName(c.name) && p.acceptsAnswer(c.to.Addr(), c.local)
}

// acceptsAnswer reports whether a DNS answer may lead the pod to an address. It
// keeps the owner of a declared name from pointing it at the cluster or the node.
func (p Pod) acceptsAnswer(a netip.Addr, local bool) bool {
	if isReserved(p.Networks, a) {
		return false
	}
	return !local || p.hasRule(func(r rule) bool { return r.coversAddress(a, true) })
}

func (p Pod) hasRule(match func(rule) bool) bool {
	for r := range p.rules() {
		if match(r) {
			return true
		}
	}
	return false
}

func (p Pod) mayResolve(n dns.ExternalName) bool {
	return p.hasRule(func(r rule) bool { return r.coversName(n) })
}

// declaresHost reports whether a rule names a host without a wildcard.
func (p Pod) declaresHost(host string) bool {
	return p.hasRule(func(r rule) bool { return r.Host == host })
}

// closedBy names the NetworkPolicies that close a connection, "" if none does.
func (r rule) closedBy(podUID string, c connection) string {
	for _, l := range r.grant.Limits {
		if slices.Contains(l.From, podUID) && !l.Allows(c.to, c.proto.String()) {
			return l.By
		}
	}
	return ""
}

// target names a connection as a Dependency would declare it.
func (c connection) target() string {
	switch {
	case c.to == apiAddress:
		return fmt.Sprintf("%s/%s:%d", api.APIServiceNamespace, api.APIServiceName, c.to.Port())
	case c.name.Service != "":
		return fmt.Sprintf("%s:%d", c.name.Service, c.to.Port())
	}
	return api.FormatDestination(cmp.Or(c.name.Host, c.to.Addr().String()), int32(c.to.Port()), c.proto.String())
}

// redirects returns the packet rules that send the rule's ports on a range of
// addresses to the relay.
func (r rule) redirects(from netip.Addr, to netip.Prefix) []network.Egress {
	proto, err := network.ParseProtocol(r.Protocol)
	if err != nil || !to.Addr().Is4() {
		return nil
	}
	if len(r.Ports) == 0 {
		return []network.Egress{{From: from, To: to, Proto: proto}}
	}
	list := make([]network.Egress, len(r.Ports))
	for i, port := range r.Ports {
		list[i] = network.Egress{From: from, To: to, Proto: proto, Port: uint16(port)}
	}
	return list
}
