package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// authorizePod rejects the writes of a pod that would give the writer more than
// the right to write pods does. old is zero on create.
func (t *tx) authorizePod(o, old object.Object) error {
	if !t.u.isRestricted() {
		return nil
	}
	pod, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if old.IsZero() {
		// A node may read the Secrets of the pods that are bound to it.
		if pod.Spec.NodeName != "" && strings.HasPrefix(t.u.Name, "system:node:") {
			return apierrors.NewForbidden(resourceOf(api.Pod), o.Name(), errors.New("spec.nodeName: a node cannot bind a pod"))
		}
		return nil
	}
	was, err := api.Decode[corev1.Pod](old)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	isSameImage := func(a, b corev1.Container) bool { return a.Image == b.Image }
	if slices.EqualFunc(pod.Spec.InitContainers, was.Spec.InitContainers, isSameImage) && slices.EqualFunc(pod.Spec.Containers, was.Spec.Containers, isSameImage) {
		return nil
	}
	// The same write may also change the pod's controller.
	if err := t.authorizeImageChange(old); err != nil {
		return err
	}
	return t.authorizeImageChange(o)
}

// authorizeImageChange requires the right to update the workload that a pod acts
// for: the new image runs with that workload's access and bindings.
func (t *tx) authorizeImageChange(pod object.Object) error {
	w, ok := access.WorkloadOf(view{t}, pod)
	if !ok || w.Kind == api.Pod.Kind {
		return nil
	}
	for _, k := range api.Kinds {
		if k.Kind == w.Kind && (t.may("update", k, pod.Namespace(), w.Name) || t.may("patch", k, pod.Namespace(), w.Name)) {
			return nil
		}
	}
	return apierrors.NewForbidden(resourceOf(api.Pod), pod.Name(), fmt.Errorf("user %q cannot update %s %s, and so cannot change an image of its pod", t.u.Name, w.Kind, w.Name))
}
