package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/serving"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// Traffic also moves between workloads that stay, as from blue to green, and between the old
// and the new pods of one workload whose labels change. Those changes are switches too. In
// the second case the old pods stop one by one, so a bridge selects both in the meantime.

// addRepoints adds the switches away from workloads that stay.
func (p *planner) addRepoints(switches map[*item]bool) {
	for _, it := range p.items {
		switch {
		case it.Action != Update && it.Action != Replace:
		case hasKind(it.Key, api.Service):
			p.planSelectorSwitch(switches, it)
			p.planPortSwitch(switches, it)
		case serving.IsRoute(it.Key) && it.changesField(".spec"):
			p.planRouteSwitch(switches, it)
		}
	}
}

func (o ObjectPlan) changesField(path string) bool {
	return slices.ContainsFunc(o.Changes, func(c FieldChange) bool { return diff.Contains(path, c.Path) })
}

// listServingForms returns the forms that the ready pods of a workload may have, if it stays.
func (p *planner) listServingForms(it *item) []object.Object {
	if it.Action != Update && it.Action != Unchanged || !serving.IsLongRunning(it.live) || !hasReadyPods(it.live) {
		return nil
	}
	if p.release.IsIncomplete() && !it.previous.IsZero() {
		return []object.Object{it.live, it.previous}
	}
	return []object.Object{it.live}
}

// listServed returns the workloads that stay, and to whose ready pods a live Service leads.
func (p *planner) listServed(service *item) (served []*item) {
	isSelected := func(form object.Object) bool { return serving.Selects(service.live, form) }
	for _, it := range p.items {
		mayBeServed := isSelected(it.live) || isSelected(it.previous) // saves reading the status
		if mayBeServed && slices.ContainsFunc(p.listServingForms(it), isSelected) {
			served = append(served, it)
		}
	}
	return served
}

// listStarting returns the workloads that a planned Service selects, and whose pods are not known to work.
func (p *planner) listStarting(service *item) (starting []*item) {
	for _, it := range p.items {
		if !serving.IsLongRunning(it.doc) || !serving.Selects(service.doc, it.doc) {
			continue
		}

		isFromAttempt := p.release.IsIncomplete() && !matchesRecorded(it.doc, it.previous)
		if it.live.IsZero() || !hasReadyPods(it.live) || it.Action == Replace || restarts(it) != "" || isFromAttempt {
			starting = append(starting, it)
		}
	}
	return starting
}

func (p *planner) planSelectorSwitch(switches map[*item]bool, service *item) {
	if !service.changesField(".spec.selector") {
		return
	}
	p.warnIfUnserved(service)

	served := p.listServed(service)
	starting := p.listStarting(service)
	if len(served) == 0 || len(starting) == 0 {
		return
	}

	for _, old := range served {
		if slices.Contains(starting, old) {
			p.planRelabeling(switches, service, old, served)
		} else if !serving.Selects(service.doc, old.doc) {
			p.addDeparture(switches, old, service, starting)
		}
	}
}

// warnIfUnserved warns of a Service that moves to workloads without pods, which are ready at once.
func (p *planner) warnIfUnserved(service *item) {
	var idle *item
	for _, it := range p.items {
		if !serving.IsLongRunning(it.doc) || !serving.Selects(service.doc, it.doc) {
			continue
		}
		if number(it.result, "spec", "replicas", 1) > 0 {
			return
		}
		idle = it
	}

	if idle != nil {
		p.warnings = append(p.warnings, fmt.Sprintf("%s has no replicas, so all requests to %s will fail", idle.Key, service.Key))
	}
}

func (p *planner) planRouteSwitch(switches map[*item]bool, route *item) {
	var left, starting []*item
	for _, service := range p.items {
		if !hasKind(service.Key, api.Service) {
			continue
		}

		backend := serving.Backend{Services: []object.Key{service.Key}}
		switch was, is := backend.IsReachedThrough(route.live), backend.IsReachedThrough(route.doc); {
		case was && !is:
			left = append(left, service)
		case is && !was:
			starting = append(starting, p.listStarting(service)...)
		}
	}
	if len(starting) == 0 {
		return
	}

	for _, service := range left {
		for _, old := range p.listServed(service) {
			if !slices.Contains(starting, old) {
				p.addDeparture(switches, old, service, starting)
			}
		}
	}
}

// addDeparture delays the changes that take a Service's traffic from old to starting.
func (p *planner) addDeparture(switches map[*item]bool, old, service *item, starting []*item) {
	backend := serving.Backend{Workload: old.live, Services: []object.Key{service.Key}}
	for _, it := range p.items {
		isChanged := it.Action == Update || it.Action == Replace
		if isChanged && !it.precedesSwitch && !isReassigned(it, old) && backend.IsReachedThrough(it.live) && !backend.IsReachedThrough(it.doc) {
			p.addSwitch(switches, it)
		}
	}

	// Its own change waits too, unless another Service waits for that.
	_, n := pods(old.result)
	isAwaited := slices.ContainsFunc(p.items, func(it *item) bool { return it.movesService() && serving.Selects(it.doc, old.doc) })
	if old.Action == Update && (n == 0 || restarts(old) != "") && !isAwaited {
		switches[old] = true
	}

	for _, it := range starting {
		delete(switches, it) // it may be a consumer too
		p.warnIfUnawaited(it, "traffic leaves "+old.Key.String())
	}
}

// planRelabeling keeps a Service and its generated policies on all pods of a workload
// until its rollout is over.
func (p *planner) planRelabeling(switches map[*item]bool, service, workload *item, served []*item) {
	isLeft := func(form object.Object) bool { return !serving.Selects(service.doc, form) }
	coversNewPods := serving.Selects(service.live, workload.doc)
	if coversNewPods && !slices.ContainsFunc(p.listServingForms(workload), isLeft) {
		return
	}

	var bridge *serving.Bridge
	if !coversNewPods {
		if bridge = p.buildBridge(service, served); bridge == nil {
			p.warnings = append(p.warnings, fmt.Sprintf(
				"%s leaves the old pods of %s before the new ones are ready, because no selector matches only those; give them a label that stays", service.Key, workload.Key))
			return
		}
	}

	for _, it := range p.items {
		if it == service || it.Action == Update && lower.IsPolicy(it.doc) && p.dividesPods(it, workload) {
			switches[it] = true
			if bridge != nil && bridge.Changes(it.live) {
				it.bridge = bridge
			}
		} else if hasKind(it.Key, api.NetworkPolicy) && isReassigned(it, workload) {
			p.warnings = append(p.warnings, fmt.Sprintf("%s stops applying to the old pods of %s while they still serve; to avoid this, select them by a label that stays", it.Key, workload.Key))
		}
	}
	p.warnIfUnawaited(workload, "traffic leaves its old pods")
}

// dividesPods reports whether a policy, before or after its change, covers some versions
// of a workload's pods but not all.
func (p *planner) dividesPods(policy, workload *item) bool {
	if serving.CountSelectors(policy.doc, workload.doc) == 0 {
		return false // a revocation does not wait
	}

	return slices.ContainsFunc(p.listServingForms(workload), func(form object.Object) bool {
		dividesNow := serving.CountSelectors(policy.live, form) != serving.CountSelectors(policy.live, workload.doc)
		dividesLater := serving.CountSelectors(policy.doc, form) != serving.CountSelectors(policy.doc, workload.doc)
		return dividesNow || dividesLater
	})
}

// buildBridge returns nil unless a selector covers just what a Service selects before and after.
func (p *planner) buildBridge(service *item, served []*item) *serving.Bridge {
	if service.Action != Update || service.Adopted {
		return nil
	}

	var wanted, others []object.Object
	for _, it := range p.items {
		isSelectedLater := serving.Selects(service.doc, it.doc)
		switch {
		case slices.Contains(served, it) && isSelectedLater:
			wanted = append(wanted, it.live, it.doc)
		case serving.Selects(service.live, it.live):
			wanted = append(wanted, it.live)
		case !isSelectedLater && it.Key.Namespace == service.Key.Namespace:
			others = append(others, it.live, it.doc)
		}
	}
	return serving.BuildBridge(service.live, wanted, others)
}

// listBridges returns the extensions that precede the first wave.
func (p *planner) listBridges(switches map[*item]bool) (extensions []Extension) {
	for _, it := range p.items {
		if switches[it] && it.bridge != nil {
			extensions = append(extensions, Extension{Key: it.Key, Bridge: it.bridge})
		}
	}
	return extensions
}
