package scheduler

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
)

// term is a parsed pod affinity or anti-affinity term.
type term struct {
	topologyKey string
	selector    labels.Selector
	namespaces  []string
	// weight is negative for a preferred anti-affinity.
	weight int
}

func (t term) matches(p *corev1.Pod) bool {
	return slices.Contains(t.namespaces, p.Namespace) && t.selector.Matches(labels.Set(p.Labels))
}

// podTerms are the terms of one pod.
type podTerms struct{ required, forbidden, preferred []term }

func (t podTerms) isEmpty() bool { return len(t.required)+len(t.forbidden)+len(t.preferred) == 0 }

func (t podTerms) matchesAllRequired(p *corev1.Pod) bool {
	return !slices.ContainsFunc(t.required, func(t term) bool { return !t.matches(p) })
}

func parseTerms(p *corev1.Pod, namespaces []*corev1.Namespace) (terms podTerms) {
	if p.Spec.Affinity == nil {
		return terms
	}
	parse := func(a *corev1.PodAffinity, sign int) (required []term) {
		if a == nil {
			return nil
		}
		for _, t := range a.RequiredDuringSchedulingIgnoredDuringExecution {
			required = append(required, parseTerm(p, t, sign, namespaces))
		}
		for _, t := range a.PreferredDuringSchedulingIgnoredDuringExecution {
			terms.preferred = append(terms.preferred, parseTerm(p, t.PodAffinityTerm, sign*int(t.Weight), namespaces))
		}
		return required
	}
	terms.required = parse(p.Spec.Affinity.PodAffinity, 1)
	terms.forbidden = parse((*corev1.PodAffinity)(p.Spec.Affinity.PodAntiAffinity), -1)
	return terms
}

func parseTerm(p *corev1.Pod, t corev1.PodAffinityTerm, weight int, namespaces []*corev1.Namespace) term {
	selector := addLabelKeys(parseSelector(t.LabelSelector), p, t.MatchLabelKeys, selection.In)
	out := term{t.TopologyKey, addLabelKeys(selector, p, t.MismatchLabelKeys, selection.NotIn), slices.Clone(t.Namespaces), weight}
	if t.NamespaceSelector != nil {
		selector := parseSelector(t.NamespaceSelector)
		for _, n := range namespaces {
			if selector.Matches(labels.Set(n.Labels)) {
				out.namespaces = append(out.namespaces, n.Name)
			}
		}
	} else if len(t.Namespaces) == 0 {
		out.namespaces = []string{p.Namespace}
	}
	return out
}

// parseSelector parses a selector that admission has validated.
func parseSelector(s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

// addLabelKeys narrows s by p's own values of keys. Keys that p lacks are ignored.
func addLabelKeys(s labels.Selector, p *corev1.Pod, keys []string, op selection.Operator) labels.Selector {
	for _, key := range keys {
		value, ok := p.Labels[key]
		if r, err := labels.NewRequirement(key, op, []string{value}); ok && err == nil {
			s = s.Add(*r)
		}
	}
	return s
}

// domain is the set of nodes that have one value of a label.
type domain struct{ key, value string }

// domainCounts holds a number for each domain. It has no zero entries.
type domainCounts map[domain]int

func (c domainCounts) add(n *corev1.Node, key string, delta int) {
	if value, ok := n.Labels[key]; ok {
		d := domain{key, value}
		if c[d] += delta; c[d] == 0 {
			delete(c, d)
		}
	}
}

// sum adds up the numbers of the domains that n is in.
func (c domainCounts) sum(n *corev1.Node) (total int) {
	if len(c) == 0 {
		return 0
	}
	for key, value := range n.Labels {
		total += c[domain{key, value}]
	}
	return total
}

// podAffinity counts the pods that attract or repel a pending pod.
type podAffinity struct {
	pod   *corev1.Pod
	terms podTerms
	// required and forbidden count matches of the pod's own terms; repelling
	// counts the pods whose anti-affinity matches it.
	required, forbidden, repelling, weights domainCounts
}

// count adds (delta 1) or removes (-1) a pod on a node.
func (a *podAffinity) count(h *holder, n *corev1.Node, delta int) {
	addMatches := func(counts domainCounts, terms []term, p *corev1.Pod) {
		for _, t := range terms {
			if t.matches(p) {
				counts.add(n, t.topologyKey, delta*t.weight)
			}
		}
	}
	// A nominated pod may never arrive, so it satisfies no requirement.
	if !h.nominated && a.terms.matchesAllRequired(h.Pod.Pod) {
		addMatches(a.required, a.terms.required, h.Pod.Pod)
	}
	addMatches(a.forbidden, a.terms.forbidden, h.Pod.Pod)
	addMatches(a.repelling, h.terms.forbidden, a.pod)
	addMatches(a.weights, a.terms.preferred, h.Pod.Pod)
	addMatches(a.weights, h.terms.preferred, a.pod)
	addMatches(a.weights, h.terms.required, a.pod)
}

func (a *podAffinity) filter(n *corev1.Node) refusal {
	// The first pod of a group with affinity to itself may start anywhere.
	isFirst := len(a.required) == 0 && a.terms.matchesAllRequired(a.pod)
	for _, t := range a.terms.required {
		value, ok := n.Labels[t.topologyKey]
		if !ok {
			return refusal("missing label " + t.topologyKey + " required by pod affinity")
		}
		if !isFirst && a.required[domain{t.topologyKey, value}] == 0 {
			return refusal("not matching pod affinity (" + t.selector.String() + ")")
		}
	}
	switch {
	case a.forbidden.sum(n) != 0:
		return "not matching pod anti-affinity"
	case a.repelling.sum(n) != 0:
		return "excluded by another pod's anti-affinity"
	}
	return ""
}
