package apply

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// journal makes every write of a Run to its release. Each write commits a step's objects
// together with what the next plan must know of them: see api.ReleaseJournal. Only
// commitRevision adds a revision.
type journal struct {
	client  api.Client
	plan    *Plan
	options CommitOptions
	// next is the spec of the plan's record.
	next api.ReleaseSpec
	// revision is the one that the release must be at.
	revision int64
	// isAhead says that the cluster has changes which no revision records.
	isAhead bool
	// known has the objects whose changes ahead of the revision the plan accounts for.
	known map[object.Key]bool
	// copies are the deferred deletions of what widenAccess has created.
	copies []ObjectPlan
	authorship
}

func newJournal(c api.Client, p *Plan, o CommitOptions) *journal {
	return &journal{client: c, plan: p, options: o, transactions: map[string]bool{}}
}

// open reads the plan's record, which a plan with stages must have.
func (j *journal) open() error {
	rec := j.plan.Record
	if rec == nil || rec.Object.IsZero() {
		if len(j.plan.Stages) > 0 {
			return rejectPlan("", "", "the plan has hooks but no record")
		}
		return nil
	}

	next, err := api.Decode[api.Release](rec.Object)
	if err != nil {
		return err
	}
	j.next = next.Spec
	j.uid = rec.UID
	j.revision = next.Spec.Revision
	if !rec.Amends {
		j.revision--
	}
	return nil
}

// begin notes the release as it is before the first of several commits.
func (j *journal) begin(current *record.Release) {
	j.isAhead = current.IsIncomplete()
	j.transactions[current.Spec.Transaction] = true
	j.known = map[object.Key]bool{}
	for _, k := range current.Spec.Journal.Written {
		j.known[k] = true
	}
}

// read reads the release. It returns a *SupersededError if that no longer belongs to the Run.
func (j *journal) read(ctx context.Context) (*record.Release, error) {
	current, err := readRelease(ctx, j.client, Options{Release: j.plan.Release, Namespace: j.plan.Namespace, Target: j.plan.Target})
	if err != nil {
		return nil, err
	}
	if err := j.checkSuperseded(&current.Holder); err != nil {
		return nil, err
	}
	return current, nil
}

// amend commits objects and a new spec of the current revision.
func (j *journal) amend(ctx context.Context, current *record.Release, spec api.ReleaseSpec, objects []ObjectPlan) (*Result, error) {
	if j.plan.Record != nil {
		record.CopyIdentity(&spec, j.next)
	}

	rec, err := buildUpdate(current, spec)
	if err != nil {
		return nil, err
	}
	if unchanged, err := current.Encode(current.Spec); err != nil || len(objects) == 0 && bytes.Equal(unchanged.JSON(), rec.Object.JSON()) {
		return &Result{}, err
	}

	p := j.plan
	result, err := j.commit(ctx, &Plan{
		Release: p.Release, Namespace: p.Namespace, Target: p.Target, ServerSideApply: true, Created: p.Created,
		Objects: objects, Record: rec, resumeHint: p.formatResumeHint(),
	})
	if err == nil {
		j.isAhead = spec.PendingHooks == api.PendingRevision
	}
	return result, err
}

// buildAhead returns the spec with which a step commits objects ahead of their revision.
func (j *journal) buildAhead(current *record.Release, step string, objects []ObjectPlan) api.ReleaseSpec {
	spec := current.CopySpec()
	if len(objects) > 0 || spec.Journal.Step == "" {
		spec.Journal.Step = step
	}
	spec.PendingHooks = api.PendingRevision
	spec.Journal.Rollback = j.plan.Rollback
	spec.Journal.By = j.next.AppliedBy
	spec.Installing = j.next.Installing

	written := map[object.Key]bool{}
	for _, o := range objects {
		written[o.Key] = true
		j.known[o.Key] = true
		if !slices.Contains(spec.Journal.Written, o.Key) {
			spec.Journal.Written = append(spec.Journal.Written, o.Key)
		}
		if result := record.FindResult(j.next.Journal, o.Key, ""); result != nil {
			record.SetResult(&spec.Journal, *result)
		}
	}

	spec.Journal.Extended = slices.DeleteFunc(spec.Journal.Extended, func(k object.Key) bool { return written[k] })
	for _, entry := range j.next.Inventory {
		if k := record.ItemKey(entry); written[k] {
			spec.Inventory = slices.DeleteFunc(spec.Inventory, func(i api.InventoryItem) bool { return record.ItemKey(i) == k })
			spec.Inventory = append(spec.Inventory, entry)
		}
	}
	j.plan.recordLeftBehind(&spec, func(set ObjectPlan) bool { return written[api.Deployment.Key(set.Key.Namespace, set.LeftBy)] })
	return spec
}

// edit commits a change of the record alone.
func (j *journal) edit(ctx context.Context, change func(*api.ReleaseSpec)) error {
	return retryStale(func() error {
		current, err := j.read(ctx)
		if err != nil {
			return err
		}

		spec := current.CopySpec()
		change(&spec)
		_, err = j.amend(ctx, current, spec, nil)
		return err
	})
}

// retryStale repeats a read and its write while other writes come between them.
func retryStale(write func() error) (err error) {
	for range attempts {
		if err = write(); !errors.As(err, new(*StaleError)) {
			break
		}
	}
	return err
}

// commitRevision commits the objects that no earlier step has, with the plan's record.
func (j *journal) commitRevision(ctx context.Context, rest Plan) (result *Result, err error) {
	if rest.Record != nil && j.known != nil {
		if rest.Record, err = j.rebase(ctx, &rest); err != nil {
			return nil, err
		}
	}

	if result, err = j.commit(ctx, &rest); err != nil {
		return nil, err
	}
	j.revision = j.next.Revision
	j.isAhead = j.next.PendingHooks == api.PendingRevision // a repair leaves it so
	return result, nil
}

// rebase returns the record of rest with what the earlier steps have written: the UIDs of
// their objects, and the results of their Jobs.
func (j *journal) rebase(ctx context.Context, rest *Plan) (*Record, error) {
	current, err := j.read(ctx)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(current.Spec.Journal.Written, func(k object.Key) bool { return !j.known[k] }); i >= 0 {
		return nil, &StaleError{Moved: []Moved{{Key: current.Spec.Journal.Written[i], What: "was written by another apply"}}}
	}
	planned, err := api.Decode[api.Release](rest.Record.Object)
	if err != nil {
		return nil, err
	}

	pending := map[object.Key]bool{}
	for _, o := range rest.Objects {
		pending[o.Key] = o.Action.isWrite()
	}

	spec := planned.Spec
	spec.Inventory = slices.Clone(spec.Inventory)
	for i, entry := range spec.Inventory {
		if k := record.ItemKey(entry); entry.UID == "" && !pending[k] {
			spec.Inventory[i].UID = current.UIDs[k]
		}
	}

	j.plan.recordLeftBehind(&spec, func(set ObjectPlan) bool { return set.Deferred && !pending[set.Key] })
	for _, o := range j.copies {
		spec.Inventory = append(spec.Inventory, o.buildInventoryItem())
	}

	spec.Journal.Results = nil
	for _, result := range planned.Spec.Journal.Results {
		stored := record.FindResult(current.Spec.Journal, result.Key, result.Phase)
		if stored != nil && stored.Verdict != api.VerdictUnknown && stored.Run == result.Run && !pending[result.Key] {
			result = *stored
		}
		record.SetResult(&spec.Journal, result)
	}
	record.DropPassedJobs(&spec)

	rec, err := buildUpdate(current, spec)
	if err != nil {
		return nil, err
	}
	rec.Object, err = record.EncodeRelease(rest.Record.Object, rest.Namespace, rest.Release, spec) // with the plan's notes
	return rec, err
}
