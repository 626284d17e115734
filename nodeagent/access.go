package nodeagent

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

// accessReport serves what the packet rules counted, told by workload and
// service instead of by address.
func (a *agent) accessReport(w http.ResponseWriter, _ *http.Request) {
	counts, err := a.fabric.Counters()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	report := api.AccessReport{Node: a.o.Name, Access: []api.AccessCount{}}
	report.Dependencies, report.Since, err = a.ledger.collect(time.Now())
	if errors.Is(err, network.ErrCountersFull) {
		report.Incomplete = err.Error()
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	for _, g := range a.grants.all() {
		if g.Spec.Observed {
			continue
		}
		report.Access = append(report.Access, a.countExternal(&g.Spec)...)
		report.Access = append(report.Access, countGrant(&g.Spec, a.pods.tenants(), counts)...)
	}
	slices.SortFunc(report.Access, func(x, y api.AccessCount) int {
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Consumer, y.Consumer), cmp.Compare(x.Target, y.Target))
	})
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(report) // the reader is gone
}

// countGrant adds up a grant's edges, one count for each port of its Service.
func countGrant(g *api.GrantSpec, pods tenants, counts map[network.Edge]network.Count) []api.AccessCount {
	out := make([]api.AccessCount, 0, len(g.Ports))
	for _, p := range g.Ports {
		c := api.AccessCount{
			Namespace: g.ConsumerNamespace, Consumer: g.Consumer, Declared: g.Dependency != "",
			Target: fmt.Sprintf("%s/%s:%d", g.ServiceNamespace, g.ServiceName, p.Port),
		}
		if p.Port == 0 {
			c.Target = fmt.Sprintf("%s/%s:%s", g.ServiceNamespace, g.ServiceName, api.AnyPort)
		}

		// The rules of this one port are its edges.
		one := *g
		one.Ports = []api.GrantPort{p}
		state, _ := rulesOf([]*api.Grant{{Spec: one}}, pods)
		if len(p.Closed) > 0 && len(state.Edges) == 0 {
			continue
		}
		for _, e := range state.Edges {
			if _, here := pods[e.From]; !here {
				continue // the consumer's node counts it
			}
			c.Packets += counts[e].Packets
			c.Bytes += counts[e].Bytes
		}
		out = append(out, c)
	}
	return out
}
