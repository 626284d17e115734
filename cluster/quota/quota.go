package quota

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
)

// Take is what an object takes of what a quota limits; nothing when the quota
// is not about it. A zero object takes nothing.
func Take(q *corev1.ResourceQuota, k api.Kind, o object.Object) corev1.ResourceList {
	if o.IsZero() || !inScope(q, k, o) {
		return nil
	}
	out := usage(k, o)
	maps.DeleteFunc(out, func(name corev1.ResourceName, _ resource.Quantity) bool {
		_, limited := q.Spec.Hard[name]
		return !limited
	})
	return out
}

// TakePods is what n equal pods take of a quota.
func TakePods(q *corev1.ResourceQuota, spec *corev1.PodSpec, n int64) corev1.ResourceList {
	o, err := api.Encode(api.Pod, &corev1.Pod{Namespace: q.Namespace, Name: "pod", Spec: *spec})
	if err != nil {
		return nil
	}
	take := Take(q, api.Pod, o)
	for name, one := range take {
		one.Mul(n)
		take[name] = one
	}
	return take
}

// Resources are the resources whose objects a quota counts.
func Resources(q *corev1.ResourceQuota) []schema.GroupResource {
	var out []schema.GroupResource
	for _, name := range slices.Sorted(maps.Keys(q.Spec.Hard)) {
		r := schema.GroupResource{Resource: "pods"}
		base, _, _ := strings.Cut(string(name), ".")
		if rest, ok := strings.CutPrefix(string(name), countPrefix); ok {
			r = schema.ParseGroupResource(rest)
		} else if slices.Contains(counted, base) {
			r.Resource = base
		} else if name == corev1.ResourceRequestsStorage || strings.Contains(string(name), volume.QuotaClassInfix) {
			r.Resource = api.PersistentVolumeClaim.Resource
		}
		if !slices.Contains(out, r) {
			out = append(out, r)
		}
	}
	return out
}

// Unspecified says what a new pod leaves open and must not, since a quota limits
// it: "must specify requests.cpu for: web"; empty when there is nothing.
func Unspecified(q *corev1.ResourceQuota, k api.Kind, o object.Object) string {
	if k.Kind != api.Pod.Kind || k.Group != "" || !inScope(q, k, o) {
		return ""
	}
	p, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return ""
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(q.Spec.Hard)) {
		var who []string
		for _, c := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
			if !specifies(c.Resources, string(name)) {
				who = append(who, c.Name)
			}
		}
		if len(who) > 0 {
			slices.Sort(who)
			lines = append(lines, fmt.Sprintf("%s for: %s", name, strings.Join(who, ",")))
		}
	}
	if len(lines) == 0 {
		return ""
	}
	return "must specify " + strings.Join(lines, "; ")
}

// specifies reports whether a container says how much it takes of a resource.
// Of others than processor and memory it need not.
func specifies(r corev1.ResourceRequirements, name string) bool {
	list := r.Requests
	if rest, ok := strings.CutPrefix(name, limitsPrefix); ok {
		name, list = rest, r.Limits
	}
	name = strings.TrimPrefix(name, requestsPrefix)
	if name != string(corev1.ResourceCPU) && name != string(corev1.ResourceMemory) {
		return true
	}
	_, ok := list[corev1.ResourceName(name)]
	return ok
}

// inScope reports whether all scopes of a quota hold for an object. Scopes are
// about pods; a quota that has any counts nothing else.
func inScope(q *corev1.ResourceQuota, k api.Kind, o object.Object) bool {
	scopes := requirements(q)
	if len(scopes) == 0 {
		return true
	}
	if k.Kind != api.Pod.Kind || k.Group != "" {
		return false
	}
	p, err := api.Decode[corev1.Pod](o)
	return err == nil && !slices.ContainsFunc(scopes, func(r corev1.ScopedResourceSelectorRequirement) bool { return !holds(r, &p.Spec) })
}

func requirements(q *corev1.ResourceQuota) []corev1.ScopedResourceSelectorRequirement {
	var out []corev1.ScopedResourceSelectorRequirement
	for _, s := range q.Spec.Scopes {
		out = append(out, corev1.ScopedResourceSelectorRequirement{ScopeName: s, Operator: corev1.ScopeSelectorOpExists})
	}
	if q.Spec.ScopeSelector != nil {
		out = append(out, q.Spec.ScopeSelector.MatchExpressions...)
	}
	return out
}

func holds(r corev1.ScopedResourceSelectorRequirement, s *corev1.PodSpec) bool {
	switch r.ScopeName {
	case corev1.ResourceQuotaScopeTerminating:
		return s.ActiveDeadlineSeconds != nil
	case corev1.ResourceQuotaScopeNotTerminating:
		return s.ActiveDeadlineSeconds == nil
	case corev1.ResourceQuotaScopeBestEffort:
		return bestEffort(s)
	case corev1.ResourceQuotaScopeNotBestEffort:
		return !bestEffort(s)
	case corev1.ResourceQuotaScopePriorityClass:
		return classHolds(r, s.PriorityClassName)
	}
	return false
}

// bestEffort pods ask for no processor time and no memory.
func bestEffort(s *corev1.PodSpec) bool {
	for _, c := range slices.Concat(s.Containers, s.InitContainers) {
		for _, list := range []corev1.ResourceList{c.Resources.Requests, c.Resources.Limits} {
			if cpu, memory := list[corev1.ResourceCPU], list[corev1.ResourceMemory]; !cpu.IsZero() || !memory.IsZero() {
				return false
			}
		}
	}
	return true
}

func classHolds(r corev1.ScopedResourceSelectorRequirement, class string) bool {
	const key = "class"
	s, err := metav1.LabelSelectorAsSelector(&metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: key, Operator: metav1.LabelSelectorOperator(r.Operator), Values: r.Values}}})
	set := labels.Set{}
	if class != "" {
		set[key] = class
	}
	return err == nil && s.Matches(set)
}
