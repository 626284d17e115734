package alerting

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ValidateCheck validates the expression of a canary's check.
func ValidateCheck(expr string) error {
	if len(expr) > maxExpr {
		return fmt.Errorf("it has %d bytes, and the limit is %d", len(expr), maxExpr)
	}
	if err := validateExpr(expr); err != nil {
		return errors.New(strings.NewReplacer("an alert", "a check", "errors > 0", "sum(rate(errors[1m]))").Replace(err.Error()))
	}
	selectors := ListSelectors(expr)
	if len(selectors) == 0 {
		return errors.New("it reads no metric")
	}
	for _, s := range selectors {
		if _, named := s.Labels[LabelWorkload]; !named && IsBuiltin(s.Metric) && !slices.Contains(ListLabels(s.Metric), LabelPod) {
			return fmt.Errorf(`%s cannot tell new pods from old ones; add {workload="NAME"} to check them together`, s.Metric)
		}
	}
	return nil
}

// ScopeToPods is Scope for some of the subject's pods. The result is empty while those
// have no samples, even if expr has a fallback such as "or vector(0)".
func (s Subject) ScopeToPods(expr string, pods []string) (string, error) {
	tree, err := NewParser().ParseExpr(expr)
	if err != nil {
		return "", err
	}
	var patterns, own, others []string
	for _, pod := range pods {
		patterns = append(patterns, regexp.QuoteMeta(pod))
	}
	for _, selector := range listSelectors(tree) {
		if findMatcher(selector, LabelWorkload) != nil {
			others = append(others, "count("+selector.String()+")")
			continue
		}
		selector.LabelMatchers = append(selector.LabelMatchers, newRegexp(LabelPod, strings.Join(patterns, "|")))
		own = append(own, "count("+selector.String()+")")
	}
	if len(own) == 0 {
		own = others
	}
	return s.Scope(fmt.Sprintf("(%s) and on () (%s)", tree, strings.Join(own, " or ")))
}
