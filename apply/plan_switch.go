package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/serving"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render/annotation"
)

// A switch is a change that takes traffic away from a retiring workload. Switches get a
// wave of their own, so that they happen once the new pods are ready.

// findSwitches returns the plan's switches, with the consumers that must change with them.
func (p *planner) findSwitches() map[*item]bool {
	switches := map[*item]bool{}
	for _, old := range p.items {
		if !old.retires || !old.Deferred || !hasReadyPods(old.live) {
			continue
		}

		backend := serving.Backend{Workload: old.live, Services: old.services}
		for _, it := range p.items {
			switch {
			case !it.Action.isWrite() || it.Deferred || it.precedesSwitch:
			case isReassigned(it, old) && it.KeepsAccess:
			case isReassigned(it, old) && isAccessRule(it.live) && !isCopyable(it.live): // a new name would mean a new instance
				p.warnings = append(p.warnings, fmt.Sprintf("%s stops applying to %s while that still serves, so the old pods lose their instance", it.Key, old.Key))
			case isReassigned(it, old):
				p.warnings = append(p.warnings, fmt.Sprintf("%s stops applying to %s while that still serves; to avoid this, give it a new name", it.Key, old.Key))
			case backend.IsReachedThrough(it.live) && !backend.IsReachedThrough(it.doc):
				p.addSwitch(switches, it)
			}
		}
	}

	p.addRepoints(switches)
	return switches
}

// warnIfUnawaited says what happens without evidence if a successor is not waited for.
func (p *planner) warnIfUnawaited(successor *item, effect string) {
	if annotation.SkipsWait(successor.doc) {
		p.warnings = append(p.warnings, fmt.Sprintf(`%s whether or not %s is ready, because of %s: "false"`, effect, successor.Key, api.AnnotationWait))
	}
}

// isReassigned reports whether a rule passes from a retiring workload to other pods. That
// cannot wait, because those may need it to start.
func isReassigned(it, old *item) bool {
	switch {
	case it.live.IsZero() || it.doc.IsZero():
		return false
	case api.NetworkPolicy.Is(it.doc) && !lower.IsPolicy(it.doc):
		return serving.Selects(it.live, old.live) && !serving.Selects(it.doc, old.live)
	}
	return givesAccessTo(it.live, old.Key) && !givesAccessTo(it.doc, old.Key)
}

// addSwitch adds a change that ends a path to a retiring workload.
func (p *planner) addSwitch(switches map[*item]bool, change *item) {
	isNeededToStart := func(it *item) bool {
		isNew := it.KeepsPods || it.Action == Create
		return serving.IsForDiscovery(change.doc, it.doc) || isNew && !change.doc.IsZero() && givesAccessTo(change.doc, it.Key)
	}
	if slices.ContainsFunc(p.items, isNeededToStart) {
		return
	}

	switches[change] = true
	for _, it := range p.items {
		isConsumer := it.Action == Update && givesAccessTo(change.live, it.Key)
		isNewRoute := change.Action == Delete && it.Action == Create && serving.IsRoute(change.Key) && serving.IsRoute(it.Key)
		if isConsumer && change.Action == Update && !change.KeepsAccess && hasReadyPods(it.live) && restarts(it) != "" {
			p.warnings = append(p.warnings, fmt.Sprintf("the old pods of %s lose their access during its rollout, because %s changes its target; to avoid this, give the dependency a new name", it.Key, change.Key))
		}
		if isConsumer || isNewRoute || it == change.successor {
			switches[it] = true
		}
	}
}

// delaySwitches moves switches into a wave after last. Other deletions come later still.
func delaySwitches(waves map[*item]int, switches map[*item]bool, last int) {
	for it := range waves {
		if switches[it] && it.Action != Delete || switches[it.successor] {
			waves[it] = min(last+1, afterWaves-1)
		}
	}
}
