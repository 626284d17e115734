package apply

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// batches divides a plan's objects among the steps that commit them.
type batches struct {
	// early precede the hooks, and canaryObjects a canary.
	early, canaryObjects []ObjectPlan
	waves                map[int][]ObjectPlan
	// rest is what PhaseApply commits.
	rest *Plan
	// missingAccess is what widenAccess creates.
	missingAccess []ObjectPlan
	// narrowings are the final forms of the Services that keep ports until PhasePrune.
	narrowings []ObjectPlan

	appliedWaves []int
	// committed has the objects that are written so far.
	committed []object.Object
	holds     holds
}

// prepare validates the whole plan, divides it, and commits what the pre-apply hooks need.
func (r *Run) prepare(ctx context.Context) error {
	p := r.Plan
	r.batches = batches{rest: p, waves: map[int][]ObjectPlan{}}
	if err := p.validate(ctx, r.client, r.options.CommitOptions); err != nil {
		return err
	}
	if err := r.journal.open(); err != nil {
		return err
	}
	if err := r.validateHooks(); err != nil {
		return err
	}

	r.audience = r.findAudience(ctx, p)
	inheritsHolds := len(p.Stages) > 0 && slices.ContainsFunc(p.Objects, func(o ObjectPlan) bool { return o.readHold() != nil })
	if r.isOneCommit() && !inheritsHolds && len(r.journal.next.Journal.Results) == 0 {
		return nil
	}

	current, err := r.dividePlan(ctx)
	if err != nil {
		return err
	}
	if err := r.widenAccess(ctx); err != nil {
		return err
	}
	if len(r.journal.copies) > 0 {
		if current, err = r.journal.read(ctx); err != nil {
			return err
		}
	}
	if err := r.endInheritedHolds(ctx, current); err != nil || !p.startsAhead() {
		return err
	}

	return r.commitPreparation(ctx, current)
}

// commitPreparation commits what the hooks need. The extensions come first, because a new
// Dependency may name a port that they add.
func (r *Run) commitPreparation(ctx context.Context, current *record.Release) (err error) {
	if first := r.Plan.Stages[0]; len(first.Extended) > 0 {
		if err := r.commitExtensions(ctx, first); err != nil {
			return err
		}
		if current, err = r.journal.read(ctx); err != nil {
			return err
		}
	}

	spec := r.journal.buildAhead(current, string(PhasePrepare), r.early)
	r.registerHooks(&spec.Journal)
	return r.commitAhead(ctx, current, spec, r.early)
}

// isOneCommit reports whether nothing is written before or after the revision.
func (r *Run) isOneCommit() bool {
	p := r.Plan
	if p.startsAhead() || p.HasWaves() || p.HasCanaries() || len(p.StoppedHooks) > 0 {
		return false
	}

	extends := slices.ContainsFunc(p.Stages, func(s Stage) bool { return len(s.Extended) > 0 })
	return !extends && !r.defersDeletions()
}

// dividePlan verifies the whole plan against the cluster, and fills r.batches.
func (r *Run) dividePlan(ctx context.Context) (*record.Release, error) {
	cm, err := prepare(ctx, r.client, r.Plan, r.options.CommitOptions, rand.Text())
	if err != nil {
		return nil, err
	}
	if err := cm.verify(ctx); err != nil {
		return nil, err
	}
	r.journal.begin(cm.release)

	r.rest = new(*r.Plan)
	r.rest.Objects = nil
	r.rest.resumeHint = r.Plan.formatResumeHint()
	r.rest.fromFile = false // it is verified
	defers := r.defersDeletions()
	waves := r.Plan.indexWaves()
	retained := map[object.Key]bool{}

	for _, it := range cm.proof {
		o := it.ObjectPlan
		o.Sealed = false
		wave, isInWave := waves[o.Key]
		if isAwaited := isInWave || !r.options.NoWait && !r.pruneAtOnce; isAwaited {
			if o, err = r.withholdTTL(o); err != nil {
				return nil, err
			}
		}

		// A plan that resumes this one must wait for a finalizer too.
		retained[o.Key] = defers && o.Action == Delete && (o.Deferred || o.Finalizing)
		if defers {
			if o, err = r.widenObject(o, it.live); err != nil {
				return nil, err
			}
		}

		switch {
		case r.Plan.isPrepared(o.Key):
			r.early = append(r.early, o)
		case o.Action == Create && r.Plan.precedesCanary(o.Key):
			r.canaryObjects = append(r.canaryObjects, o)
		case isInWave && o.Action.isWrite() && !o.Deferred:
			r.waves[wave] = append(r.waves[wave], o)
			retained[o.Key] = o.Unbinds
		case retained[o.Key] && o.Deferred:
		case o.Action == Unchanged && o.isExpiring(): // it may be gone by then
		default:
			r.rest.Objects = append(r.rest.Objects, o)
		}
	}

	if r.missingAccess, err = r.listMissingAccess(ctx); err == nil && defers {
		err = retainInInventory(r.rest, cm.release, retained, len(r.missingAccess) > 0)
	}
	return cm.release, err
}

// commitAhead commits objects before the revision that has them.
func (r *Run) commitAhead(ctx context.Context, current *record.Release, spec api.ReleaseSpec, objects []ObjectPlan) error {
	if len(objects) > 0 {
		record.ForgetRunningCanary(&spec)
	}

	result, err := r.journal.amend(ctx, current, spec, objects)
	if err == nil {
		r.committed = append(r.committed, result.Objects...)
	}
	return err
}

// commitBatch commits objects as the step of that name.
func (r *Run) commitBatch(ctx context.Context, name string, objects []ObjectPlan) error {
	current, err := r.journal.read(ctx)
	if err != nil || len(objects) == 0 {
		return err
	}
	return r.commitAhead(ctx, current, r.journal.buildAhead(current, name, objects), objects)
}

func (r *Run) commitWave(s Stage) once {
	return func(ctx context.Context) error {
		if err := r.commitExtensions(ctx, s); err != nil {
			return err
		}
		if err := r.commitBatch(ctx, fmt.Sprint("wave ", s.Weight), r.waves[s.Weight]); err != nil {
			return err
		}

		r.appliedWaves = append(r.appliedWaves, s.Weight)
		return nil
	}
}

func (r *Run) commitRevision(ctx context.Context) error {
	for _, s := range r.Plan.Stages {
		if s.Phase != PhaseApply {
			continue
		}
		if err := r.commitExtensions(ctx, s); err != nil {
			return err
		}
	}
	if r.pruneAtOnce {
		r.deleteCopiesWithRevision()
	}

	result, err := r.journal.commitRevision(ctx, *r.rest)
	if err != nil {
		return err
	}

	result.Objects = append(r.committed, result.Objects...)
	r.Result = result
	r.audience.revision = result.Revision
	if err := addWitness(context.WithoutCancel(ctx), r.client, r.Plan); err != nil {
		return err
	}
	if err := r.endUnwrittenHolds(ctx); err != nil {
		return err
	}
	return r.forgetRenamed(ctx)
}

// listPending returns the objects that PhaseWave and PhaseApply commit.
func (b *batches) listPending() (pending []*ObjectPlan) {
	lists := [][]ObjectPlan{b.rest.Objects}
	for wave, objects := range b.waves {
		if !slices.Contains(b.appliedWaves, wave) {
			lists = append(lists, objects)
		}
	}
	for _, objects := range lists {
		for i := range objects {
			pending = append(pending, &objects[i])
		}
	}
	return pending
}

func (b *batches) findPending(k object.Key) *ObjectPlan {
	for _, o := range b.listPending() {
		if o.Key == k {
			return o
		}
	}
	return nil
}

// rebaseObject keeps the Run's own write from making a later commit stale.
func (b *batches) rebaseObject(written object.Object) {
	if planned := b.findPending(written.Key()); planned != nil {
		planned.Base = newBase(written)
	}
}

func newBase(live object.Object) *Base {
	return &Base{UID: live.Meta().UID, ResourceVersion: live.Meta().ResourceVersion, Object: live}
}
