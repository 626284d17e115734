package order

import (
	"maps"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
)

// Bridge changes a selector so that it matches both the old and the new pods of a workload
// whose pod labels change.
type Bridge struct {
	// Removed are the terms that the new pods do not match.
	Removed map[string]string `json:"removed"`
	// Added are terms that all its pods match, and that keep out the pods of other workloads.
	Added map[string]string `json:"added,omitempty"`
}

// Widen applies the bridge to a selector, if that has all the removed terms.
func (b Bridge) Widen(selector labels.Set) labels.Set {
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

func (b Bridge) widenField(tree map[string]any, path ...string) {
	if selector, found, _ := unstructured.NestedStringMap(tree, path...); found {
		_ = unstructured.SetNestedStringMap(tree, b.Widen(selector), path...) // the path exists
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
