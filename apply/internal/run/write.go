package run

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// commitAhead returns the action that commits the writes of a step before their revision.
func (r *session) commitAhead(s plan.Step) once {
	return func(ctx context.Context) error {
		current, err := r.journal.Read(ctx)
		isPreparation := s.Kind == plan.StepWrite && s.Phase == plan.PhasePrepare
		if err != nil || len(s.Writes) == 0 && !isPreparation {
			return err
		}

		addsAccess := s.Kind == plan.StepWiden && s.Writes[0].Action == plan.Create
		name := string(s.Phase)
		if addsAccess {
			name = "keep access"
		} else if s.Kind == plan.StepWrite && s.Wave != nil {
			name = fmt.Sprint("wave ", *s.Wave)
		}

		spec := r.journal.BuildAhead(current, name, s.Writes)
		if len(s.Writes) > 0 && !addsAccess {
			record.ForgetRunningCanary(&spec)
		}
		if isPreparation {
			r.registerHooks(&spec.Journal)
		}
		for _, w := range s.Writes {
			if s.Kind == plan.StepWiden && !addsAccess {
				current.MarkExtended(&spec, w.Key)
			}
		}

		commit, err := r.journal.Amend(ctx, current, spec, r.journal.Rebase(s.Writes...))
		if err == nil && s.Kind == plan.StepWrite {
			r.result.Objects = append(r.result.Objects, commit.Objects...)
		}
		return err
	}
}

// commitRevision returns the action that commits the last writes with the plan's record.
func (r *session) commitRevision(s plan.Step) once {
	return func(ctx context.Context) error {
		if r.isIdle() {
			return nil
		}

		commit, err := r.journal.CommitRevision(ctx, s)
		if err != nil {
			return err
		}
		r.result.IsCommitted = true
		r.result.Revision, r.result.Release = commit.Revision, commit.Release
		r.result.Objects = append(r.result.Objects, commit.Objects...)
		r.audience.revision = commit.Revision

		if err := addWitness(context.WithoutCancel(ctx), r.client, r.plan); err != nil {
			return err
		}
		if err := r.holds.endUnwritten(ctx); err != nil {
			return err
		}
		return r.forgetRenamed(ctx)
	}
}

// addWitness vouches for the documents of a plan on Kubernetes, if a rollback to
// them would need that and the user may. A rollback vouches for nothing.
func addWitness(ctx context.Context, c api.Client, p *plan.Plan) error {
	isForeign := func(k object.Key) bool { return !p.Target.TrustsRecord(k, p.Namespace) }

	if p.Target.ServesWritKinds() || p.Rollback > 0 || p.Record == nil || p.Record.Amends {
		return nil
	}
	docs, err := p.UnpackDocuments()
	if err != nil || !slices.ContainsFunc(docs, func(doc object.Object) bool { return isForeign(doc.Key()) }) {
		return err
	}
	return record.AddWitness(ctx, c, p.Namespace, p.Release, docs)
}

// forgetRenamed deletes the release that the plan has renamed, if it holds nothing more.
func (r *session) forgetRenamed(ctx context.Context) error {
	if r.plan.Rename == nil {
		return nil
	}

	current, err := r.journal.Read(ctx)
	if err != nil {
		return err
	}

	for _, old := range current.Neighbors {
		if !current.IsRenamedFrom(old) || len(old.Spec.Inventory) > 0 {
			continue
		}
		if err := history.Forget(ctx, r.client, r.plan.Namespace, old.Object.Name()); err != nil {
			return fmt.Errorf("delete the record of the renamed release %s: %w; %s", old.Name(), err, r.options.ResumeHint)
		}
	}
	return nil
}
