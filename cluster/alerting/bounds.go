package alerting

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// widenBounds makes le="1" and quantile="1" match each usual spelling of the number.
// Writ and Prometheus 3 record "1.0" if the metric has a type, and Prometheus 2 records
// what the application prints.
func widenBounds(selector *parser.VectorSelector) {
	patternTypes := map[labels.MatchType]labels.MatchType{labels.MatchEqual: labels.MatchRegexp, labels.MatchNotEqual: labels.MatchNotRegexp}

	for i, m := range selector.LabelMatchers {
		patternType, isLiteral := patternTypes[m.Type]
		isBound := m.Name == model.BucketLabel || m.Name == model.QuantileLabel
		if !isLiteral || !isBound {
			continue
		}

		if patterns := listSpellings(m.Value); len(patterns) > 1 {
			selector.LabelMatchers[i] = labels.MustNewMatcher(patternType, m.Name, strings.Join(patterns, "|"))
		}
	}
}

// listSpellings returns a pattern for each way to print a number, or nil for other text.
func listSpellings(text string) (patterns []string) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return nil
	}

	for _, spelling := range []string{text, labels.FormatOpenMetricsFloat(n), strconv.FormatFloat(n, 'f', -1, 64)} {
		patterns = append(patterns, regexp.QuoteMeta(spelling))
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}
