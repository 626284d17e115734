package kube

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientretry "k8s.io/client-go/util/retry"

	"github.com/writ-dev/writ/apply/internal/holding"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// dryRun asks the server what would become of every object. The server sees each
// request alone, so what depends on an earlier operation is tried in another
// form. The error names every rejected operation.
func (w *work) dryRun(ctx context.Context) (*api.TransactionResult, error) {
	errs, warnings := make([]error, len(w.ops)), make([][]string, len(w.ops))
	webhookDeadline := time.Now().Add(webhookPatience)
	_ = each(len(w.ops), func(i int) error {
		_ = retry(ctx, func(ctx context.Context, _ bool) error {
			t := &trial{work: w, op: w.ops[i]}
			t.client = w.cluster.CollectWarnings(&t.warnings)
			w.results[i], errs[i] = t.run(ctx)
			warnings[i] = t.warnings

			if isWebhookFailure(errs[i]) && time.Now().After(webhookDeadline) {
				return nil
			}
			return errs[i]
		})
		return nil // all rejections are wanted, not the first
	})
	result := w.result()
	for i, op := range w.ops {
		for _, text := range warnings[i] {
			result.Warnings = append(result.Warnings, op.Object.Key().String()+": "+text)
		}
	}
	result.Warnings = slices.Compact(result.Warnings)
	return result, w.refusal(errs)
}

// trial is the dry run of one operation.
type trial struct {
	work     *work
	op       api.Operation
	client   *client.Client
	warnings []string
}

func (t *trial) run(ctx context.Context) (object.Object, error) {
	w, o, k := t.work, t.op.Object, t.op.Object.Key()
	crd, crdChanges := w.definitions[schema.GroupKind{Group: k.Group, Kind: k.Kind}]
	switch {
	case isRecord(k.Group, k.Kind) || record.IsChunk(k):
		return o, t.tryRecord(ctx)
	case t.op.Action == api.ActionDelete:
		return o, t.tryDeletion(ctx)
	case crdChanges:
		return t.tryWithCRD(ctx, crd)
	}
	return t.tryOnServer(ctx)
}

func (t *trial) tryDeletion(ctx context.Context) error {
	err := t.client.DeleteWith(ctx, t.op.Object.Key(), client.DeleteOptions{UID: t.op.UID, Propagation: t.op.Propagation, DryRun: true})
	if t.isExcused(err) {
		return nil
	}
	return err
}

func (t *trial) tryOnServer(ctx context.Context) (out object.Object, err error) {
	w, o := t.work, t.op.Object
	switch {
	case t.op.Action == api.ActionCreate && (w.deleted[o.Key()] || w.createsNamespace(o.Namespace())):
		out, err = t.tryStandIn(ctx)
	case t.op.Transfer != nil:
		err = clientretry.RetryOnConflict(conflictBackoff, func() (err error) {
			out, err = t.tryTransfer(ctx)
			return err
		})
	default:
		out, _, err = t.client.Apply(ctx, o, client.ApplyOptions{Force: true, DryRun: true})
	}
	if t.isExcused(err) {
		return t.predictResult(ctx)
	}
	if t.op.Action == api.ActionCreate && (apierrors.IsForbidden(err) || apierrors.IsNotFound(err)) && w.needsNewObject(o, err) {
		return t.skipValidation("it refers to an object that this plan creates")
	}
	for i, op := range w.ops {
		if err != nil && w.deletesFirst(i) && !op.Planned.IsZero() && holding.Explains(op.Planned, o.Key(), err.Error()) {
			return t.skipValidation("it collides with " + op.Object.Key().String() + ", which is deleted first")
		}
	}
	return out, err
}

func (t *trial) skipValidation(why string) (object.Object, error) {
	t.warnings = append(t.warnings, "not validated by the server, because "+why)
	return t.op.Object, nil
}

// needsNewObject reports whether err is only about a role, ServiceAccount or
// class that the transaction creates before o.
func (w *work) needsNewObject(o object.Object, err error) bool {
	roles := reference.List(o, reference.Role)
	for k := range w.created {
		switch {
		case k.Namespace != "" && k.Namespace != o.Namespace():
		case apierrors.IsNotFound(err) && len(roles) > 0 && k == roles[0].Target,
			strings.Contains(strings.ToLower(err.Error()), fmt.Sprintf("%s %q not found", strings.ToLower(k.Kind), k.Name)),
			strings.Contains(err.Error(), fmt.Sprintf("no %s with name %s was found", k.Kind, k.Name)):
			return true
		}
	}
	return false
}

// tryStandIn creates a copy of an object whose name is still taken or whose
// namespace does not exist yet, and gives the result the object's identity.
func (t *trial) tryStandIn(ctx context.Context) (object.Object, error) {
	o, replaces := t.op.Object, t.work.deleted[t.op.Object.Key()]
	namespace, alias := o.Namespace(), "writ-dry-run-"+strings.ToLower(rand.Text()[:8])
	if !replaces {
		namespace = metav1.NamespaceDefault
	}
	var out object.Object
	var err error
	for _, name := range []string{o.Name(), alias} {
		if out, err = setMetadata(o, map[string]string{"name": name, "namespace": namespace}); err != nil {
			return o, err
		}
		t.warnings = nil
		if out, err = t.client.Rehearse(ctx, out); !apierrors.IsAlreadyExists(err) {
			break
		}
	}
	switch {
	case !replaces && apierrors.IsForbidden(err):
		return t.skipValidation("its namespace does not exist yet")
	case replaces && err != nil && t.collidesWithPredecessor(ctx, err):
		return t.skipValidation("the object that it replaces still holds its quota or address")
	case err != nil:
		return o, err
	}
	// The server copies a Job's name into its labels.
	if out, err = object.Parse(bytes.ReplaceAll(out.JSON(), []byte(alias), []byte(o.Name()))); err != nil {
		return o, err
	}
	return setMetadata(out, map[string]string{"namespace": o.Namespace()})
}

// collidesWithPredecessor reports whether a creation fails only for what the
// deletion before it frees. Anything else would lose the object.
func (t *trial) collidesWithPredecessor(ctx context.Context, err error) bool {
	live, readErr := t.client.GetLive(ctx, t.op.Object)
	return readErr == nil && holding.Explains(live, live.Key(), err.Error())
}

// tryRecord checks that a part of the release's history can be written.
func (t *trial) tryRecord(ctx context.Context) (err error) {
	o := t.op.Object
	if t.op.Action == api.ActionDelete {
		return nil
	}
	if !record.IsChunk(o.Key()) {
		if o, err = draftConfigMap(o); err != nil {
			return err
		}
	}
	if t.work.createsNamespace(o.Namespace()) {
		return nil
	}
	_, _, err = t.client.Apply(ctx, o, client.ApplyOptions{Force: true, DryRun: true})
	return err
}

func (w *work) result() *api.TransactionResult {
	out := &api.TransactionResult{Objects: w.results}
	for _, o := range w.results {
		if !o.IsZero() {
			out.Revision = max(out.Revision, revisionOf(o))
		}
	}
	return out
}
