package kube

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientretry "k8s.io/client-go/util/retry"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// step does operation i, and with a deletion the creation that follows it.
func (w *work) step(ctx context.Context, i int) (done int, err error) {
	op := w.ops[i]
	switch op.Action {
	case api.ActionDelete:
		w.results[i] = op.Object
		remove := w.remove
		if w.replaces(i) && api.StatefulSet.Is(op.Object) {
			remove = w.removeKeepingClaims
		}
		if err := remove(ctx, op); err != nil || !w.replaces(i) {
			return steps(err), err
		}
		if err := w.gone(ctx, op.Object.Key()); err != nil {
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

// gone waits until an object is.
func (w *work) gone(ctx context.Context, k object.Key) error {
	for deadline := time.Now().Add(2 * patience); time.Now().Before(deadline); {
		_, err := w.cluster.Client.Get(ctx, k)
		if absent(err) {
			return nil
		}
		if err != nil && !temporary(err) {
			return err
		}
		pause(ctx, 100*time.Millisecond)
	}
	return apierrors.NewTimeoutError(fmt.Sprintf("%s is still terminating; a finalizer may be blocking it", k), 0)
}

func (w *work) create(ctx context.Context, o object.Object) (out object.Object, err error) {
	err = w.retryWrite(ctx, o, func(ctx context.Context, again bool) error {
		created := false
		if out, created, err = w.cluster.Apply(ctx, o, client.ApplyOptions{}); err == nil && !created && !again {
			err = apierrors.NewConflict(schema.GroupResource{Group: o.Group(), Resource: o.Kind()}, o.Name(), fmt.Errorf("it was created concurrently"))
		}
		return err
	})
	return out, err
}

// update applies a document. It takes the fields of other managers only from the
// version that the plan saw; from a later one, a conflict stops the apply.
func (w *work) update(ctx context.Context, op api.Operation) (out object.Object, err error) {
	version := op.ResourceVersion
	if op.Transfer != nil {
		if version, err = w.transferFields(ctx, op); err != nil {
			return out, err
		}
	}
	exact, err := setMetadata(op.Object, map[string]string{"uid": op.UID, "resourceVersion": version})
	if err != nil {
		return out, err
	}
	same, err := setMetadata(op.Object, map[string]string{"uid": op.UID})
	if err != nil {
		return out, err
	}
	err = w.retryWrite(ctx, op.Object, func(ctx context.Context, _ bool) error {
		out, _, err = w.cluster.Apply(ctx, exact, client.ApplyOptions{Force: true})
		if apierrors.IsConflict(err) {
			out, _, err = w.cluster.Apply(ctx, same, client.ApplyOptions{})
		}
		return err
	})
	return out, err
}

// transferFields rewrites the live object's managedFields. It returns the
// resourceVersion that the apply may force its fields on.
func (w *work) transferFields(ctx context.Context, op api.Operation) (version string, err error) {
	version = op.ResourceVersion
	err = clientretry.RetryOnConflict(clientretry.DefaultBackoff, func() error {
		live, err := w.cluster.GetLive(ctx, op.Object)
		if err != nil {
			return err
		}
		patch, err := w.buildTransferPatch(ctx, live, op)
		if err != nil {
			return err
		}
		patched, err := sendPatch(ctx, w.cluster.Client, op.Object, slices.Insert(patch, 0, patchStep{"test", "/metadata/uid", op.UID}), false)
		if err == nil && live.Meta().ResourceVersion == version {
			version = patched.Meta().ResourceVersion
		}
		return err
	})
	return version, err
}

// retryWrite is retry that also waits out the moment in which the server still
// handles a custom resource by the CRD that this transaction has just changed.
func (w *work) retryWrite(ctx context.Context, o object.Object, write func(ctx context.Context, again bool) error) error {
	_, crdChanged := w.definitions[schema.GroupKind{Group: o.Group(), Kind: o.Kind()}]
	for attempt := 0; ; attempt++ {
		err := retry(ctx, write)
		if err == nil || !crdChanged || apierrors.IsConflict(err) || temporary(err) || attempt == 5 || !pause(ctx, 100*time.Millisecond<<attempt) {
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
	if err := w.gone(ctx, live.Key()); err != nil {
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
