package registry

import (
	"reflect"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// orphanRelabelled removes the controller reference of an object whose new
// labels leave its workload's selector. That is part of the same write, so
// a pod loses its workload's identity at once, and a scale-down cannot delete
// it in between.
func (t *tx) orphanRelabelled(tree, was map[string]any) {
	m := metadata(tree)
	if reflect.DeepEqual(m["labels"], metadata(was)["labels"]) {
		return
	}
	o, err := object.FromTree(tree)
	if err != nil {
		return // admission reports the error
	}
	ref := access.FindMaker(o)
	if ref == nil {
		return
	}
	group := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group
	owner, ok := t.get(object.Key{Group: group, Kind: ref.Kind, Namespace: o.Namespace(), Name: ref.Name})
	if !ok || owner.Meta().UID != ref.UID || api.WorkloadSelector(owner) == nil {
		return
	}
	if selector, err := metav1.LabelSelectorAsSelector(api.WorkloadSelector(owner)); err != nil || selector.Matches(labels.Set(o.Meta().Labels)) {
		return
	}
	removeOwnerReference(m, ref.UID)
	// No Job will count the pod now, so none would remove this finalizer.
	removeElements(m, "finalizers", func(f any) bool { return f == batchv1.JobTrackingFinalizer })
}

func removeOwnerReference(meta map[string]any, uid string) {
	removeElements(meta, "ownerReferences", func(r any) bool {
		ref, _ := r.(map[string]any)
		return ref["uid"] == uid
	})
}

// removeElements filters a list field, and removes the field if it ends up empty.
func removeElements(tree map[string]any, field string, remove func(any) bool) {
	list, _ := tree[field].([]any)
	list = slices.DeleteFunc(list, remove)
	if tree[field] = list; len(list) == 0 {
		delete(tree, field)
	}
}
