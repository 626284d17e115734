package kube

import (
	"cmp"
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// claim is a release that is being applied. Its record still is that of the
// application before, with an inventory that also has what there will be: so
// whatever happens, everything that was made is known.
type claim struct {
	cluster *Cluster
	// next is the record when all is done, present the one until then.
	next, present *api.Release
	marks         map[string]string
	// written is the ConfigMap of the last write, and version is the one that the next write replaces.
	written object.Object
	version string
	kept    chan struct{}
	stop    context.CancelFunc
}

// claim writes the record of a release that op is about to replace, if it is
// still the one that op was made for and nobody else is at it.
func (c *Cluster) claim(ctx context.Context, op api.Operation, recreations []api.Recreation) (*claim, error) {
	next, err := api.Decode[api.Release](op.Object)
	if err != nil {
		return nil, err
	}
	next = next.DeepCopy()
	h := &claim{cluster: c, next: next, present: &api.Release{ObjectMeta: next.ObjectMeta}, version: op.ResourceVersion}
	if err := h.read(ctx, op.Object.Key()); err != nil {
		return nil, err
	}
	h.extend()
	for _, r := range recreations {
		record.SetRecreation(&h.present.Spec.Journal, r)
	}
	h.present.Spec.RenamedFrom = next.Spec.RenamedFrom
	if next.Spec.PendingHooks == api.PendingRevision { // the step has begun, even if it does not end
		h.present.Spec.PendingHooks = next.Spec.PendingHooks
		h.present.Spec.Installing = next.Spec.Installing
		h.present.Spec.Journal.Step = next.Spec.Journal.Step
		h.present.Spec.Journal.Written = next.Spec.Journal.Written
		h.present.Spec.Journal.Extended = next.Spec.Journal.Extended
		h.present.Spec.Journal.Rollback = next.Spec.Journal.Rollback
		h.present.Spec.Journal.By = next.Spec.Journal.By
		h.present.Spec.Journal.Incomplete = next.Spec.Journal.Incomplete
	}
	for _, result := range next.Spec.Journal.Results {
		if result.Verdict != api.VerdictUnknown || record.FindResult(h.present.Spec.Journal, result.Key, result.Phase) == nil {
			record.SetResult(&h.present.Spec.Journal, result)
		}
	}
	if len(h.present.Spec.Documents) > maxRecord/2 {
		// An unmarked record can be nearly full. Its revision has the documents too.
		h.present.Spec.Documents = nil
	}
	h.marks = map[string]string{markIncomplete: cmp.Or(next.Spec.Digest, next.Spec.PendingHooks), markApplier: next.Spec.AppliedBy}
	return h, h.write(ctx, h.present)
}

// read finds the present record, unless somebody is at it.
func (h *claim) read(ctx context.Context, k object.Key) error {
	kept, err := h.cluster.Client.Get(ctx, configMapOf(k))
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	held, err := api.Decode[corev1.ConfigMap](kept)
	if err != nil {
		return err
	}
	if since, err := time.Parse(time.RFC3339, held.Data[markApplying]); err == nil && time.Since(since) < silence {
		return apierrors.NewBadRequest(fmt.Sprintf("release %s/%s is being applied by %s right now; nothing was applied; if that apply was killed, try again in %s", k.Namespace, k.Name, held.Data[markApplier], silence))
	}
	live, err := h.cluster.record(ctx, kept)
	if err != nil {
		return err
	}
	present, err := api.Decode[api.Release](live)
	if err == nil {
		h.present = present.DeepCopy()
	}
	return err
}

// extend adds to the present inventory what there will be. An object that is
// made anew has no UID in it yet.
func (h *claim) extend() {
	at := map[object.Key]int{}
	for i, item := range h.present.Spec.Inventory {
		at[key(item)] = i
	}
	for _, item := range h.next.Spec.Inventory {
		if i, ok := at[key(item)]; !ok {
			h.present.Spec.Inventory = append(h.present.Spec.Inventory, item)
		} else if item.UID == "" {
			h.present.Spec.Inventory[i].UID = ""
		}
	}
}

func key(i api.InventoryItem) object.Key {
	return object.Key{Group: i.Group, Kind: i.Kind, Namespace: i.Namespace, Name: i.Name}
}

// write keeps a record, as long as it is the one that was written last.
func (h *claim) write(ctx context.Context, r *api.Release) error {
	if h.marks != nil {
		h.marks[markApplying] = time.Now().UTC().Format(time.RFC3339)
	}
	o, err := api.Encode(api.ReleaseKind, r)
	if err != nil {
		return err
	}
	written, err := h.cluster.keep(ctx, o, h.marks, h.version)
	if err == nil {
		h.written, h.version = written, written.Meta().ResourceVersion
	}
	return err
}

// keep creates a record, or replaces the one that has a version.
func (c *Cluster) keep(ctx context.Context, record object.Object, marks map[string]string, version string) (object.Object, error) {
	o, err := configMap(record, marks, version)
	if err != nil {
		return o, err
	}
	if version == "" {
		return c.Create(ctx, o)
	}
	return c.Update(ctx, o)
}

// renew keeps the claim until ctx ends, and ends that when the claim is lost.
func (h *claim) renew(ctx context.Context, lost context.CancelCauseFunc) {
	ctx, h.stop = context.WithCancel(ctx)
	h.kept = make(chan struct{})
	go func() {
		defer close(h.kept)
		for sleep.For(ctx, silence/3) {
			if err := h.write(context.WithoutCancel(ctx), h.present); err != nil && !temporary(err) {
				lost(fmt.Errorf("another apply has taken over the release: %w", err))
				return
			}
		}
	}()
}

func (h *claim) release() {
	h.stop()
	<-h.kept
}

// finish writes the record of what is done, with the UIDs that objects have.
func (h *claim) finish(w *work) (object.Object, error) {
	h.release()
	h.marks = nil
	identify(h.next, w)
	ctx := context.Background() // what is done is to be recorded, whoever interrupts
	err := retry(ctx, func(ctx context.Context, _ bool) error { return h.write(ctx, h.next) })
	if err == nil {
		return decodeRecord(h.written)
	}

	written, readErr := h.cluster.Get(ctx, api.ReleaseKind.Key(h.next.Namespace, h.next.Name))
	if readErr != nil {
		return written, fmt.Errorf("read the release: %w", readErr)
	}
	// An answer may have been lost, and the same written twice.
	if r, decodeErr := api.Decode[api.Release](written); decodeErr != nil || r.Spec.Transaction != h.next.Spec.Transaction || r.Spec.Revision != h.next.Spec.Revision {
		return written, fmt.Errorf("record the release: %w", err)
	}
	return written, nil
}

// leave says that nobody is at the release any more, and what was made so far.
// Where that fails, others find it out by themselves, a little later.
func (h *claim) leave(w *work) {
	h.release()
	identify(h.present, w)
	h.marks = map[string]string{markIncomplete: h.marks[markIncomplete]}
	o, err := api.Encode(api.ReleaseKind, h.present)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience/3)
	defer cancel()
	_, _ = h.cluster.keep(ctx, o, h.marks, h.version)
}

// identify completes an inventory by what was made.
func identify(r *api.Release, w *work) {
	uids := map[object.Key]string{}
	for i, o := range w.results {
		if !o.IsZero() && w.ops[i].Action != api.ActionDelete {
			uids[o.Key()] = o.Meta().UID
		}
	}
	for i := range r.Spec.Inventory {
		if item := &r.Spec.Inventory[i]; item.UID == "" {
			item.UID = uids[key(*item)]
		}
	}
}

// record does operations on the release's history.
func (w *work) record(ctx context.Context, list []int) error {
	for _, i := range list {
		op := w.ops[i]
		w.results[i] = op.Object
		if err := retry(ctx, func(ctx context.Context, _ bool) error { return w.writeRecord(ctx, op) }); err != nil {
			return fmt.Errorf("record %s: %w", op.Object.Key(), err)
		}
	}
	return nil
}

func (w *work) writeRecord(ctx context.Context, op api.Operation) error {
	c, k := w.cluster, op.Object.Key()
	if !record.IsChunk(k) {
		k = configMapOf(k)
	}
	switch {
	case op.Action == api.ActionDelete:
		if err := c.DeleteWith(ctx, k, client.DeleteOptions{UID: op.UID}); !absent(err) {
			return err
		}
		return nil
	case record.IsChunk(k):
		_, _, err := c.Apply(ctx, op.Object, client.ApplyOptions{Force: true})
		return err
	}

	marks := map[string]string{}
	if outcome := op.Object.Meta().Annotations[api.AnnotationOutcome]; outcome != "" {
		marks[markOutcome] = outcome
	}
	_, err := c.keep(ctx, op.Object, marks, op.ResourceVersion)
	if !apierrors.IsAlreadyExists(err) || !api.RevisionKind.Is(op.Object) {
		return err
	}

	// An apply that stopped halfway has left a revision of this number.
	left, err := c.Client.Get(ctx, k)
	if err == nil {
		_, err = c.keep(ctx, op.Object, marks, left.Meta().ResourceVersion)
	}
	return err
}
