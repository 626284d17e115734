package schedule

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// maxWave leaves numbers for the stages that follow the last declared wave.
const maxWave = math.MaxInt32

// readWaves returns the declared wave of each object, or nil if the documents have only one.
// A generated object is in the first wave, unless package order moves it.
func readWaves(p inputs) (map[object.Key]int, error) {
	waves := map[object.Key]int{}
	first, last := math.MaxInt, math.MinInt
	for _, it := range p.Items {
		if it.Document.IsZero() {
			continue
		}

		n, err := annotation.ParseWave(it.Document)
		if err != nil && p.Rollback == 0 { // earlier versions recorded any value
			return nil, diag.List{{Code: "HOOK", Pos: it.Origin.Field(".metadata.annotations"), Object: it.Key.String(), Message: err.Error()}}
		}
		waves[it.Key] = min(n, maxWave)
		first = min(first, waves[it.Key])
	}

	for _, it := range p.Items {
		if it.LacksKind && waves[it.Key] == first {
			waves[it.Key]++ // whatever registers its kind must run first
		}
	}
	for _, n := range waves {
		last = max(last, n)
	}
	if first > last || first == last && first == 0 {
		return nil, nil
	}

	next := first
	for _, it := range slices.Backward(p.Items) {
		switch {
		case it.Unlisted && it.Key != p.Unlisted: // it precedes the object that it belongs to
			waves[it.Key] = next
		case !p.Written[it.Key]:
			waves[it.Key] = first
		}
		next = waves[it.Key]
	}
	return waves, nil
}

// wavePlanner divides the changes into commits that the server accepts one by one.
type wavePlanner struct {
	inputs
	*layout
}

// placeWaves sets l.commits to the stages of the order. A drift correction has only one.
func placeWaves(ctx context.Context, in inputs, l *layout) error {
	p := &wavePlanner{in, l}
	err := p.addWaves(ctx)

	isDerived := func(s order.Stage) bool { return s.Awaited != nil }
	if errors.As(err, new(diag.List)) && slices.ContainsFunc(l.order.Stages, isDerived) {
		p.warnings.Add("the changes do not wait for each other, because they are valid only together: " + diag.From(err)[0].Message)

		var unordered order.Result
		if unordered, err = computeOrder(ctx, in, l.deletions, true); err == nil {
			l.order.Stages = unordered.Stages
			l.order.Widenings = unordered.Widenings
			l.order.Interruptions = unordered.Interruptions
			err = p.addWaves(ctx)
		}
	}

	p.addWidenings()
	return err
}

func (p *wavePlanner) addWaves(ctx context.Context) error {
	ordered := p.order.Stages
	awaitsKind := slices.ContainsFunc(p.Items, func(it *change.Item) bool { return it.LacksKind })
	if len(ordered) < 2 || p.RepeatsRevision && !awaitsKind {
		return nil
	}

	// An object that no stage lists goes with the last.
	positions := map[object.Key]int{}
	for _, it := range p.Items {
		positions[it.Key] = len(ordered) - 1
	}
	for i, s := range ordered {
		for _, k := range s.Members {
			positions[k] = i
		}
	}

	if err := p.checkPolicySelectors(positions); err != nil {
		if p.Rollback > 0 {
			p.warnings.Add("waves are ignored, because the rollback changes the podSelector of a NetworkPolicy")
			return nil
		}
		return err
	}

	var commits []*batch
	final := ordered[len(ordered)-1]
	for i, s := range ordered[:len(ordered)-1] {
		err := p.dryRunWaves(ctx, positions, i)
		if err == nil {
			commits = append(commits, &batch{Stage: s})
		} else if len(ordered[i+1].Members) == 0 && !errors.Is(err, plan.ErrMoved) {
			final = s // it is valid only together with the deletions
		} else {
			return err
		}
	}

	p.commits = append(commits, &batch{Wave: final.Wave, Members: final.Members})
	return nil
}

// checkPolicySelectors refuses to point a policy at other pods while later waves
// have yet to replace those that it selects now.
func (p *wavePlanner) checkPolicySelectors(positions map[object.Key]int) error {
	if !slices.ContainsFunc(p.Items, func(it *change.Item) bool {
		return positions[it.Key] > 0 && !p.deletions.retiring[it.Key] && it.LeftBy == "" && it.Action.IsWrite() && manifest.ReplacesPods(it.Kind)
	}) {
		return nil
	}
	for _, it := range p.Items {
		if it.Action == plan.Update && it.ChangesField(".spec.podSelector") && api.NetworkPolicy.Is(it.Document) && !lower.IsPolicy(it.Document) {
			return diag.List{{
				Code: "WAVE", Pos: it.Origin.Field(".spec.podSelector"), Object: it.Key.String(), Path: ".spec.podSelector",
				Message: "changing it would leave pods without this policy between waves",
				Hint:    "give the policy a new name, so that the old one stays until the last wave",
			}}
		}
	}
	return nil
}

// dryRunWaves validates the state after a wave on a cluster whose admission compares objects.
func (p *wavePlanner) dryRunWaves(ctx context.Context, positions map[object.Key]int, last int) error {
	if !p.Target.IsTransactional() {
		return nil
	}

	err := p.dryRunStage(ctx, slices.DeleteFunc(slices.Clone(p.Items), func(it *change.Item) bool {
		return !it.Action.IsWrite() || p.deletions.isDeferred(it.Key) || positions[it.Key] > last && !slices.Contains(p.early.Members, it.Key)
	}))
	if err == nil || errors.Is(err, plan.ErrMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{
		Code: "WAVE", Message: fmt.Sprintf("wave %d is not valid without the later waves", p.order.Stages[last].Wave),
		Hint: "move what it refers to into the same or an earlier wave, with " + annotation.Wave,
	})
}

// dryRunStage validates some items together with the ports that the other Services gain first.
func (p *wavePlanner) dryRunStage(ctx context.Context, items []*change.Item) error {
	all := change.IndexItems(p.Items)
	for _, w := range p.order.Widenings {
		service := all[w.Key]
		if !w.AddsPorts || service.Action != plan.Update || slices.Contains(items, service) {
			continue
		}

		doc, err := widening{AddsPorts: true}.buildDocument(service.Live, service.Object, p.Target)
		if err != nil {
			return err
		}
		widened := *service
		widened.Object = doc
		items = append(items, &widened)
	}
	return p.Validate(ctx, items...)
}

// addWidenings puts the widenings that no hook needs before the first commit.
func (p *wavePlanner) addWidenings() {
	first := p.commits[0]
	hasCanary := slices.ContainsFunc(p.Items, func(it *change.Item) bool { return it.Action == plan.Update && it.DeclaresCanary() })

	for _, w := range p.order.Widenings {
		isLate := len(p.commits) > 1 && !slices.Contains(first.Members, w.Key)
		isDone := w.IsForHooks && len(p.Due.Before) > 0 || slices.Contains(p.early.Members, w.Key)
		goesWithCommit := w.Bridge == nil && !isLate && !hasCanary && p.Target.ServesWritKinds()
		if !isDone && !goesWithCommit && !p.RepeatsRevision {
			first.widen(widening{Widening: w})
		}
	}
}

// indexCommits returns the commit of each object that precedes the revision.
func (l *layout) indexCommits() map[object.Key]*batch {
	index := map[object.Key]*batch{}
	for _, b := range append(slices.Clone(l.commits[:len(l.commits)-1]), &l.early) {
		for _, k := range b.Members {
			index[k] = b
		}
	}
	return index
}
