package alerting

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/writ-dev/writ/cluster/api"
)

// Subject is the workload that an expression is about.
type Subject struct {
	Namespace string
	Workload  api.WorkloadReference
	// Kubernetes selects the series of cAdvisor, the kubelet and kube-state-metrics,
	// which have no workload label, by the names of pods and claims.
	Kubernetes bool
}

// UnavailableError says that Kubernetes has no series for a selector.
type UnavailableError struct{ Selector string }

func (e UnavailableError) Error() string { return e.Selector + " is not available on Kubernetes" }

// Labels returns the labels that identify the subject's series.
func (s Subject) Labels() map[string]string {
	return map[string]string{LabelNamespace: s.Namespace, LabelWorkload: s.Workload.Name, LabelWorkloadKind: s.Workload.Kind}
}

// Scope limits each selector of an expression to the subject's namespace, and to its
// workload unless the selector has a workload label.
func (s Subject) Scope(expr string) (string, error) {
	tree, err := NewParser().ParseExpr(expr)
	if err != nil {
		return "", err
	}
	for _, selector := range listSelectors(tree) {
		added, err := s.listMatchers(selector)
		if err != nil {
			return "", err
		}
		selector.LabelMatchers = append(append(selector.LabelMatchers, newEqual(LabelNamespace, s.Namespace)), added...)
	}
	return tree.String(), nil
}

// listMatchers returns the matchers that select the workload. On Kubernetes it removes
// those that they replace.
func (s Subject) listMatchers(selector *parser.VectorSelector) ([]*labels.Matcher, error) {
	named := findMatcher(selector, LabelWorkload)
	source, isBuiltin := findSource(getMetricName(selector))
	if !s.Kubernetes || !isBuiltin {
		if named != nil {
			return nil, nil
		}
		return []*labels.Matcher{newEqual(LabelWorkload, s.Workload.Name), newEqual(LabelWorkloadKind, s.Workload.Kind)}, nil
	}
	unavailable, w := UnavailableError{selector.String()}, s.Workload
	if named != nil {
		if named.Type != labels.MatchEqual {
			return nil, unavailable
		}
		w = api.WorkloadReference{Name: named.Value}
		selector.LabelMatchers = slices.DeleteFunc(selector.LabelMatchers, func(m *labels.Matcher) bool { return m.Name == LabelWorkload || m.Name == LabelWorkloadKind })
	}
	name := regexp.QuoteMeta(w.Name)
	switch source {
	case fromCgroups: // which also has a series for the whole pod
		return []*labels.Matcher{newRegexp(LabelPod, name+formatPodSuffix(w.Kind)), labels.MustNewMatcher(labels.MatchNotEqual, LabelContainer, "")}, nil
	case fromPod:
		return []*labels.Matcher{newRegexp(LabelPod, name+formatPodSuffix(w.Kind))}, nil
	case fromWorkload:
		return []*labels.Matcher{newEqual(strings.Split(getMetricName(selector), "_")[1], w.Name)}, nil
	case fromClaim:
		if findMatcher(selector, LabelClaim) != nil {
			return nil, nil
		} else if w.Kind == "" || w.Kind == api.StatefulSet.Kind {
			return []*labels.Matcher{newRegexp(LabelClaim, ".+-"+name+"-[0-9]+")}, nil
		}
	}
	return nil, unavailable
}

// formatPodSuffix returns a pattern for what follows a workload's name in those of its pods.
func formatPodSuffix(kind string) string {
	const random = "-[a-z0-9]{5}"
	switch kind {
	case api.Pod.Kind:
		return ""
	case api.StatefulSet.Kind:
		return "-[0-9]+"
	case api.Deployment.Kind, api.CronJob.Kind:
		return "-[a-z0-9]{6,10}" + random
	case "":
		return "(-[0-9]+|(-[a-z0-9]{6,10})?" + random + ")"
	}
	return random
}

// NewParser returns a parser for the PromQL that Writ accepts, which has no experimental features.
func NewParser() parser.Parser { return parser.NewParser(parser.Options{}) }

func validateExpr(expr string) error {
	tree, err := NewParser().ParseExpr(expr)
	if err != nil {
		return err
	}
	if tree.Type() != parser.ValueTypeVector {
		return fmt.Errorf("its result is a %s, but an alert needs an instant vector such as 'errors > 0'", parser.DocumentedType(tree.Type()))
	}
	for _, selector := range listSelectors(tree) {
		if findMatcher(selector, LabelNamespace) != nil {
			return fmt.Errorf("%s selects a namespace; remove that label, since an alert sees only its own", selector)
		}
	}
	return CheckCost(tree, 0, 1)
}

// ListOwnMetrics returns the names of the metrics that an expression reads of its own
// workload. It returns none for an invalid expression.
func ListOwnMetrics(expr string) (names []string) {
	tree, err := NewParser().ParseExpr(expr)
	if err != nil {
		return nil
	}
	for _, selector := range listSelectors(tree) {
		if name := getMetricName(selector); name != "" && findMatcher(selector, LabelWorkload) == nil && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func listSelectors(tree parser.Expr) (selectors []*parser.VectorSelector) {
	parser.Inspect(tree, func(n parser.Node, _ []parser.Node) error {
		if selector, ok := n.(*parser.VectorSelector); ok {
			selectors = append(selectors, selector)
		}
		return nil
	})
	return selectors
}

func findMatcher(selector *parser.VectorSelector, label string) *labels.Matcher {
	if i := slices.IndexFunc(selector.LabelMatchers, func(m *labels.Matcher) bool { return m.Name == label }); i >= 0 {
		return selector.LabelMatchers[i]
	}
	return nil
}

func getMetricName(selector *parser.VectorSelector) string {
	if m := findMatcher(selector, LabelMetric); m != nil && m.Type == labels.MatchEqual {
		return m.Value
	}
	return ""
}

func newEqual(name, value string) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchEqual, name, value)
}

func newRegexp(name, pattern string) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchRegexp, name, pattern)
}
