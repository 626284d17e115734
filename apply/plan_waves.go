package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// afterWaves is the wave of deletions.
const afterWaves = math.MaxInt

// isWrite reports whether an action changes an object.
func (a Action) isWrite() bool { return a == Create || a == Update || a == Replace || a == Delete }

// planWaves adds a stage for each wave that must be ready before a later change.
// A drift correction has none, and neither has a change of only the first wave.
func (p *planner) planWaves(ctx context.Context) error {
	switches := p.findSwitches()
	err := p.addWaves(ctx, switches)
	if len(switches) == 0 || !errors.As(err, new(diag.List)) {
		return err
	}

	p.warnings = append(p.warnings, "traffic switches before the new pods are ready, because the other changes are not valid without that: "+diag.From(err)[0].Message)
	return p.addWaves(ctx, nil)
}

func (p *planner) addWaves(ctx context.Context, switches map[*item]bool) error {
	waves, err := p.assignWaves(ctx, switches)
	if err != nil || waves == nil || p.repeatsRevision() {
		return err
	}
	last := math.MinInt
	for it, wave := range waves {
		if it.Action.isWrite() {
			last = max(last, wave)
		}
	}
	numbers := slices.DeleteFunc(slices.Compact(slices.Sorted(maps.Values(waves))), func(n int) bool { return n > last })
	if len(numbers) < 2 {
		return nil
	}
	if err := p.checkPolicySelectors(waves, numbers[0]); err != nil {
		if p.options.Rollback > 0 {
			p.warnings = append(p.warnings, "waves are ignored, because the rollback changes the podSelector of a NetworkPolicy")
			return nil
		}
		return err
	}
	var stages []Stage
	for i, n := range numbers[:len(numbers)-1] {
		if err := p.dryRunWaves(ctx, waves, n); err == nil {
			stages = append(stages, Stage{Phase: PhaseWave, Weight: n, Members: p.listMembers(waves, n, n)})
		} else if numbers[i+1] == afterWaves && !errors.Is(err, errMoved) {
			last = n // it is valid only together with the deletions
		} else {
			return err
		}
	}
	if len(stages) > 0 {
		stages[0].extend(p.listBridges(switches)...)
	}

	final := Stage{Phase: PhaseApply, Members: p.listMembers(waves, last, afterWaves-1)}
	if len(final.Members) > 0 {
		final.Weight = last
	}
	if len(p.stages) == 0 {
		p.stages = []Stage{final}
	}
	at := slices.IndexFunc(p.stages, func(s Stage) bool { return s.Phase == PhaseApply })
	p.stages = slices.Replace(p.stages, at, at+1, append(stages, final)...)
	return nil
}

func (p *planner) listMembers(waves map[*item]int, from, to int) (keys []object.Key) {
	for _, it := range p.items {
		if n, ok := waves[it]; ok && from <= n && n <= to {
			keys = append(keys, it.Key)
		}
	}
	return keys
}

// assignWaves returns the wave of each object, or nil if the documents have only one
// and there are no switches.
// No pod starts before the rules about it: policies and namespaces go with the first
// wave, a Dependency goes with its consumer, and rules are deleted with their pods.
func (p *planner) assignWaves(ctx context.Context, switches map[*item]bool) (map[*item]int, error) {
	waves, first, last := map[*item]int{}, math.MaxInt, math.MinInt
	var workloads []*item
	for _, it := range p.items {
		if it.doc.IsZero() {
			continue
		}
		n, err := annotation.ParseWave(it.doc)
		if err != nil && p.options.Rollback == 0 { // earlier versions recorded any value
			return nil, diag.List{{Code: "HOOK", Pos: it.origin.Field(".metadata.annotations"), Object: it.Key.String(), Message: err.Error()}}
		}
		n = min(n, afterWaves-1)
		waves[it], first, last = n, min(first, n), max(last, n)
		if slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(it.doc) }) {
			workloads = append(workloads, it)
		}
	}
	if first > last || first == last && len(switches) == 0 {
		return nil, nil
	}
	given, err := p.kinds.place(ctx, p.given, p.options.Namespace, p.options.Target)
	if err != nil {
		return nil, err
	}
	written := map[object.Key]bool{}
	for doc := range documentsOf(given) {
		written[doc.Key()] = true
	}
	next := afterWaves
	for _, it := range slices.Backward(p.items) {
		if it.doc.IsZero() {
			if it.Action == Delete || it.Unlisted { // one that precedes an object makes way for it
				waves[it] = next
			}
			continue
		}
		isPolicy, consumer := api.NetworkPolicy.Is(it.doc) || lower.IsPolicy(it.doc), -1
		if api.DependencyKind.Is(it.doc) || it.doc.Meta().Annotations[lower.AnnotationConsumer] != "" {
			consumer = slices.IndexFunc(workloads, func(w *item) bool { return givesAccessTo(it.doc, w.Key) })
		}
		switch {
		case consumer >= 0 && !(isPolicy && it.Action == Create):
			waves[it] = waves[workloads[consumer]]
		case isPolicy, api.Namespace.Is(it.doc), !written[it.Key]:
			waves[it] = first
		}
		next = waves[it]
	}

	delaySwitches(waves, switches, last)
	return waves, nil
}

// checkPolicySelectors refuses to point a policy at other pods while later waves
// have yet to replace those that it selects now.
func (p *planner) checkPolicySelectors(waves map[*item]int, first int) error {
	if !slices.ContainsFunc(p.items, func(it *item) bool {
		return waves[it] > first && !it.retires && it.LeftBy == "" && it.Action.isWrite() && replacesPods(it.kind)
	}) {
		return nil
	}
	for _, it := range p.items {
		moves := slices.ContainsFunc(it.Changes, func(c FieldChange) bool { return diff.Contains(".spec.podSelector", c.Path) })
		if it.Action == Update && moves && api.NetworkPolicy.Is(it.doc) && !lower.IsPolicy(it.doc) {
			return diag.List{{
				Code: "WAVE", Pos: it.origin.Field(".spec.podSelector"), Object: it.Key.String(), Path: ".spec.podSelector",
				Message: "changing it would leave pods without this policy between waves",
				Hint:    "give the policy a new name, so that the old one stays until the last wave",
			}}
		}
	}
	return nil
}

// dryRunWaves validates the state after a wave on a cluster whose admission compares objects.
func (p *planner) dryRunWaves(ctx context.Context, waves map[*item]int, last int) error {
	if !p.backend.isTransactional() {
		return nil
	}
	planned := &Plan{Stages: p.stages}
	err := p.dryRunItems(ctx, slices.DeleteFunc(slices.Clone(p.items), func(it *item) bool {
		return !it.Action.isWrite() || waves[it] > last && !planned.isPrepared(it.Key)
	}))
	if err == nil || errors.Is(err, errMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{
		Code: "WAVE", Message: fmt.Sprintf("wave %d is not valid without the later waves", last),
		Hint: "move what it refers to into the same or an earlier wave, with " + annotation.Wave,
	})
}
