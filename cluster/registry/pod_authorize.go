package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/rbac"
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
	return t.authorizeCodeChange(api.Pod, o, old, "an image of its pod")
}

// authorizeJob guards a Job that acts for another workload. old is zero on create.
func (t *tx) authorizeJob(o, old object.Object) error {
	named := o.Meta().Annotations[api.AnnotationActsFor]
	if named == "" {
		return t.authorizeTemplate(o, old)
	}

	kind, name, _ := strings.Cut(named, "/")
	isFromBlueprint := t.u.Name == provisioner.Name
	if isFromBlueprint || (t.u.isRestricted() && !t.mayChangeWorkload(o.Namespace(), api.WorkloadReference{Kind: kind, Name: name})) {
		return apierrors.NewForbidden(resourceOf(api.Job), o.Name(), fmt.Errorf("user %q cannot update %s %s, and so cannot run a task with its access", t.u.Name, kind, name))
	}
	return t.authorizeTemplate(o, old)
}

func (t *tx) mayChangeWorkload(namespace string, w api.WorkloadReference) bool {
	kind := findWorkloadKind(access.Workload{Kind: w.Kind})
	return t.may("update", kind, namespace, w.Name) || t.may("patch", kind, namespace, w.Name)
}

// mayExecInWorkload reports whether the user may run commands in a live pod of a workload.
func (t *tx) mayExecInWorkload(namespace string, w api.WorkloadReference) bool {
	user := rbac.User{Name: t.u.Name, Groups: t.u.Groups}
	return slices.ContainsFunc(access.ListPods(t.snap, namespace, w), func(o object.Object) bool {
		pod, err := api.Decode[corev1.Pod](o)
		request := rbac.Request{Verb: "create", Resource: api.Pod.Resource, Subresource: "exec", Namespace: namespace, Name: o.Name()}
		return err == nil && access.Live(pod) && t.r.rolesOf(t.snap).Decide(user, request).Allowed
	})
}

// authorizeTemplate guards the pod template of a ReplicaSet or Job. old is zero on create.
func (t *tx) authorizeTemplate(o, old object.Object) error {
	if !t.u.isRestricted() || old.IsZero() {
		return nil
	}
	k, _ := api.Lookup(o.Group(), o.Kind())
	// A default that is newer than the stored object is no change.
	stored, err := admission.Default(k, old)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	now, _ := api.PodTemplate(o)
	was, _ := api.PodTemplate(stored)
	if equality.Semantic.DeepEqual(now, was) {
		return nil
	}
	return t.authorizeCodeChange(k, o, old, "the pod template of its "+k.Kind)
}

// authorizeCodeChange requires the right to update the workload that an object acts
// for: the new code runs with that workload's access and bindings.
func (t *tx) authorizeCodeChange(k api.Kind, o, old object.Object, what string) error {
	// The same write may also change the object's controller.
	for _, version := range []object.Object{old, o} {
		w, ok := access.WorkloadOf(view{t}, version)
		if !ok || w.Kind == k.Kind {
			continue
		}
		for _, w := range t.listIdentities(o.Namespace(), w) {
			if !t.mayChangeWorkload(o.Namespace(), api.WorkloadReference{Kind: w.Kind, Name: w.Name}) {
				return apierrors.NewForbidden(resourceOf(k), o.Name(), fmt.Errorf("user %q cannot update %s %s, and so cannot change %s", t.u.Name, w.Kind, w.Name, what))
			}
		}
	}
	return nil
}

// listIdentities returns w and, if it is an orphan, the workload that may take it back.
func (t *tx) listIdentities(namespace string, w access.Workload) []access.Workload {
	if o, ok := t.get(findWorkloadKind(w).Key(namespace, w.Name)); ok {
		if kind, name, orphaned := strings.Cut(o.Meta().Annotations[api.AnnotationOrphanedFrom], "/"); orphaned {
			return []access.Workload{w, {Kind: kind, Name: name}}
		}
	}
	return []access.Workload{w}
}

func findWorkloadKind(w access.Workload) api.Kind {
	if i := slices.IndexFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == w.Kind }); i >= 0 {
		return api.Workloads[i]
	}
	return api.Kind{}
}
