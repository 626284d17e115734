package access

import (
	"net/netip"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// MatchesObserved reports whether an outgoing connection of c's consumer leads to c's
// target. It is not certain if the record has only an address and c only a host name,
// or if it names a pod and the workloads behind c's Service are unknown.
func (c Connection) MatchesObserved(observed api.ObservedConnection) (possibly, certainly bool) {
	if c.Admitted || c.Protocol != "" && c.Protocol != string(observed.Protocol) {
		return false, true
	}
	if c.includes(observed) {
		return true, true
	}
	if c.External != "" {
		return c.matchAddresses(observed)
	}

	peer := observed.Peer
	if peer.Workload.Name == "" || c.TargetPort != 0 && c.TargetPort != observed.Port {
		return false, true
	}
	if c.Backend.Name == "" {
		return peer.Namespace == c.Service.Namespace, false
	}
	return c.Backend == FindWorkloadKey(peer.Namespace, peer.Workload), true
}

func (c Connection) matchAddresses(observed api.ObservedConnection) (possibly, certainly bool) {
	if c.Port != 0 && c.Port != observed.Port {
		return false, true
	}

	if c.External == api.AnyPublicHost {
		return slices.ContainsFunc(listObservedAddresses(observed), api.ExternalTarget{Host: c.External}.MatchesAddress), true
	}

	prefix, err := netip.ParsePrefix(c.External)
	if err != nil {
		return observed.Peer.Address != "", false
	}
	return slices.ContainsFunc(listObservedAddresses(observed), prefix.Contains), true
}
