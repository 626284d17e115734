package registry

import (
	"context"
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
	objects, finalizers := map[string]int{}, map[string]int{}
	for _, k := range t.listNamespacedKinds() {
		for o := range t.each(k.Group, k.Kind, ns.Name) {
			objects[k.GVR().GroupResource().String()]++
			for _, f := range o.Meta().Finalizers {
				finalizers[f]++
			}
		}
	}
	s := corev1.NamespaceStatus{Phase: corev1.NamespaceTerminating, Conditions: slices.Clone(ns.Status.Conditions)}
	for _, c := range listDeletionConditions(objects, finalizers) {
		c.LastTransitionTime = metav1.NewTime(t.now)
		i := slices.IndexFunc(s.Conditions, func(was corev1.NamespaceCondition) bool { return was.Type == c.Type })
		if i < 0 {
			s.Conditions = append(s.Conditions, c)
			continue
		}
		if s.Conditions[i].Status == c.Status {
			c.LastTransitionTime = s.Conditions[i].LastTransitionTime
		}
		s.Conditions[i] = c
	}
	return t.stageStatus(o, s)
}

// listDeletionConditions describes the remaining objects, counted by resource and
// by finalizer. The first three conditions are failures that Writ does not have.
func listDeletionConditions(objects, finalizers map[string]int) []corev1.NamespaceCondition {
	cleared := func(kind corev1.NamespaceConditionType, reason string) corev1.NamespaceCondition {
		return corev1.NamespaceCondition{Type: kind, Status: corev1.ConditionFalse, Reason: reason}
	}
	raise := func(c corev1.NamespaceCondition, reason, head, format string, counts map[string]int) corev1.NamespaceCondition {
		var parts []string
		for _, name := range slices.Sorted(maps.Keys(counts)) {
			parts = append(parts, fmt.Sprintf(format, name, counts[name]))
		}
		if len(parts) > 0 {
			c.Status, c.Reason, c.Message = corev1.ConditionTrue, reason, head+strings.Join(parts, ", ")
		}
		return c
	}
	return []corev1.NamespaceCondition{
		cleared(corev1.NamespaceDeletionDiscoveryFailure, "ResourcesDiscovered"),
		cleared(corev1.NamespaceDeletionGVParsingFailure, "ParsedGroupVersions"),
		cleared(corev1.NamespaceDeletionContentFailure, "ContentDeleted"),
		raise(cleared(corev1.NamespaceContentRemaining, "ContentRemoved"),
			"SomeResourcesRemain", "Some resources are remaining: ", "%s has %d resource instances", objects),
		raise(cleared(corev1.NamespaceFinalizersRemaining, "ContentHasNoFinalizers"),
			"SomeFinalizersRemain", "Some content in the namespace has finalizers remaining: ", "%s in %d resource instances", finalizers),
	}
}

func (t *tx) listNamespacedKinds() []api.Kind {
	kinds := slices.Clone(api.Kinds)
	for _, c := range t.customs().Kinds() {
		kinds = append(kinds, c.Kind)
	}
	return slices.DeleteFunc(kinds, func(k api.Kind) bool { return !k.Namespaced })
}

// FinalizeNamespace replaces the spec.finalizers of a namespace with those of o.
func (c *Client) FinalizeNamespace(ctx context.Context, o object.Object, w WriteOptions) (Outcome, error) {
	return c.one(ctx, func(t *tx) (outcome, error) { return t.finalizeNamespace(o, w.validation()) }, w.DryRun)
}

func (t *tx) finalizeNamespace(o object.Object, validation string) (outcome, error) {
	k, live, err := t.existing(o, preconditions{})
	if err != nil {
		return outcome{}, err
	}
	if !api.Namespace.Is(live) {
		return outcome{}, apierrors.NewMethodNotSupported(resourceOf(k), SubFinalize)
	}
	sent, err := t.shape(k, o, validation)
	if err != nil {
		return outcome{}, err
	}
	tree := live.Tree()
	copyField(child(tree, "spec"), child(sent, "spec"), "finalizers")
	next, err := t.admit(k, tree, live)
	if err != nil {
		return outcome{}, err
	}
	if err := t.judge(k, SubFinalize, next, live); err != nil {
		return outcome{}, err
	}
	out := t.settle(k, next)
	if next.Meta().DeletionTimestamp != "" && t.hasContent(next.Name()) {
		t.warnings = append(t.warnings, "the namespace stays until its objects are gone; its status.conditions list them")
	}
	return out, nil
}

func (t *tx) prepareNamespace(tree map[string]any) error {
	spec := child(tree, "spec")
	if finalizers, _ := spec["finalizers"].([]any); !slices.Contains(finalizers, any(namespaceFinalizer)) {
		spec["finalizers"] = append(finalizers, namespaceFinalizer)
	}
	return nil
}

func (t *tx) carryNamespace(tree, was map[string]any) {
	carryAnnotation(api.AnnotationOrigin)(t, tree, was)
	child(metadata(tree), "labels")[corev1.LabelMetadataName] = treeName(was)
	if !t.u.system() {
		copyField(child(tree, "spec"), child(was, "spec"), "finalizers")
	}
}

func (t *tx) isNamespaceInUse(tree map[string]any) bool {
	finalizers, _ := child(tree, "spec")["finalizers"].([]any)
	return len(finalizers) > 0 || t.hasContent(treeName(tree))
}

// hasContent reports whether objects are left in a namespace. They hold it even
// without finalizers: a later namespace of that name would inherit them.
func (t *tx) hasContent(namespace string) bool {
	for _, k := range t.listNamespacedKinds() {
		for range t.each(k.Group, k.Kind, namespace) {
			return true
		}
	}
	return false
}
