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
// workload unless the selector has a workload label. Bounds of buckets match by value.
func (s Subject) Scope(expr string) (string, error) {
	tree, err := NewParser().ParseExpr(expr)
	if err != nil {
		return "", err
	}
	if s.Kubernetes {
		if join := findWorkloadJoin(tree); join != nil {
			return "", UnavailableError{"matching by workload in " + join.String()}
		}
	}
	for _, selector := range listSelectors(tree) {
		widenBounds(selector)
		added, err := s.listMatchers(selector)
		if err != nil {
			return "", err
		}
		selector.LabelMatchers = append(append(selector.LabelMatchers, newEqual(LabelNamespace, s.Namespace)), added...)
	}
	return tree.String(), nil
}

// findWorkloadJoin returns an operation that matches the platform's series with an
// application's on a label that only the latter have on Kubernetes.
func findWorkloadJoin(tree parser.Expr) (join *parser.BinaryExpr) {
	readsPlatform := func(e parser.Expr) bool {
		return slices.ContainsFunc(listSelectors(e), isPlatformSelector)
	}
	parser.Inspect(tree, func(n parser.Node, _ []parser.Node) error {
		if b, ok := n.(*parser.BinaryExpr); ok && b.VectorMatching != nil && b.VectorMatching.On && readsPlatform(b.LHS) != readsPlatform(b.RHS) &&
			slices.ContainsFunc(b.VectorMatching.MatchingLabels, func(l string) bool { return l == LabelWorkload || l == LabelWorkloadKind }) {
			join = b
		}
		return nil
	})
	return join
}

// listMatchers returns the matchers that select the workload. On Kubernetes it removes
// those that they replace.
func (s Subject) listMatchers(selector *parser.VectorSelector) ([]*labels.Matcher, error) {
	named := findMatcher(selector, LabelWorkload)
	if !s.Kubernetes || !isPlatformSelector(selector) {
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

	metrics := listMetricNames(selector)
	added, ok := listPlatformMatchers(metrics[0], selector, w)
	if !ok {
		return nil, unavailable
	}
	for _, metric := range metrics[1:] {
		others, ok := listPlatformMatchers(metric, selector, w)
		if !ok || fmt.Sprint(others) != fmt.Sprint(added) {
			return nil, unavailable
		}
	}
	return added, nil
}

func isPlatformSelector(selector *parser.VectorSelector) bool {
	return slices.ContainsFunc(listMetricNames(selector), IsOfPlatform)
}

// listMetricNames returns the names that a selector accepts, or else how they all begin.
func listMetricNames(selector *parser.VectorSelector) []string {
	m := findMatcher(selector, LabelMetric)
	if m == nil || m.Type != labels.MatchRegexp {
		return []string{getMetricName(selector)}
	}
	if names := m.SetMatches(); len(names) > 0 {
		return names
	}

	pattern, err := regexp.Compile(m.Value)
	if err != nil {
		return nil
	}
	prefix, _ := pattern.LiteralPrefix()
	if !strings.Contains(prefix, "_") {
		return nil
	}
	return []string{prefix}
}

// asksForWholePod reports whether a selector names the series that cAdvisor has for a
// pod's cgroup or sandbox, which have no container name.
func asksForWholePod(selector *parser.VectorSelector) bool {
	return slices.ContainsFunc(selector.LabelMatchers, func(m *labels.Matcher) bool {
		namesEmpty := m.Type == labels.MatchEqual && m.Value == "" || m.Type == labels.MatchRegexp && slices.Contains(strings.Split(m.Value, "|"), "")
		return namesEmpty && (m.Name == LabelContainer || m.Name == "image" || m.Name == "name")
	})
}

// listPlatformMatchers returns the matchers that select a workload's series of one of
// Kubernetes' exporters, or false if no label tells them apart.
func listPlatformMatchers(metric string, selector *parser.VectorSelector, w api.WorkloadReference) ([]*labels.Matcher, bool) {
	isOfCAdvisor := strings.HasPrefix(metric, "container_") && metric != "container_scrape_error"
	// The containers of a pod share its network, so only the sandbox has these series.
	isOfSandbox := strings.HasPrefix(metric, "container_network_")

	switch family := strings.Split(metric+"_", "_")[1]; {
	case isNamedByPod(metric), isOfSandbox, isOfCAdvisor && asksForWholePod(selector):
		return []*labels.Matcher{newRegexp(LabelPod, formatPodPattern(w))}, true
	case isOfCAdvisor: // which also has a series for the whole pod
		return []*labels.Matcher{newRegexp(LabelPod, formatPodPattern(w)), labels.MustNewMatcher(labels.MatchNotEqual, LabelContainer, "")}, true
	case strings.HasPrefix(metric, "kube_job_"):
		suffix := "-[0-9]+"
		if w.Kind == "" || w.Kind == api.CronJob.Kind {
			suffix += "|" + stepSuffix
		}
		return []*labels.Matcher{newRegexp(LabelJobName, regexp.QuoteMeta(w.Name)+"("+suffix+")?")}, true
	case strings.HasPrefix(metric, "kube_") && slices.Contains([]string{"deployment", "statefulset", "daemonset", "cronjob", "horizontalpodautoscaler"}, family):
		return []*labels.Matcher{newEqual(family, w.Name)}, true
	case strings.HasPrefix(metric, "kubelet_volume_stats_"):
		if findMatcher(selector, LabelClaim) != nil {
			return nil, true
		} else if w.Kind == "" || w.Kind == api.StatefulSet.Kind {
			name := regexp.QuoteMeta(w.Name)
			return []*labels.Matcher{newRegexp(LabelClaim, name+"|.+-"+name+"-[0-9]+")}, true
		}
	}
	return nil, false
}

// stepSuffix is the run and the hash in the name of a workflow step's Job.
const stepSuffix = "-[0-9]+-[0-9a-f]{5}"

// formatPodPattern returns a pattern for the names of a workload's pods. Its kind may be unknown.
func formatPodPattern(w api.WorkloadReference) string {
	const (
		// Kubernetes generates suffixes without vowels, and shortens what precedes them.
		character, maxPrefix = "[bcdfghjklmnpqrstvwxz0-9]", 58
		random, hash, index  = "-" + character + "{5}", "-" + character + "{5,10}", "-[0-9]+"
		// A CronJob's Job has a time in minutes, which an index may shorten, or is a step.
		ofCronJob = "(-[0-9]{6,10}|" + stepSuffix + ")(" + index + ")?" + random
	)
	name := regexp.QuoteMeta(w.Name)
	switch {
	case w.Kind == api.Pod.Kind:
		return name
	case w.Kind == api.StatefulSet.Kind:
		return name + index
	case len(w.Name)+len("-0123456789-") > maxPrefix:
		return regexp.QuoteMeta((w.Name + "-")[:min(len(w.Name)+1, maxPrefix)]) + "(" + character + "|-)+"
	case w.Kind == api.CronJob.Kind:
		return name + "(" + hash + random + "|" + ofCronJob + ")"
	case w.Kind == api.Deployment.Kind:
		return name + hash + random
	case w.Kind == api.Job.Kind:
		return name + "(" + index + ")?" + random
	case w.Kind == "":
		return name + "(" + index + "|(" + hash + ")?" + random + "|" + ofCronJob + ")"
	}
	return name + random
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

// Selector is what one selector of an expression asks for.
type Selector struct {
	// Metric is empty if the selector has no fixed name.
	Metric string
	// Labels are those that a series must have, with the value if only one will do.
	Labels map[string]string
}

// ListSelectors returns none for an invalid expression.
func ListSelectors(expr string) (list []Selector) {
	tree, err := NewParser().ParseExpr(expr)
	if err != nil {
		return nil
	}
	for _, selector := range listSelectors(tree) {
		s := Selector{getMetricName(selector), map[string]string{}}
		for _, m := range selector.LabelMatchers {
			if m.Type == labels.MatchEqual && m.Value != "" {
				s.Labels[m.Name] = m.Value
			} else if !m.Matches("") || m.Name == LabelWorkload {
				s.Labels[m.Name] = ""
			}
		}
		delete(s.Labels, LabelMetric)
		list = append(list, s)
	}
	return list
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
