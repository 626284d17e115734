package apply

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// isWrite reports whether an action changes an object.
func (a Action) isWrite() bool { return a == Create || a == Update || a == Replace || a == Delete }

// readWaves returns the declared wave of each object, or nil if the documents have only one.
// A generated object is in the first wave, unless package order moves it.
func (p *planner) readWaves(ctx context.Context) (map[*item]int, error) {
	waves, first, last := map[*item]int{}, math.MaxInt, math.MinInt
	for _, it := range p.items {
		if it.doc.IsZero() {
			continue
		}

		n, err := annotation.ParseWave(it.doc)
		if err != nil && p.options.Rollback == 0 { // earlier versions recorded any value
			return nil, diag.List{{Code: "HOOK", Pos: it.origin.Field(".metadata.annotations"), Object: it.Key.String(), Message: err.Error()}}
		}
		n = min(n, maxWave)
		waves[it], first, last = n, min(first, n), max(last, n)
	}
	if first > last || first == last && first == 0 {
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

	next := first
	for _, it := range slices.Backward(p.items) {
		switch {
		case it.Unlisted && it.Key != p.unlisted: // it precedes the object that it belongs to
			waves[it] = next
		case !written[it.Key]:
			waves[it] = first
		}
		next = waves[it]
	}
	return waves, nil
}

// maxWave leaves numbers for the stages that follow the last declared wave.
const maxWave = math.MaxInt32

// planWaves adds the stages of the order to the plan. A drift correction has none.
func (p *planner) planWaves(ctx context.Context) error {
	err := p.addWaves(ctx)
	isDerived := func(s order.Stage) bool { return s.Awaited != nil }
	if errors.As(err, new(diag.List)) && slices.ContainsFunc(p.order.Stages, isDerived) {
		p.warnings = append(p.warnings, "the changes do not wait for each other, because they are valid only together: "+diag.From(err)[0].Message)
		if p.order, err = p.computeOrder(ctx, true); err == nil {
			err = p.addWaves(ctx)
		}
	}

	p.addWidenings()
	return err
}

func (p *planner) addWaves(ctx context.Context) error {
	ordered := p.order.Stages
	if len(ordered) < 2 || p.repeatsRevision() {
		return nil
	}

	// An object that no stage lists goes with the last.
	positions := map[object.Key]int{}
	for _, it := range p.items {
		positions[it.Key] = len(ordered) - 1
	}
	for i, s := range ordered {
		for _, k := range s.Members {
			positions[k] = i
		}
	}

	if err := p.checkPolicySelectors(positions); err != nil {
		if p.options.Rollback > 0 {
			p.warnings = append(p.warnings, "waves are ignored, because the rollback changes the podSelector of a NetworkPolicy")
			return nil
		}
		return err
	}

	var stages []Stage
	final := ordered[len(ordered)-1]
	for i, s := range ordered[:len(ordered)-1] {
		err := p.dryRunWaves(ctx, positions, i)
		if err == nil {
			stages = append(stages, Stage{Phase: PhaseWave, Weight: s.Wave, Members: s.Members, Awaited: s.Awaited, AwaitsOldPods: s.AwaitsOldPods})
		} else if len(ordered[i+1].Members) == 0 && !errors.Is(err, errMoved) {
			final = s // it is valid only together with the deletions
		} else {
			return err
		}
	}

	last := Stage{Phase: PhaseApply, Members: final.Members}
	if len(last.Members) > 0 {
		last.Weight = final.Wave
	}
	at := p.ensureApplyStage()
	p.stages = slices.Replace(p.stages, at, at+1, append(stages, last)...)
	return nil
}

// ensureApplyStage returns the index of the stage of PhaseApply.
func (p *planner) ensureApplyStage() int {
	if len(p.stages) == 0 {
		p.stages = []Stage{{Phase: PhaseApply}}
	}
	return slices.IndexFunc(p.stages, func(s Stage) bool { return s.Phase == PhaseApply })
}

// addWidenings puts the widenings that no hook needs before the first commit.
func (p *planner) addWidenings() {
	plan := &Plan{Stages: p.stages}
	first := slices.IndexFunc(p.stages, func(s Stage) bool { return s.Phase == PhaseWave })
	hasCanary := slices.ContainsFunc(p.items, func(it *item) bool { return it.Action == Update && it.declaresCanary() })

	for _, w := range p.order.Widenings {
		isLate := first >= 0 && !slices.Contains(p.stages[first].Members, w.Key)
		isDone := w.IsForHooks && len(plan.ListHooks(PhasePre)) > 0 || plan.isPrepared(w.Key)
		goesWithCommit := w.Bridge == nil && !isLate && !hasCanary && p.backend.servesWritKinds()
		if isDone || goesWithCommit || p.repeatsRevision() {
			continue
		}

		at := first
		if at < 0 {
			at = p.ensureApplyStage()
		}
		p.stages[at].extend(Extension{Key: w.Key, Bridge: w.Bridge, AddsPorts: w.AddsPorts})
	}
}

// checkPolicySelectors refuses to point a policy at other pods while later waves
// have yet to replace those that it selects now.
func (p *planner) checkPolicySelectors(positions map[object.Key]int) error {
	if !slices.ContainsFunc(p.items, func(it *item) bool {
		return positions[it.Key] > 0 && !it.retires && it.LeftBy == "" && it.Action.isWrite() && replacesPods(it.kind)
	}) {
		return nil
	}
	for _, it := range p.items {
		if it.Action == Update && it.changesField(".spec.podSelector") && api.NetworkPolicy.Is(it.doc) && !lower.IsPolicy(it.doc) {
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
func (p *planner) dryRunWaves(ctx context.Context, positions map[object.Key]int, last int) error {
	if !p.backend.isTransactional() {
		return nil
	}
	planned := &Plan{Stages: p.stages}
	err := p.dryRunStage(ctx, slices.DeleteFunc(slices.Clone(p.items), func(it *item) bool {
		return !it.Action.isWrite() || it.Deferred || positions[it.Key] > last && !planned.isPrepared(it.Key)
	}))
	if err == nil || errors.Is(err, errMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{
		Code: "WAVE", Message: fmt.Sprintf("wave %d is not valid without the later waves", p.order.Stages[last].Wave),
		Hint: "move what it refers to into the same or an earlier wave, with " + annotation.Wave,
	})
}

// dryRunStage validates some items together with the ports that the other Services gain first.
func (p *planner) dryRunStage(ctx context.Context, items []*item) error {
	all := indexItems(p.items)
	for _, w := range p.order.Widenings {
		service := all[w.Key]
		if !w.AddsPorts || service.Action != Update || slices.Contains(items, service) {
			continue
		}

		doc, err := Extension{AddsPorts: true}.buildDocument(service.live, service.Object, p.options.Target)
		if err != nil {
			return err
		}
		widened := *service
		widened.Object = doc
		items = append(items, &widened)
	}
	return p.dryRunItems(ctx, items)
}
