package registry

import (
	"encoding/json"
	"reflect"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// orphanRelabelledPod removes the controller reference of a pod whose new
// labels leave its controller's selector. That is part of the same write, so
// the pod loses its workload's identity at once, and a scale-down cannot delete
// it in between. Pods are never adopted: labels grant no identity.
func (t *tx) orphanRelabelledPod(tree, was map[string]any) {
	m := metadata(tree)
	if reflect.DeepEqual(m["labels"], metadata(was)["labels"]) {
		return
	}
	pod, err := object.FromTree(tree)
	if err != nil || pod.Controller() == nil {
		return // admission reports the error
	}
	ref := pod.Controller()
	group := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group
	owner, ok := t.get(object.Key{Group: group, Kind: ref.Kind, Namespace: pod.Namespace(), Name: ref.Name})
	if !ok || owner.Meta().UID != ref.UID {
		return
	}
	if selector, err := parseWorkloadSelector(owner); err != nil || selector.Matches(labels.Set(pod.Meta().Labels)) {
		return
	}
	removeOwnerReference(m, ref.UID)
	// No Job will count the pod now, so none would remove this finalizer.
	removeElements(m, "finalizers", func(f any) bool { return f == batchv1.JobTrackingFinalizer })
}

// parseWorkloadSelector returns spec.selector; an absent one matches every pod.
func parseWorkloadSelector(o object.Object) (labels.Selector, error) {
	tree := child(o.Tree(), "spec")["selector"]
	if api.ReplicationController.Is(o) {
		tree = map[string]any{"matchLabels": tree}
	}
	b, err := json.Marshal(tree)
	if err != nil {
		return nil, err
	}
	var selector metav1.LabelSelector
	if err := json.Unmarshal(b, &selector); err != nil {
		return nil, err
	}
	return metav1.LabelSelectorAsSelector(&selector)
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
