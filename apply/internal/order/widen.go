package order

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Widening is the part of a Service's change that takes nothing from its callers.
type Widening struct {
	Key object.Key
	// Bridge, if set, makes it select the new pods too.
	Bridge *Bridge
	// AddsPorts gives it its new ports. See [AddPorts].
	AddsPorts bool
	// IsForHooks says that it must precede the hooks.
	IsForHooks bool
}

func (g *graph) collectWidenings() {
	preparesWorkload := slices.ContainsFunc(g.workloads, func(n *node) bool { return n.isPrepared && len(n.running) > 0 })
	for _, s := range g.serviceList {
		if (s.bridge != nil || s.widensPorts && !s.IsReplaced) && !s.isPrepared {
			w := Widening{Key: s.Key, Bridge: s.bridge, AddsPorts: s.widensPorts, IsForHooks: s.isForHooks || preparesWorkload}
			g.result.Widenings = append(g.result.Widenings, w)
		}
	}
}

// widen returns the form that a Service has until its switch. It is nil for a new Service.
func (s *service) widen() *form {
	if s.bridge == nil {
		return s.live
	}

	widened := &form{Service: &corev1.Service{ObjectMeta: s.live.ObjectMeta, Spec: s.live.Spec}, only: s.live.only}
	widened.Spec.Selector = s.bridge.widen(s.live.Spec.Selector)
	return widened
}

// Bridge changes a selector so that it matches both the old and the new pods of a workload
// whose pod labels change.
type Bridge struct {
	// Removed are the terms that the new pods do not match.
	Removed map[string]string `json:"removed"`
	// Added are terms that all its pods match, and that keep out those of other workloads.
	Added map[string]string `json:"added,omitempty"`
}

// buildBridge gives a Service a selector for just the pods that it selects now and their successors.
func (g *graph) buildBridge(s *service, served []*version) {
	wanted := slices.Clone(served)
	for _, workload := range listWorkloads(served) {
		if workload.wantsPods() && (s.isDeleted() || s.final.selects(workload.next)) {
			wanted = append(wanted, workload.next)
		}
	}
	isCommon := func(name, value string) bool {
		return !slices.ContainsFunc(wanted, func(v *version) bool { return !v.labels.Has(name) || v.labels[name] != value })
	}

	s.bridge = &Bridge{Removed: maps.Clone(s.live.Spec.Selector), Added: map[string]string{}}
	maps.DeleteFunc(s.bridge.Removed, isCommon)
	for _, workload := range listWorkloads(wanted) {
		if selector := api.WorkloadSelector(workload.Live); selector != nil {
			maps.Copy(s.bridge.Added, selector.MatchLabels)
		}
	}
	maps.DeleteFunc(s.bridge.Added, func(name, value string) bool { return !isCommon(name, value) })

	isStranger := func(v *version) bool {
		return !slices.Contains(listWorkloads(wanted), v.workload) && !s.live.selects(v) && !s.final.selects(v)
	}
	if widened := s.widen(); len(widened.Spec.Selector) == 0 || s.IsReplaced || slices.ContainsFunc(g.listSelected(widened), isStranger) {
		s.bridge = nil
		g.interruptService(s, ReasonNoOverlap, fmt.Sprintf("it leaves the old pods of %s before the new ones are ready, because no selector matches only those", served[0].workload.Key),
			"give the pods a label that stays")
	}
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
