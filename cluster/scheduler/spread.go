package scheduler

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/writ-dev/writ/cluster/affinity"
)

// spread is one topology spread constraint of a pending pod.
type spread struct {
	corev1.TopologySpreadConstraint
	pod      *corev1.Pod
	selector labels.Selector
	eligible map[*corev1.Node]bool
	// placed counts matching pods by topology value, and has an entry for every
	// eligible domain. nominated counts those that may yet arrive.
	placed, nominated map[string]int
}

func newSpread(p *corev1.Pod, c corev1.TopologySpreadConstraint, nodes []*room) *spread {
	s := &spread{
		TopologySpreadConstraint: c, pod: p, selector: addLabelKeys(parseSelector(c.LabelSelector), p, c.MatchLabelKeys, selection.In),
		eligible: map[*corev1.Node]bool{}, placed: map[string]int{}, nominated: map[string]int{},
	}
	required := nodeaffinity.GetRequiredNodeAffinity(p)
	honorAffinity := c.NodeAffinityPolicy == nil || *c.NodeAffinityPolicy == corev1.NodeInclusionPolicyHonor
	honorTaints := c.NodeTaintsPolicy != nil && *c.NodeTaintsPolicy == corev1.NodeInclusionPolicyHonor
	for _, r := range nodes {
		n := r.node
		lacksKey := slices.ContainsFunc(p.Spec.TopologySpreadConstraints, func(other corev1.TopologySpreadConstraint) bool {
			return other.WhenUnsatisfiable == c.WhenUnsatisfiable && !labels.Set(n.Labels).Has(other.TopologyKey)
		})
		if ok, err := required.Match(n); lacksKey || honorAffinity && (err != nil || !ok) {
			continue
		}
		if honorTaints && (!affinity.IsReady(n) || affinity.Refuse(n, &corev1.PodSpec{Tolerations: p.Spec.Tolerations}) != "") {
			continue
		}
		s.eligible[n], s.placed[n.Labels[c.TopologyKey]] = true, 0
	}
	return s
}

// count adds (delta 1) or removes (-1) a pod on a node.
func (s *spread) count(h *holder, n *corev1.Node, delta int) {
	switch {
	case h.leaving || !s.eligible[n] || h.Namespace != s.pod.Namespace || s.selector.Empty() || !s.selector.Matches(labels.Set(h.Labels)):
	case h.nominated:
		s.nominated[n.Labels[s.TopologyKey]] += delta
	default:
		s.placed[n.Labels[s.TopologyKey]] += delta
	}
}

func (s *spread) filter(n *corev1.Node) refusal {
	if s.WhenUnsatisfiable != corev1.DoNotSchedule {
		return ""
	}
	value, ok := n.Labels[s.TopologyKey]
	if !ok {
		return refusal("missing label " + s.TopologyKey + " required by topology spread constraints")
	}
	count := s.placed[value] + s.nominated[value]
	least := count
	for other, placed := range s.placed {
		if other != value {
			least = min(least, placed)
		}
	}
	if s.MinDomains != nil && len(s.placed) < int(*s.MinDomains) {
		least = 0
	}
	if s.selector.Matches(labels.Set(s.pod.Labels)) {
		count++
	}
	if count-least > int(s.MaxSkew) {
		return refusal(fmt.Sprintf("not matching topology spread constraints (maxSkew %d over %s)", s.MaxSkew, s.TopologyKey))
	}
	return ""
}

// penalty ranks nodes for ScheduleAnyway. Those outside every domain come last.
func (s *spread) penalty(n *corev1.Node) int {
	if s.WhenUnsatisfiable != corev1.ScheduleAnyway {
		return 0
	}
	if s.eligible[n] {
		return s.placed[n.Labels[s.TopologyKey]]
	}
	most := 0
	for _, placed := range s.placed {
		most = max(most, placed)
	}
	return most + 1
}
