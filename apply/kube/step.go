package kube

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	clientretry "k8s.io/client-go/util/retry"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// step does operation i, and with a deletion the creation that follows it.
func (w *work) step(ctx context.Context, i int) (done int, err error) {
	op := w.ops[i]
	switch op.Action {
	case api.ActionDelete:
		w.results[i] = op.Object
		remove := w.remove
		if w.replaces(i) && api.StatefulSet.Is(op.Object) && op.Propagation != string(metav1.DeletePropagationOrphan) {
			remove = w.removeKeepingClaims
		}
		if err := remove(ctx, op); err != nil || !w.replaces(i) && !w.deletesFirst(i) {
			return steps(err), err
		}
		if err := w.awaitDeletion(ctx, op); err != nil || !w.replaces(i) {
			return 1, err
		}
		w.results[i+1], err = w.create(ctx, w.ops[i+1].Object)
		return 1 + steps(err), err
	case api.ActionCreate:
		w.results[i], err = w.create(ctx, op.Object)
	case api.ActionApply, api.ActionUpdate:
		w.results[i], err = w.update(ctx, op)
	default:
		err = apierrors.NewBadRequest(fmt.Sprintf("unsupported action %q", op.Action))
	}
	return steps(err), err
}

func steps(err error) int {
	if err != nil {
		return 0
	}
	return 1
}

func (w *work) remove(ctx context.Context, op api.Operation) error {
	return retry(ctx, func(ctx context.Context, _ bool) error {
		err := w.cluster.DeleteWith(ctx, op.Object.Key(), client.DeleteOptions{UID: op.UID, Propagation: op.Propagation})
		if absent(err) {
			return nil
		}
		return err
	})
}

// awaitDeletion waits until the name of a deleted object is free.
func (w *work) awaitDeletion(ctx context.Context, op api.Operation) error {
	k := op.Object.Key()
	state := "is being deleted"
	for deadline := time.Now().Add(2 * patience); time.Now().Before(deadline); {
		o, err := w.cluster.Client.Get(ctx, k)
		if err == nil {
			if op.UID != "" && o.Meta().UID != op.UID {
				return buildCreationConflict(o)
			}
			state = converge.DescribeDeletion(o)
		}
		if absent(err) {
			return nil
		}
		if err != nil && !temporary(err) {
			return err
		}
		sleep.For(ctx, 100*time.Millisecond)
	}
	return apierrors.NewTimeoutError(fmt.Sprintf("%s %s", k, state), 0)
}

func (w *work) create(ctx context.Context, o object.Object) (out object.Object, err error) {
	err = w.retryWrite(ctx, o, func(ctx context.Context, again bool) error {
		created := false
		if out, created, err = w.cluster.Apply(ctx, o, client.ApplyOptions{}); err == nil && !created && !again {
			err = buildCreationConflict(o)
		}
		return err
	})
	return out, err
}

func buildCreationConflict(o object.Object) error {
	return apierrors.NewConflict(schema.GroupResource{Group: o.Group(), Resource: o.Kind()}, o.Name(), fmt.Errorf("it was created concurrently"))
}

// update applies a document. It takes fields from other managers only while the
// object is as the plan saw it, apart from its status. After an edit, a conflict
// stops the apply.
func (w *work) update(ctx context.Context, op api.Operation) (out object.Object, err error) {
	op.Force = true
	stale := op.Transfer != nil // then the live object is needed
	err = w.retryWrite(ctx, op.Object, func(ctx context.Context, _ bool) error {
		return clientretry.RetryOnConflict(conflictBackoff, func() error {
			if stale {
				if err := w.refreshOperation(ctx, &op); err != nil {
					return err
				}
			}
			stale = true
			doc, err := setMetadata(op.Object, map[string]string{"uid": op.UID, "resourceVersion": op.ResourceVersion})
			if err == nil {
				out, _, err = w.cluster.Apply(ctx, doc, client.ApplyOptions{Force: op.Force})
			}
			return err
		})
	})
	return out, err
}

var conflictBackoff = wait.Backoff{Steps: 8, Duration: 10 * time.Millisecond, Factor: 1.5, Jitter: 0.5}

// refreshOperation moves op to the live object's version and does its transfer.
func (w *work) refreshOperation(ctx context.Context, op *api.Operation) error {
	live, err := w.cluster.GetLive(ctx, op.Object)
	if err != nil {
		return err
	}
	if live.Meta().ResourceVersion != op.ResourceVersion && (op.Planned.IsZero() || !reflect.DeepEqual(dropStatus(live), dropStatus(op.Planned))) {
		if w.isUnlockedCanaryWrite() {
			return apierrors.NewConflict(schema.GroupResource{Group: live.Group(), Resource: live.Kind()}, live.Name(), fmt.Errorf("it was changed concurrently"))
		}
		op.Force = false
	}
	if op.Transfer != nil {
		patch, err := w.buildTransferPatch(ctx, live, *op)
		if err != nil {
			return err
		}
		if live, err = sendPatch(ctx, w.cluster.Client, op.Object, slices.Insert(patch, 0, patchStep{"test", "/metadata/uid", op.UID}), false); err != nil {
			return err
		}
	}
	op.Planned, op.ResourceVersion, op.Transfer = live, live.Meta().ResourceVersion, nil
	return nil
}

// dropStatus returns an object without the fields that a status update changes.
func dropStatus(o object.Object) map[string]any {
	tree := o.Tree()
	delete(tree, "status")
	unstructured.RemoveNestedField(tree, "metadata", "resourceVersion")
	unstructured.RemoveNestedField(tree, "metadata", "managedFields")
	return tree
}

// retryWrite is retry that also waits out the moment in which the server still
// handles a custom resource by the CRD that this transaction has just changed.
func (w *work) retryWrite(ctx context.Context, o object.Object, write func(ctx context.Context, again bool) error) error {
	_, crdChanged := w.definitions[schema.GroupKind{Group: o.Group(), Kind: o.Kind()}]
	for attempt := 0; ; attempt++ {
		err := retry(ctx, write)
		isRejected := err != nil && !apierrors.IsConflict(err) && !temporary(err)
		if !isRejected || !crdChanged || attempt == 5 {
			return err
		}

		if !sleep.For(ctx, 100*time.Millisecond<<attempt) {
			return err
		}
	}
}

// removeKeepingClaims deletes a StatefulSet that is being replaced. Under the
// retention policy whenDeleted: Delete it owns its claims, so it is deleted
// without its dependents, and then its pods are.
func (w *work) removeKeepingClaims(ctx context.Context, op api.Operation) error {
	live, err := w.cluster.GetLive(ctx, op.Object)
	if err != nil {
		return err
	}
	if policy, _, _ := unstructured.NestedString(live.Tree(), "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted"); policy != "Delete" {
		return w.remove(ctx, op)
	}
	pods, err := w.cluster.List(ctx, api.Pod, api.ListOptions{Namespace: live.Namespace()})
	if err != nil {
		return err
	}
	op.Propagation = string(metav1.DeletePropagationOrphan)
	if err := w.remove(ctx, op); err != nil {
		return err
	}
	if err := w.awaitDeletion(ctx, op); err != nil {
		return err
	}
	for _, pod := range pods.Items {
		if owner := pod.Controller(); owner != nil && owner.UID == op.UID {
			if err := w.remove(ctx, api.Operation{Object: pod, UID: pod.Meta().UID}); err != nil {
				return err
			}
		}
	}
	return nil
}

// setMetadata returns o with the metadata fields whose values are not empty.
func setMetadata(o object.Object, fields map[string]string) (object.Object, error) {
	tree := o.Tree()
	meta, _ := tree["metadata"].(map[string]any)
	for name, v := range fields {
		if v != "" {
			meta[name] = v
		}
	}
	return object.FromTree(tree)
}
