package registry

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// remains says in the status of a namespace that is going what it waits for, in
// Kubernetes' words.
func (t *tx) remains(o object.Object) error {
	if o.Meta().DeletionTimestamp == "" {
		return nil
	}
	ns, err := api.Decode[corev1.Namespace](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	kinds := slices.Clone(api.Kinds)
	for _, c := range t.customs().Kinds() {
		kinds = append(kinds, c.Kind)
	}
	objects, finalizers := map[string]int{}, map[string]int{}
	for _, k := range kinds {
		if !k.Namespaced {
			continue
		}
		for o := range t.each(k.Group, k.Kind, ns.Name) {
			objects[k.GVR().GroupResource().String()]++
			for _, f := range o.Meta().Finalizers {
				finalizers[f]++
			}
		}
	}
	s := corev1.NamespaceStatus{Phase: corev1.NamespaceTerminating}
	say := func(kind corev1.NamespaceConditionType, reason, head, format string, list map[string]int) {
		if len(list) == 0 {
			return
		}
		c := corev1.NamespaceCondition{Type: kind, Status: corev1.ConditionTrue, Reason: reason, LastTransitionTime: metav1.NewTime(t.now)}
		var parts []string
		for _, name := range slices.Sorted(maps.Keys(list)) {
			parts = append(parts, fmt.Sprintf(format, name, list[name]))
		}
		c.Message = head + strings.Join(parts, ", ")
		for _, was := range ns.Status.Conditions {
			if was.Type == kind {
				c.LastTransitionTime = was.LastTransitionTime
			}
		}
		s.Conditions = append(s.Conditions, c)
	}
	say(corev1.NamespaceContentRemaining, "SomeResourcesRemain", "Some resources are remaining: ", "%s has %d resource instances", objects)
	say(corev1.NamespaceFinalizersRemaining, "SomeFinalizersRemain", "Some content in the namespace has finalizers remaining: ", "%s in %d resource instances", finalizers)
	return t.stageStatus(o, s)
}

func (t *tx) prepareNamespace(tree map[string]any) error {
	child(tree, "spec")["finalizers"] = []any{namespaceFinalizer}
	return nil
}

func (t *tx) carryNamespace(tree, was map[string]any) {
	child(metadata(tree), "labels")[corev1.LabelMetadataName] = treeName(was)
	if !t.u.system() {
		copyField(child(tree, "spec"), child(was, "spec"), "finalizers")
	}
}

func (t *tx) isNamespaceInUse(tree map[string]any) bool {
	finalizers, _ := child(tree, "spec")["finalizers"].([]any)
	return len(finalizers) > 0 || t.inhabited(treeName(tree))
}
