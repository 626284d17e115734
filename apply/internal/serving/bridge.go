package serving

import (
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Bridge changes a selector so that it matches both the old and the new pods of a workload
// whose pod labels change.
type Bridge struct {
	// Removed are the terms that the new pods do not match.
	Removed map[string]string `json:"removed"`
	// Added are terms that all its pods match, and that keep out those of other workloads.
	Added map[string]string `json:"added,omitempty"`
}

// BuildBridge returns the Bridge for a live Service that must select all of wanted, and none
// of others. It returns nil if there is no such selector.
func BuildBridge(live object.Object, wanted, others []object.Object) *Bridge {
	service := decode[corev1.Service](api.Service, live)
	if service == nil {
		return nil
	}
	isCommon := func(key, value string) bool {
		return !slices.ContainsFunc(wanted, func(w object.Object) bool { return !hasLabel(w, key, value) })
	}

	b := &Bridge{Removed: maps.Clone(service.Spec.Selector), Added: map[string]string{}}
	maps.DeleteFunc(b.Removed, isCommon)
	for _, workload := range wanted {
		if selector := api.WorkloadSelector(workload); selector != nil {
			maps.Copy(b.Added, selector.MatchLabels)
		}
	}
	maps.DeleteFunc(b.Added, func(key, value string) bool { return !isCommon(key, value) })

	selector := b.widen(service.Spec.Selector)
	isSelected := func(workload object.Object) bool {
		template := findTemplate(workload)
		return template != nil && selector.AsSelector().Matches(labels.Set(template.Labels))
	}
	if len(selector) == 0 || slices.ContainsFunc(others, isSelected) {
		return nil
	}
	return b
}

func hasLabel(workload object.Object, key, value string) bool {
	template := findTemplate(workload)
	if template == nil {
		return false
	}
	actual, isSet := template.Labels[key]
	return isSet && actual == value
}

// widen changes only a selector that has all the removed terms.
func (b Bridge) widen(selector labels.Set) labels.Set {
	if !labels.SelectorFromSet(b.Removed).Matches(selector) {
		return selector
	}

	widened := labels.Merge(selector, b.Added)
	maps.DeleteFunc(widened, func(key, _ string) bool { return labels.Set(b.Removed).Has(key) })
	return widened
}

// Apply widens the selector in the document of a Service, or those in that of a NetworkPolicy.
func (b Bridge) Apply(doc map[string]any) {
	b.widenField(doc, "spec", "selector")
	b.widenField(doc, "spec", "podSelector", "matchLabels")

	for _, rule := range listMembers(doc, "spec", "egress") {
		for _, peer := range listMembers(rule, "to") {
			b.widenField(peer, "podSelector", "matchLabels")
		}
	}
}

// Changes reports whether Apply has an effect on an object.
func (b Bridge) Changes(o object.Object) bool {
	doc := o.Tree()
	b.Apply(doc)
	return !reflect.DeepEqual(doc, o.Tree())
}

func (b Bridge) widenField(tree map[string]any, path ...string) {
	if selector, found, _ := unstructured.NestedStringMap(tree, path...); found {
		_ = unstructured.SetNestedStringMap(tree, b.widen(selector), path...) // the path exists
	}
}

// listMembers returns the objects in a list, without copying them.
func listMembers(tree map[string]any, path ...string) (members []map[string]any) {
	field, _, _ := unstructured.NestedFieldNoCopy(tree, path...)
	list, _ := field.([]any)
	for _, element := range list {
		if member, ok := element.(map[string]any); ok {
			members = append(members, member)
		}
	}
	return members
}
