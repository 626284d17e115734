package dependency

import (
	"slices"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// drainTime is how long a running pod stays reachable after it has left a Service.
const drainTime = 5 * time.Second

// departure is an endpoint that has left a port of a Service.
type departure struct {
	namespace, service string
	endpoint           api.GrantEndpoint
}

// drains holds when each departure ends. It is not stored: a new leader starts the
// time again.
type drains struct {
	mu        sync.Mutex // guards deadlines
	deadlines map[unit]map[departure]time.Time
}

// drainingView is the access.Drainer and the access.Recaller of one resolution of a unit.
type drainingView struct {
	*view
	now    time.Time
	grants []object.Object
	// earlier has the deadlines of the last resolution, and current those that still apply.
	earlier, current map[departure]time.Time
}

// wrapView returns a view that drains the endpoints of a unit's live Grants.
func (d *drains) wrapView(v *view, u unit, grants []object.Object, now time.Time) *drainingView {
	d.mu.Lock()
	defer d.mu.Unlock()

	return &drainingView{view: v, now: now, grants: grants, earlier: d.deadlines[u], current: map[departure]time.Time{}}
}

// save keeps the deadlines of a resolution, and returns those that lie ahead.
func (d *drains) save(u unit, v *drainingView) (due []time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if len(v.current) == 0 {
		delete(d.deadlines, u)
		return nil
	}
	d.deadlines[u] = v.current

	for _, deadline := range v.current {
		if deadline.After(v.now) {
			due = append(due, deadline)
		}
	}
	return due
}

// ListDraining implements access.Drainer.
func (v *drainingView) ListDraining(g *api.GrantSpec, port api.GrantPort, isEligible func(api.GrantEndpoint) bool) (draining []api.GrantEndpoint) {
	before := v.findLivePort(g, port)
	isUnchanged := slices.Equal(before.Endpoints, port.Endpoints) && slices.Equal(before.NotReady, port.NotReady)
	if isUnchanged {
		return nil
	}

	remaining := map[string]int32{}
	for _, e := range slices.Concat(port.Endpoints, port.NotReady) {
		remaining[e.PodUID] = e.Port
	}

	for _, e := range slices.Concat(before.Endpoints, before.NotReady) {
		if remaining[e.PodUID] == e.Port || !isEligible(e) {
			continue
		}

		left := departure{g.ServiceNamespace, g.ServiceName, e}
		deadline, known := v.earlier[left]
		if !known {
			deadline = v.now.Add(drainTime)
		}
		v.current[left] = deadline

		if deadline.After(v.now) {
			draining = append(draining, e)
		}
	}
	return draining
}

// HadEndpoints implements access.Recaller.
func (v *drainingView) HadEndpoints(g *api.GrantSpec, port api.GrantPort) bool {
	return len(v.findLivePort(g, port).Endpoints) > 0
}

// findLivePort returns a port as the stored Grant has it, or the zero value.
func (v *drainingView) findLivePort(g *api.GrantSpec, port api.GrantPort) api.GrantPort {
	for _, o := range v.grants {
		live, err := api.Decode[api.Grant](o)
		if err != nil || live.Spec.DependencyUID != g.DependencyUID {
			continue
		}
		if live.Spec.ServiceNamespace != g.ServiceNamespace || live.Spec.ServiceName != g.ServiceName {
			continue
		}

		for _, p := range live.Spec.Ports {
			if p.Port == port.Port && p.Protocol == port.Protocol {
				return p
			}
		}
	}
	return api.GrantPort{}
}
