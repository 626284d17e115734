// Package journal makes every write of an apply to its release. Each commit has a step's writes
// together with what the next plan must know of them: see [api.ReleaseJournal]. A commit is refused
// if its objects are no longer as the plan, or the apply's own last write, has left them.
package journal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Options configure a [Journal].
type Options struct {
	// KeepRevisions is the number of revisions to keep in the history.
	KeepRevisions int
	// Patience is how long to keep trying to learn the outcome of a commit whose response was lost.
	Patience time.Duration
}

// Journal commits the writes of one plan.
type Journal struct {
	// Next is the spec of the plan's record.
	Next api.ReleaseSpec
	// IsAhead says that the cluster has changes which no revision records.
	IsAhead bool

	client  api.Client
	plan    *plan.Plan
	options Options
	// revision is the one that the release must be at.
	revision int64
	// known has the objects whose changes ahead of the revision the plan accounts for.
	known map[object.Key]bool
	// bases has the objects as the apply's own writes have left them.
	bases map[object.Key]*plan.Base
	// ignoresScaling lets the replicas of workloads change without making the plan stale.
	ignoresScaling bool
	// verified is what Verify has read, until the first commit has used it.
	verified *reading
	authorship
}

// reading is the release and its objects at one time.
type reading struct {
	release *record.Release
	cluster *state.Snapshot
}

// Commit describes a committed transaction.
type Commit struct {
	// Revision is the cluster's revision after it.
	Revision uint64
	// Release is the release's revision number, or zero if no record was written.
	Release int64
	// Objects holds the created and changed objects.
	Objects []object.Object
}

// Open returns the Journal of a plan. It sends no request.
func Open(c api.Client, p *plan.Plan, o Options) (*Journal, error) {
	j := &Journal{
		client: c, plan: p, options: o, known: map[object.Key]bool{}, bases: map[object.Key]*plan.Base{}, transactions: map[string]bool{},
	}
	if p.Record == nil {
		return j, nil
	}

	next, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return j, err
	}
	j.Next = next.Spec
	j.uid = p.Record.UID
	j.revision = next.Spec.Revision
	if !p.Record.Amends {
		j.revision--
	}
	return j, nil
}

// Verify returns a [*StaleError] if the release or any of its objects has changed since the plan was
// made. isWriteNext lets the next commit rely on what was read.
func (j *Journal) Verify(ctx context.Context, isWriteNext bool) error {
	r, err := verify(ctx, j.client, j.plan, nil)
	if err != nil {
		return err
	}

	if isWriteNext {
		j.verified = r
	}
	if j.plan.Record == nil {
		return nil
	}

	j.IsAhead = r.release.IsIncomplete()
	j.transactions[r.release.Spec.Transaction] = true
	for _, k := range r.release.Spec.Journal.Written {
		j.known[k] = true
	}
	return nil
}

// Read reads the release. It returns a [*SupersededError] if that no longer belongs to the apply.
func (j *Journal) Read(ctx context.Context) (*record.Release, error) {
	if j.verified != nil {
		return j.verified.release, nil
	}

	current, err := state.ReadRelease(ctx, j.client, j.plan.Ref)
	if err != nil {
		return nil, err
	}
	if err := j.checkSuperseded(&current.Holder); err != nil {
		return nil, err
	}
	return current, nil
}

// NoteWrite keeps one of the apply's own writes from making a later commit stale.
func (j *Journal) NoteWrite(written object.Object) {
	j.bases[written.Key()] = plan.NewBase(written)
	j.verified = nil
}

// IgnoreScaling keeps what autoscalers did during a canary from making the plan stale.
func (j *Journal) IgnoreScaling() { j.ignoresScaling = true }

// PathReplicas is the field that autoscalers write.
const PathReplicas = ".spec.replicas"

// Rebase returns planned writes with the preconditions that follow from the apply's earlier writes.
func (j *Journal) Rebase(planned ...plan.Write) []plan.Write {
	writes := slices.Clone(planned)
	for i, w := range writes {
		if written := j.bases[w.Key]; written != nil && w.Base != nil {
			writes[i].Base = new(*written)
			writes[i].Base.Mask = w.Base.Mask
		}

		isScaled := j.ignoresScaling && w.Key.Group == api.Deployment.Group
		if isScaled && (w.Object.IsZero() || workload.ReadNumber(w.Object, "spec", "replicas", -1) < 0) {
			writes[i].Ignored = append(slices.Clone(w.Ignored), PathReplicas)
		}
	}
	return writes
}

// Amend commits writes and a new spec of the current revision.
func (j *Journal) Amend(ctx context.Context, current *record.Release, spec api.ReleaseSpec, writes []plan.Write) (*Commit, error) {
	if j.plan.Record != nil {
		spec.RenamedFrom = j.Next.RenamedFrom
	}

	rec, err := plan.NewRecord(current, spec)
	if err != nil {
		return nil, err
	}
	if unchanged, err := current.Encode(current.Spec); err != nil || len(writes) == 0 && bytes.Equal(unchanged.JSON(), rec.Object.JSON()) {
		j.verified = nil
		return &Commit{}, err
	}

	result, err := j.commit(ctx, batch{writes: writes, record: rec}, current)
	if err == nil {
		j.IsAhead = spec.PendingHooks == api.PendingRevision
	}
	return result, err
}

// BuildAhead returns the spec with which a step makes writes ahead of their revision.
func (j *Journal) BuildAhead(current *record.Release, step string, writes []plan.Write) api.ReleaseSpec {
	spec := current.CopySpec()
	if len(writes) > 0 || spec.Journal.Step == "" {
		spec.Journal.Step = step
	}
	spec.PendingHooks = api.PendingRevision
	spec.Journal.Rollback = j.plan.Rollback
	spec.Journal.By = j.Next.AppliedBy
	spec.Installing = j.Next.Installing

	written := map[object.Key]bool{}
	for _, w := range writes {
		written[w.Key] = true
		j.known[w.Key] = true
		if !slices.Contains(spec.Journal.Written, w.Key) {
			spec.Journal.Written = append(spec.Journal.Written, w.Key)
		}
		if result := record.FindResult(j.Next.Journal, w.Key, ""); result != nil {
			record.SetResult(&spec.Journal, *result)
		}
		if w.Interim && w.Action == plan.Create { // it is in the inventory and in no revision
			setEntry(&spec, plan.ObjectPlan{Key: w.Key}.BuildInventoryItem())
		}
	}
	spec.Journal.Extended = slices.DeleteFunc(spec.Journal.Extended, func(k object.Key) bool { return written[k] })

	for _, entry := range j.Next.Inventory {
		if written[record.ItemKey(entry)] {
			setEntry(&spec, entry)
		}
	}
	j.recordLeftBehind(&spec, func(set plan.ObjectPlan) bool { return written[api.Deployment.Key(set.Key.Namespace, set.LeftBy)] })
	j.markPruning(&spec)
	return spec
}

// markPruning notes in an inventory which deletions the plan defers, and which bindings it deletes.
// From the bindings, a plan that follows an unfinished apply learns what data the consumers have left.
func (j *Journal) markPruning(spec *api.ReleaseSpec) {
	pruning := slices.Clone(j.plan.FindStep(plan.StepCommit, plan.PhaseApply).Retained)
	for _, o := range j.plan.Objects {
		if o.Action == plan.Delete && custody.DescribeProvider(o.GetBase()) != "" {
			pruning = append(pruning, o.Key)
		}
	}

	for i, entry := range spec.Inventory {
		spec.Inventory[i].Pruning = entry.Pruning || slices.Contains(pruning, record.ItemKey(entry))
	}
}

func setEntry(spec *api.ReleaseSpec, entry api.InventoryItem) {
	spec.Inventory = slices.DeleteFunc(spec.Inventory, func(i api.InventoryItem) bool { return record.ItemKey(i) == record.ItemKey(entry) })
	spec.Inventory = append(spec.Inventory, entry)
}

// recordLeftBehind adds to an inventory the ReplicaSets that are left behind, where
// isDue says so.
func (j *Journal) recordLeftBehind(spec *api.ReleaseSpec, isDue func(set plan.ObjectPlan) bool) {
	for _, o := range j.plan.Objects {
		isListed := func(entry api.InventoryItem) bool { return record.ItemKey(entry) == o.Key }
		if o.LeftBy != "" && o.Action == plan.Delete && isDue(o) && !slices.ContainsFunc(spec.Inventory, isListed) {
			spec.Inventory = append(spec.Inventory, o.BuildInventoryItem())
		}
	}
}

// Edit commits a change of the record alone.
func (j *Journal) Edit(ctx context.Context, change func(*api.ReleaseSpec)) error {
	return RetryStale(func() error {
		current, err := j.Read(ctx)
		if err != nil {
			return err
		}

		spec := current.CopySpec()
		change(&spec)
		_, err = j.Amend(ctx, current, spec, nil)
		return err
	})
}

// RetryStale repeats a read and its write while other writes come between them.
func RetryStale(write func() error) (err error) {
	for range plan.Attempts {
		if err = write(); !errors.As(err, new(*StaleError)) {
			break
		}
	}
	return err
}

// CommitRevision makes the writes of a plan's commit step, with the plan's record. The objects that
// no step writes must still be as the plan has found them.
func (j *Journal) CommitRevision(ctx context.Context, step plan.Step) (*Commit, error) {
	b := batch{writes: j.Rebase(step.Writes...), checks: j.Rebase(j.listUnwritten()...), others: j.plan.Others}

	var current *record.Release
	var err error
	if j.plan.Record != nil {
		if current, err = j.Read(ctx); err != nil {
			return nil, err
		}
		if b.record, err = j.buildRevision(current, step); err != nil {
			return nil, err
		}
	}

	result, err := j.commit(ctx, b, current)
	if err != nil {
		return nil, err
	}
	j.revision = cmp.Or(j.Next.Revision, j.revision)
	j.IsAhead = j.Next.PendingHooks == api.PendingRevision // a repair leaves it so
	return result, nil
}

// listUnwritten returns the preconditions of the objects that stay as they are.
func (j *Journal) listUnwritten() (checks []plan.Write) {
	for _, o := range j.plan.Objects {
		mayBeGone := o.Terminating || o.Action == plan.Unchanged && o.IsExpiring()
		if !o.Action.IsWrite() && o.Object.IsZero() && !mayBeGone {
			checks = append(checks, plan.NewWrite(o))
		}
	}
	return checks
}

// buildRevision returns the plan's record with what the earlier steps have written: the UIDs of
// their objects, and the results of their Jobs. It returns nil if the current record says all that.
func (j *Journal) buildRevision(current *record.Release, step plan.Step) (*plan.Record, error) {
	if i := slices.IndexFunc(current.Spec.Journal.Written, func(k object.Key) bool { return !j.known[k] }); i >= 0 {
		return nil, &StaleError{Moved: []Moved{{Key: current.Spec.Journal.Written[i], What: "was written by another apply"}}}
	}

	pending := map[object.Key]bool{}
	for _, w := range step.Writes {
		pending[w.Key] = w.Action.IsWrite()
	}

	spec := j.Next
	spec.Inventory = slices.Clone(spec.Inventory)
	for i, entry := range spec.Inventory {
		if k := record.ItemKey(entry); entry.UID == "" && !pending[k] {
			spec.Inventory[i].UID = current.UIDs[k]
		}
	}
	for _, entry := range current.Spec.Inventory {
		if slices.Contains(step.Retained, record.ItemKey(entry)) {
			spec.Inventory = append(spec.Inventory, entry)
		}
	}
	j.recordLeftBehind(&spec, func(set plan.ObjectPlan) bool { return slices.Contains(step.Retained, set.Key) })
	j.markPruning(&spec)

	spec.Journal.Results = nil
	for _, result := range j.Next.Journal.Results {
		stored := record.FindResult(current.Spec.Journal, result.Key, result.Phase)
		if stored != nil && stored.Verdict != api.VerdictUnknown && stored.Run == result.Run && !pending[result.Key] {
			result = *stored
		}
		record.SetResult(&spec.Journal, result)
	}
	record.DropPassedJobs(&spec)

	p := j.plan
	onlyPrunes := len(step.Retained) > 0 && len(step.Writes) == 0 && !p.Has(plan.StepHooks) && p.Rename == nil && len(p.DeleteHooks) == 0
	if onlyPrunes && p.Record.Amends && !current.IsIncomplete() && current.Matches(spec, p.Finished) {
		return nil, nil
	}

	rec, err := plan.NewRecord(current, spec)
	if err != nil {
		return nil, err
	}
	rec.Object, err = record.EncodeRelease(p.Record.Object, p.Namespace, p.Release, spec) // with the plan's notes
	return rec, err
}
