package egress

import (
	"cmp"
	"fmt"
	"net/netip"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
)

// everyAddress is what the packet rules send to the relay for any public host. The relay
// then checks the address that it is about to dial, so no DNS answer can open another.
var everyAddress = netip.MustParsePrefix("0.0.0.0/0")

// isPublic reports whether the rule is for any public host. Observe mode has the same
// host, but includes private addresses.
func (r rule) isPublic() bool {
	return r.Host == api.AnyPublicHost && !r.grant.Observed
}

// MayReachPublicHosts reports whether a grant of the pod is for any public host.
func (p Pod) MayReachPublicHosts() bool { return p.hasRule(rule.isPublic) }

// explainNonPublic says why an address is not public, and returns "" if it is.
func (p Pod) explainNonPublic(address netip.Addr, local bool) string {
	machines := p.Machines
	if local {
		machines = []netip.Addr{address}
	}

	r, isNonPublic := cmp.Or(p.Networks, api.DefaultNetworks()).FindNonPublic(address, machines)
	if !isNonPublic {
		return ""
	}
	return fmt.Sprintf("%s is not public (%s is for %s)", address, r.Prefix, r.Use)
}

// isOnlyPublic reports whether the pod may resolve a name only as any public host.
func (p Pod) isOnlyPublic(name dns.ExternalName) bool {
	return p.mayResolve(name) && !p.hasRule(func(r rule) bool { return !r.isPublic() && r.coversName(name) })
}

// mayLearn reports whether the lookup of a name may return an address. A name that is
// covered only as a public host does not reveal private addresses, unless they are declared.
func (p Pod) mayLearn(name dns.ExternalName, address netip.Addr, local bool) bool {
	if !p.acceptsAnswer(address, local) {
		return false
	}
	if !p.isOnlyPublic(name) || p.explainNonPublic(address, local) == "" {
		return true
	}
	return p.hasRule(func(r rule) bool { return r.coversAddress(address, local) })
}

// nonPublicError is the failure of a lookup that found no public address.
type nonPublicError struct {
	// target is what a Dependency has to declare.
	target, cause string
}

func (e *nonPublicError) Error() string { return e.cause }

// refuseNonPublic returns the error for a public host name whose address the pod may not learn.
func (p Pod) refuseNonPublic(name dns.ExternalName, address netip.Addr, local bool) *nonPublicError {
	err := &nonPublicError{target: name.Host, cause: name.Host + " at " + p.explainNonPublic(address, local)}
	if !p.acceptsAnswer(address, local) { // declaring the name would not help
		err.target = address.String()
	}
	return err
}

// forgetPublicName makes room for another name, if the pod may resolve that one as a public
// host. It drops the least recently asked name that no other rule needs. No connection
// depends on such a name: it only labels the traffic.
func (p *podState) forgetPublicName(next dns.ExternalName) (hasRoom bool) {
	if !p.hasRule(func(r rule) bool { return r.isPublic() && r.coversName(next) }) {
		return false
	}

	var oldest dns.ExternalName
	for name, a := range p.answers {
		if hasRoom && !a.asked.Before(p.answers[oldest].asked) {
			continue
		}
		if p.isOnlyPublic(name) {
			oldest, hasRoom = name, true
		}
	}
	delete(p.answers, oldest)
	return hasRoom
}
