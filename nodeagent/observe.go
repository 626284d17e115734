package nodeagent

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

// reportObservations records the connections between pods that only observe
// mode allowed.
func (a *agent) reportObservations() {
	observed, err := a.fabric.Observations()
	if err != nil {
		a.log.Warn("read observed connections", "error", err.Error())
	}
	for _, r := range observed {
		if p := a.pods.at(r.From); p != nil {
			a.reportObservedPackets(p, r)
		}
	}
}

func (a *agent) reportObservedPackets(p *corev1.Pod, r network.Refusal) {
	a.reportObserved(p, cmp.Or(a.services.addressed(r), netip.AddrPortFrom(r.To, r.Port).String()), r.Packets)
}

// serviceLookup is a pod's address and a Service, "namespace/name".
type serviceLookup struct{ from, service string }

// findUndeclaredNames returns the lookups that only observe mode allows.
func findUndeclaredNames(grants []*api.Grant) map[serviceLookup]bool {
	if !slices.ContainsFunc(grants, func(g *api.Grant) bool { return g.Spec.Observed }) {
		return nil
	}
	undeclared := map[serviceLookup]bool{}
	for _, g := range grants {
		for _, f := range g.Spec.From {
			for _, service := range []string{g.Spec.ServiceNamespace + "/" + g.Spec.ServiceName, g.Spec.Alias} {
				key := serviceLookup{f.IP, service}
				if _, seen := undeclared[key]; !seen || !g.Spec.Observed {
					undeclared[key] = g.Spec.Observed
				}
			}
		}
	}
	return undeclared
}

// reportObservedLookup records the name of an undeclared Service. Packets do not
// show which of several Services of the same pods was used, and enforce mode
// would refuse the lookup.
func (a *agent) reportObservedLookup(from netip.Addr, service string) {
	if !a.programs.isUndeclared(serviceLookup{from.String(), service}) {
		return
	}
	if p := a.pods.at(from); p != nil {
		a.reportObserved(p, service, 1)
	}
}

// reportObserved records that observe mode allowed undeclared access.
func (a *agent) reportObserved(p *corev1.Pod, target string, attempts uint64) {
	from := workload(a.grants.all(), p)
	a.reportAccess(p, api.ReasonObserved, from, target, fmt.Sprintf("%s does not declare %s: allowed in observe mode", from, target), attempts)
}
