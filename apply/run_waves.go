package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Each wave but the last is a commit that adds no revision and marks the release as
// incomplete, like PhasePrepare. The next plan therefore resumes an interrupted apply.

// WaveError reports that an apply stopped before all of its waves were committed.
type WaveError struct {
	// Wave is the number of the wave that is not ready, if Err is a [*WaitError].
	Wave int
	// Applied lists the committed waves, and Remaining the others.
	Applied, Remaining []int
	// Partial reports whether changes were applied that no revision records.
	Partial bool
	// Err is the cause. It wraps [context.DeadlineExceeded] if the wave may still
	// become ready.
	Err error

	deletes bool
	hint    string
}

// Error describes the cause and what was applied.
func (e *WaveError) Error() string { return e.buildDiagnostics().Error() }

// Unwrap returns the error as a [diag.List].
func (e *WaveError) Unwrap() error { return e.buildDiagnostics() }

// Is reports whether Err matches target.
func (e *WaveError) Is(target error) bool { return errors.Is(e.Err, target) }

// Describe lists the waves that were and were not applied.
func (e *WaveError) Describe() string {
	var rest []string
	if len(e.Remaining) > 0 {
		rest = append(rest, formatWaves(e.Remaining))
	}
	if e.deletes {
		rest = append(rest, "the deletions")
	}
	return fmt.Sprintf("applied: %s; not applied: %s", formatWaves(e.Applied), strings.Join(rest, " and "))
}

func formatWaves(waves []int) string {
	var numbers []string
	for _, n := range waves {
		numbers = append(numbers, strconv.Itoa(n))
	}
	switch len(waves) {
	case 0:
		return "no wave"
	case 1:
		return "wave " + numbers[0]
	}
	return "waves " + strings.Join(numbers, ", ")
}

func (e *WaveError) buildDiagnostics() diag.List {
	list := diag.From(e.Err)
	if waiting, ok := errors.AsType[*WaitError](e.Err); ok {
		list = diag.List{waiting.Diagnostic(fmt.Sprintf("wave %d is not ready", e.Wave))}
	} else if errors.Is(e.Err, context.Canceled) {
		list = diag.List{{Code: "INTERRUPTED", Message: "interrupted between waves"}}
	}
	d := diag.Diagnostic{Code: "WAVE", Message: e.Describe(), Hint: e.hint}
	if e.Partial {
		d.Code = "PARTIAL"
	}
	return append(slices.Clone(list), d)
}

// waveState is a Run's progress through the waves.
type waveState struct {
	// waves has, by number, the changes that PhaseWave commits.
	waves map[int][]ObjectPlan
	// canaryObjects are those that PhaseCanary creates.
	canaryObjects []ObjectPlan
	// appliedWaves are in the cluster, and partial is WaveError.Partial.
	appliedWaves []int
	partial      bool
}

// HasWaves reports whether the plan's objects are committed in several waves.
func (p *Plan) HasWaves() bool {
	return slices.ContainsFunc(p.Stages, func(s Stage) bool { return s.Phase == PhaseWave })
}

// indexWaves returns the wave of the objects of PhaseWave.
func (p *Plan) indexWaves() map[object.Key]int {
	waves := map[object.Key]int{}
	for _, s := range p.Stages {
		for _, k := range s.Members {
			if s.Phase == PhaseWave {
				waves[k] = s.Weight
			}
		}
	}
	return waves
}

// runWaves runs each canary, and commits each wave and waits until it is ready, even
// with RunOptions.NoWait.
func (r *Run) runWaves(ctx context.Context) error {
	if !r.Plan.HasWaves() && !r.Plan.HasCanaries() {
		return nil
	}
	r.audience = r.findAudience(ctx, r.Plan)
	for _, s := range r.Plan.Stages {
		if s.Phase == PhaseCanary {
			if err := r.runCanaries(ctx, s); err != nil {
				return err
			}
		}
		if s.Phase != PhaseWave {
			continue
		}
		err := r.commitWave(ctx, s.Weight)
		if err == nil {
			r.appliedWaves = append(r.appliedWaves, s.Weight)
			err = r.waitForWave(ctx, s.Weight)
		}
		if err != nil {
			return r.explainWaves(s.Weight, err)
		}
	}
	var err error
	committed := append(slices.Concat(slices.Collect(maps.Values(r.waves))...), r.canaryObjects...)
	if r.rest.Record, err = r.hooks.rebaseRecord(ctx, r.rest.Record, committed); err != nil && r.Plan.HasWaves() {
		return r.explainWaves(0, err)
	}
	return err
}

func (r *Run) commitWave(ctx context.Context, wave int) error {
	current, err := readRevision(ctx, r.client, r.Plan, r.hooks.next.Revision-1)
	if err != nil {
		return err
	}
	if r.partial = current.IsIncomplete(); len(r.waves[wave]) == 0 {
		return nil
	}
	result, err := r.hooks.amendRelease(ctx, current, PhasePre, r.waves[wave])
	if err == nil {
		r.prepared, r.partial = append(r.prepared, result.Objects...), true
	}
	return err
}

func (r *Run) waitForWave(ctx context.Context, wave int) error {
	part, waves := *r.Plan, r.Plan.indexWaves()
	part.Provisioned = nil // a Dependency is ready only if its instance is
	part.Objects = slices.DeleteFunc(slices.Clone(part.Objects), func(o ObjectPlan) bool {
		n, ok := waves[o.Key]
		return !ok || n != wave || targetsService(o)
	})
	return r.awaitGoal(ctx, part.Goal(), r.options.Poll, r.waitFor)
}

// targetsService reports whether o is a Dependency on a Service. Only PhaseWait waits
// for those, because the Service's pods may be in a later wave.
func targetsService(o ObjectPlan) bool {
	doc := o.Object
	if doc.IsZero() && o.Base != nil {
		doc = o.Base.Object
	}
	if doc.IsZero() {
		return false
	}
	d, _ := dependency(doc)
	return d != nil && d.TargetService() != nil
}

// explainWaves adds to an error which waves were applied.
func (r *Run) explainWaves(wave int, err error) error {
	if stale, ok := errors.AsType[*StaleError](err); ok {
		stale.betweenWaves = true
	}
	e := &WaveError{Wave: wave, Applied: r.appliedWaves, Partial: r.partial, Err: err, deletes: r.Plan.Count(Delete) > 0, hint: r.Plan.formatWaveHint(err)}
	for _, s := range r.Plan.Stages {
		if len(s.Members) > 0 && !slices.Contains(r.appliedWaves, s.Weight) {
			e.Remaining = append(e.Remaining, s.Weight)
		}
	}
	return e
}
