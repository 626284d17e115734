package access

import (
	"cmp"
	"net/netip"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

// connectExternal returns a connection for each port of an external target.
// consumer is nil if the state lacks it.
func connectExternal(base Connection, consumer *party, t api.ExternalTarget) (list []Connection) {
	base.External, base.Protocol = t.Host+t.CIDR, cmp.Or(t.Protocol, "TCP")
	if len(t.Ports) == 0 {
		t.Ports = []int32{0}
	}
	for _, port := range t.Ports {
		c := base
		if c.Port = port; port != 0 {
			c.Declared = api.PortName(strconv.Itoa(int(port)))
		}
		if consumer != nil {
			c.applyLimit(findEgressLimit(consumer), t.CIDR)
		}
		list = append(list, c)
	}
	return list
}

// findEgressLimit returns what NetworkPolicies leave a party of the outside. By is
// empty if none restricts it.
func findEgressLimit(from *party) (limit api.EgressLimit) {
	var names []string
	for _, p := range from.policies {
		if p.restricts[egress] {
			names = append(names, p.name)
			for _, a := range p.rules[egress] {
				limit.Allow = append(limit.Allow, a.externalRanges()...)
			}
		}
	}
	limit.By = strings.Join(names, ", ")
	return limit
}

// applyLimit sets the verdict of an external connection. cidr is empty for a host
// name, which may have any address.
func (c *Connection) applyLimit(limit api.EgressLimit, cidr string) {
	if limit.By == "" {
		return
	}
	prefix, _ := netip.ParsePrefix(cmp.Or(cidr, anyAddress))
	to := netip.AddrPortFrom(prefix.Addr(), uint16(c.Port))
	var whole, partial api.EgressLimit // the rules that cover all of prefix, and some of it
	for _, r := range limit.Allow {
		block, _ := netip.ParsePrefix(r.CIDR)
		if prefix.IsSingleIP() || block.Bits() <= prefix.Bits() && len(r.Except) == 0 {
			whole.Allow = append(whole.Allow, r)
		} else if block.Overlaps(prefix) {
			r.CIDR, r.Except = anyAddress, nil
			partial.Allow = append(partial.Allow, r)
		}
	}
	switch {
	case whole.Allows(to, c.Protocol):
	case partial.Allows(to, c.Protocol) || c.Port == 0 && len(limit.Allow) > 0:
		c.Verdict, c.Reason = Unknown, "NetworkPolicy "+limit.By+" allows only some addresses or ports"
	default:
		c.block(limit.By)
	}
}
