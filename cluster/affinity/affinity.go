// Package affinity tells whether a node and a pod want each other: by the
// node's labels and taints, and the pod's selector, affinity and tolerations.
// It is pure. Whether there is room is the scheduler's business.
package affinity

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
)

// Refuse returns why node must not be given a pod of spec, such as "tainted
// dedicated=db", or "" when it may.
func Refuse(node *corev1.Node, spec *corev1.PodSpec) string {
	if spec.NodeName != "" && spec.NodeName != node.Name {
		return "not matching the nodeName"
	}
	if node.Spec.Unschedulable && !tolerates(spec, &corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}) {
		return "unschedulable"
	}
	for i := range node.Spec.Taints {
		if t := &node.Spec.Taints[i]; t.Effect != corev1.TaintEffectPreferNoSchedule && !tolerates(spec, t) {
			name := "tainted " + t.Key
			if t.Value != "" {
				name += "=" + t.Value
			}
			return name
		}
	}
	for k, v := range spec.NodeSelector {
		if have, ok := node.Labels[k]; !ok || have != v {
			return "not matching the nodeSelector"
		}
	}
	if spec.Affinity != nil {
		if ok, err := nodeaffinity.NewRequiredNodeAffinity(nil, spec.Affinity).Match(node); err != nil || !ok {
			return "not matching node affinity"
		}
	}
	return ""
}

func tolerates(spec *corev1.PodSpec, t *corev1.Taint) bool {
	_, ok := TolerationLimit(spec, t)
	return ok
}

// Forever is the limit of a toleration without tolerationSeconds.
const Forever = 100 * 365 * 24 * time.Hour

// TolerationLimit returns how long a pod tolerates a taint, by its first
// matching toleration, and whether it has one.
func TolerationLimit(spec *corev1.PodSpec, t *corev1.Taint) (time.Duration, bool) {
	for i := range spec.Tolerations {
		if !spec.Tolerations[i].ToleratesTaint(klog.Background(), t, false) {
			continue
		}
		if s := spec.Tolerations[i].TolerationSeconds; s != nil && *s < int64(Forever/time.Second) {
			return time.Duration(max(*s, 0)) * time.Second, true
		}
		return Forever, true
	}
	return 0, false
}

// CountAvoidedTaints counts the PreferNoSchedule taints that a pod does not tolerate.
func CountAvoidedTaints(node *corev1.Node, spec *corev1.PodSpec) (count int) {
	for i := range node.Spec.Taints {
		if t := &node.Spec.Taints[i]; t.Effect == corev1.TaintEffectPreferNoSchedule && !tolerates(spec, t) {
			count++
		}
	}
	return count
}

// IsReady reports whether a node's Ready condition is true.
func IsReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// Pin returns spec's affinity with the requirement to run on the node named,
// whatever else it requires.
func Pin(a *corev1.Affinity, node string) *corev1.Affinity {
	if a = a.DeepCopy(); a == nil {
		a = &corev1.Affinity{}
	}
	if a.NodeAffinity == nil {
		a.NodeAffinity = &corev1.NodeAffinity{}
	}
	r := a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if r == nil || len(r.NodeSelectorTerms) == 0 {
		r = &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{}}}
	}
	for i := range r.NodeSelectorTerms {
		r.NodeSelectorTerms[i].MatchFields = []corev1.NodeSelectorRequirement{{Key: byName, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}}
	}
	a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution = r
	return a
}

const byName = "metadata.name"

// Pinned returns the node that a pod runs on, or is pinned to; "" when there is
// none.
func Pinned(spec *corev1.PodSpec) string {
	if spec.NodeName != "" {
		return spec.NodeName
	}
	if a := spec.Affinity; a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		for _, t := range a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			for _, f := range t.MatchFields {
				if f.Key == byName && f.Operator == corev1.NodeSelectorOpIn && len(f.Values) == 1 {
					return f.Values[0]
				}
			}
		}
	}
	return ""
}
