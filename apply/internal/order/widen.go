package order

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Widening is the part of a Service's change that takes nothing from its callers.
type Widening struct {
	Key object.Key
	// Bridge, if set, makes it select the new pods too.
	Bridge *Bridge
	// AddsPorts gives it its new ports. See [AddPorts].
	AddsPorts bool
	// IsForHooks says that it must precede the hooks.
	IsForHooks bool
}

func listWidenings(services []*service, workloads []*node) (widenings []Widening) {
	preparesWorkload := slices.ContainsFunc(workloads, func(n *node) bool { return n.isPrepared && len(n.running) > 0 })
	for _, s := range services {
		if (s.bridge != nil || s.widensPorts && !s.IsReplaced) && !s.isPrepared {
			w := Widening{Key: s.Key, Bridge: s.bridge, AddsPorts: s.widensPorts, IsForHooks: s.isForHooks || preparesWorkload}
			widenings = append(widenings, w)
		}
	}
	return widenings
}

// widen returns the form that a Service has until its switch. It is nil for a new Service.
func (s *service) widen() *form {
	if s.bridge == nil {
		return s.live
	}

	widened := &form{Service: &corev1.Service{ObjectMeta: s.live.ObjectMeta, Spec: s.live.Spec}, only: s.live.only}
	widened.Spec.Selector = s.bridge.Widen(s.live.Spec.Selector)
	return widened
}

// buildBridge gives a Service a selector for just the pods that it selects now and their successors.
func (s serviceSwitch) buildBridge() {
	wanted := slices.Clone(s.served)
	for _, workload := range listWorkloads(s.served) {
		if workload.wantsPods() && (s.isDeleted() || s.final.selects(workload.next)) {
			wanted = append(wanted, workload.next)
		}
	}
	isCommon := func(name, value string) bool {
		return !slices.ContainsFunc(wanted, func(v *version) bool { return !v.labels.Has(name) || v.labels[name] != value })
	}

	s.bridge = &Bridge{Removed: maps.Clone(s.live.Spec.Selector), Added: map[string]string{}}
	maps.DeleteFunc(s.bridge.Removed, isCommon)
	for _, workload := range listWorkloads(wanted) {
		if selector := api.WorkloadSelector(workload.Live); selector != nil {
			maps.Copy(s.bridge.Added, selector.MatchLabels)
		}
	}
	maps.DeleteFunc(s.bridge.Added, func(name, value string) bool { return !isCommon(name, value) })

	isStranger := func(v *version) bool {
		return !slices.Contains(listWorkloads(wanted), v.workload) && !s.live.selects(v) && !s.final.selects(v)
	}
	if widened := s.widen(); len(widened.Spec.Selector) == 0 || s.IsReplaced || slices.ContainsFunc(s.graph.listSelected(widened), isStranger) {
		s.bridge = nil
		s.graph.interruptService(s.service, ReasonNoOverlap, fmt.Sprintf("it leaves the old pods of %s before the new pods are ready, because no selector matches only the old pods", s.served[0].workload.Key),
			"give the pods a label that stays")
	}
}
