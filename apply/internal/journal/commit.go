package journal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/internal/transact"
	"github.com/writ-dev/writ/apply/internal/usage"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// batch is what one transaction does.
type batch struct {
	writes []plan.Write
	// checks are preconditions on objects that are not written.
	checks []plan.Write
	record *plan.Record
	others []plan.Record
}

// commit is one attempt to commit a batch.
type commit struct {
	batch
	*reading
	client  api.Client
	plan    *plan.Plan
	options Options
	// id marks the release as written by this transaction.
	id string
	tx transact.Transaction
	// resent are the ReleaseRevisions of the repetitions after a lost response.
	resent []object.Object
}

// commit commits a batch, and remembers the transaction as the apply's own. current is the release
// that the batch was built from, or nil.
func (j *Journal) commit(ctx context.Context, b batch, current *record.Release) (result *Commit, err error) {
	cm := &commit{batch: b, reading: j.verified, client: j.client, plan: j.plan, options: j.options, id: rand.Text()}
	if cm.reading == nil && current != nil {
		cm.reading = &reading{release: current, cluster: newSnapshot(j.client, j.plan)}
	}
	j.verified = nil
	j.transactions[cm.id] = true

	result, err = cm.run(ctx)
	j.isUncertain = err != nil && !errors.As(err, new(*StaleError))
	if err != nil {
		return nil, err
	}

	j.HasWritten = j.HasWritten || b.record != nil
	for _, o := range result.Objects {
		j.NoteWrite(o)
	}
	return result, nil
}

func (cm *commit) run(ctx context.Context) (result *Commit, err error) {
	for range plan.Attempts {
		if err := cm.prepare(ctx); err != nil {
			return nil, err
		}
		if len(cm.tx.Operations) == 0 {
			return &Commit{Revision: cm.plan.Revision}, nil
		}
		if err := cm.checkLate(ctx); err != nil {
			return nil, err
		}

		var isConflict bool
		if result, isConflict, err = cm.send(ctx); !isConflict {
			return result, err
		}
		cm.reading = nil // the next attempt finds out what has changed
	}
	return nil, cm.tx.Explain(err)
}

// prepare compares the cluster with the preconditions, and builds the operations.
func (cm *commit) prepare(ctx context.Context) (err error) {
	all := slices.Concat(cm.writes, cm.checks)
	if cm.reading, err = check(ctx, cm.client, cm.plan, expectation{writes: all, record: cm.record, others: cm.others}, cm.reading); err != nil {
		return err
	}

	cm.tx = transact.Transaction{}
	for _, w := range cm.writes {
		live := cm.cluster.Recall(w.Key)
		if w.Kind, _, err = cm.cluster.Kinds.Find(ctx, w.Key); err != nil {
			return err
		}
		if w.Object, err = manifest.CopyFields(w.Kind, w.Object, live, w.Ignored); err != nil {
			return err
		}

		if w.Base != nil { // only its status has changed, if anything
			w.Base = new(*w.Base)
			w.Base.ResourceVersion = live.Meta().ResourceVersion
		}
		cm.tx.Add(w, live)
	}

	if err := cm.addRecords(ctx); err != nil {
		return err
	}
	cm.tx.DeleteNamespaceLast(cm.plan.Namespace)
	return nil
}

// addRecords adds the operations on the Release, on those that objects are taken
// over from, and on the ReleaseRevisions.
func (cm *commit) addRecords(ctx context.Context) error {
	if cm.record == nil {
		return nil
	}

	stored, err := cm.tx.AddRecord(cm.record, cm.plan.Target, cm.id, annotateImages(cm.plan))
	if err != nil {
		return err
	}
	for _, other := range cm.others {
		cm.tx.AddHistory(api.ReleaseKind, transact.WriteRecord(&other, other.Object))
	}

	if cm.record.Amends {
		return nil
	}
	return cm.trimHistory(ctx, stored)
}

// trimHistory removes the oldest revisions, and the chunks that neither the
// others nor the new one, which stores stored, refer to.
func (cm *commit) trimHistory(ctx context.Context, stored []byte) error {
	revisions, err := record.ListRevisions(ctx, cm.client, cm.plan.Namespace, cm.plan.Release)
	if err != nil {
		return err
	}
	kept := [][]byte{stored}
	for _, r := range revisions {
		if len(kept) < history.CountKept(cm.options.KeepRevisions) && r.Spec.Revision <= cm.release.Spec.Revision {
			kept = append(kept, r.Spec.Documents)
			continue
		}
		cm.tx.AddHistory(api.RevisionKind, r.PlanDeletion())
	}
	unused, err := record.DeleteUnusedChunks(ctx, cm.client, cm.plan.Namespace, cm.plan.Release, kept)
	cm.tx.AddHistory(api.ConfigMap, unused...)
	return err
}

// annotateImages returns the annotations of a plan's ReleaseRevision.
func annotateImages(p *plan.Plan) map[string]string {
	var refs []string
	for _, image := range p.Images {
		refs = append(refs, image.Ref)
	}
	if len(refs) == 0 || !p.Target.ServesWritKinds() {
		return nil
	}
	return map[string]string{api.AnnotationBuiltImages: strings.Join(refs, " ")}
}

// checkLate finds, right before the transaction, what no precondition can rule out.
func (cm *commit) checkLate(ctx context.Context) error {
	replaced := slices.DeleteFunc(slices.Clone(cm.plan.Objects), func(o plan.ObjectPlan) bool {
		return o.Action != plan.Replace || !slices.ContainsFunc(cm.writes, func(w plan.Write) bool { return w.Key == o.Key })
	})
	if err := usage.CheckStorageUnused(ctx, cm.client, replaced); err != nil {
		return err
	}

	// What was validated offline must stop the commit before its first write. After a write conflict
	// or a lost response, the commit finds the same and reports it.
	if slices.ContainsFunc(cm.writes, func(w plan.Write) bool { return w.IsUnvalidated }) {
		_, err := cm.tx.DryRun(ctx, cm.client, cm.plan.Objects)
		if err != nil && !request.IsWriteConflict(err) && !request.IsUnanswered(err) {
			return cm.tx.Explain(err)
		}
	}
	return checkBystanders(ctx, cm.cluster, cm.plan, cm.tx.Writes)
}

// checkBystanders refuses to delete a Namespace or a CRD with an object that the plan has not seen.
// One that is created between this check and the deletion is lost.
func checkBystanders(ctx context.Context, cluster *state.Snapshot, p *plan.Plan, writes []plan.Write) error {
	var objects []*usage.Object
	for _, w := range writes {
		objects = append(objects, &usage.Object{Key: w.Key, Action: w.Action, Kind: w.Kind, Live: cluster.Recall(w.Key)})
	}
	for _, o := range p.Objects {
		if o.Terminating {
			objects = append(objects, &usage.Object{Key: o.Key, IsTerminating: true})
		}
	}

	bystanders, err := usage.FindBystanders(ctx, cluster, p.Ref, objects)
	if err != nil || len(bystanders) == 0 {
		return err
	}

	stale := &StaleError{}
	for _, k := range slices.SortedFunc(maps.Keys(bystanders), manifest.CompareKeys) {
		stale.Moved = append(stale.Moved, Moved{Key: k, What: "would take " + display.ListSome(bystanders[k]) + " with it, created"})
	}
	return stale
}

// PartialError reports a commit on Kubernetes that has stopped between two objects.
type PartialError struct {
	// Err is the cause.
	Err error
	// Done counts the operations that were applied.
	Done, Operations int
	// Applied and Remaining divide the writes of the commit.
	Applied, Remaining []plan.Write
}

// Error describes the cause.
func (e *PartialError) Error() string { return e.Err.Error() }

func (cm *commit) describePartial(partial *api.PartialError) *PartialError {
	e := &PartialError{Err: cm.tx.Explain(partial.Err), Done: partial.Done, Operations: partial.Operations}
	for _, w := range cm.writes {
		switch {
		case !w.Action.IsWrite():
		case slices.Contains(partial.Applied, w.Key):
			e.Applied = append(e.Applied, w)
		default:
			e.Remaining = append(e.Remaining, w)
		}
	}
	return e
}

// send commits the transaction. On a write conflict it returns the server's error unchanged.
func (cm *commit) send(ctx context.Context) (_ *Commit, isConflict bool, _ error) {
	isAtomic := cm.plan.Target.IsTransactional()
	sending := ctx
	if isAtomic { // only the response tells whether it was committed
		sending = context.WithoutCancel(ctx)
	}
	response, err := cm.client.Transact(sending, api.Transaction{Operations: cm.tx.Operations})

	var result *Commit
	switch partial, isPartial := errors.AsType[*api.PartialError](err); {
	case err == nil:
		result, err = cm.readResponse(response)
	case isAtomic && (request.IsUnanswered(err) || apierrors.IsInternalError(err)):
		result, err = cm.resolveOutcome(ctx, err)
	case isPartial:
		err = cm.describePartial(partial)
	case request.IsWriteConflict(err):
		return nil, true, err
	default:
		err = cm.tx.Explain(err)
	}
	return result, false, err
}

// readResponse returns the result of a committed transaction.
func (cm *commit) readResponse(response *api.TransactionResult) (*Commit, error) {
	if got, want := len(response.Objects), len(cm.tx.Operations); got != want {
		return nil, fmt.Errorf("apply: committed at revision %d, but the server answered %d operations with %d objects", response.Revision, want, got)
	}

	result := &Commit{Revision: response.Revision}
	for i, o := range response.Objects {
		switch w := cm.tx.Writes[i]; {
		case w.Key == api.ReleaseKind.Key(cm.plan.Namespace, cm.plan.Release):
			r, err := api.Decode[api.Release](o)
			if err != nil {
				return nil, err
			}
			result.Release = r.Spec.Revision
		case cm.tx.HasResult(i) && w.Action != plan.Unchanged:
			result.Objects = append(result.Objects, o)
		}
	}
	return result, nil
}
