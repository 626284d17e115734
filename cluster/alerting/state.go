package alerting

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	// Interval is how often the server records samples and evaluates rules.
	Interval = 15 * time.Second
	// MaxScrapeSamples bounds the series of a pod, and MaxQuerySamples what a query holds in memory.
	MaxScrapeSamples, MaxQuerySamples = 5000, 1_000_000
	// maxAlerts bounds the alerts of one rule that is limited to a workload.
	maxAlerts = 100
	// keepResolved is how long a resolved alert stays, so that a new leader can send it.
	keepResolved = 15 * time.Minute
)

// NewEngine returns a PromQL engine.
func NewEngine(timeout time.Duration) *promql.Engine {
	return promql.NewEngine(promql.EngineOpts{
		MaxSamples: MaxQuerySamples, Timeout: timeout, EnableAtModifier: true, EnableNegativeOffset: true, Parser: NewParser(),
		NoStepSubqueryIntervalFn: func(int64) int64 { return Interval.Milliseconds() },
	})
}

// State holds the alerts of one rule, by their labels. The zero State has none.
type State map[string]api.Alert

// Evaluate runs the rule at a time, and returns the state that follows previous.
// After an error, the previous state still holds.
func (r Rule) Evaluate(ctx context.Context, engine *promql.Engine, data storage.Queryable, previous State, now time.Time) (State, error) {
	query, err := engine.NewInstantQuery(ctx, data, nil, r.Expr, now)
	if err != nil {
		return previous, err
	}
	defer query.Close()
	samples, err := query.Exec(ctx).Vector()
	if err != nil {
		return previous, err
	}
	if len(samples) > maxAlerts && r.Labels[LabelWorkload] != "" {
		return previous, fmt.Errorf("the expression has %d series, and the limit is %d; aggregate them", len(samples), maxAlerts)
	}
	var active []api.Alert
	for _, sample := range samples {
		active = append(active, r.NewAlert(sample.Metric.Map(), sample.F))
	}
	return previous.Advance(active, r.For, now)
}

// Advance returns the state in which these alerts hold. They fire after the duration hold.
func (s State) Advance(active []api.Alert, hold time.Duration, now time.Time) (State, error) {
	next := State{}
	for _, a := range active {
		key := labels.FromMap(a.Labels).String()
		if _, ok := next[key]; ok {
			return s, fmt.Errorf("several series have the labels %s", key)
		}
		a.State, a.ActiveAt = api.AlertPending, now
		if before, ok := s[key]; ok && before.State != api.AlertResolved {
			a.State, a.ActiveAt, a.FiredAt = before.State, before.ActiveAt, before.FiredAt
		}
		if a.ActiveAt.After(now) { // the clock was set back
			a.ActiveAt = now
		}
		if a.State == api.AlertPending && now.Sub(a.ActiveAt) >= hold {
			a.State, a.FiredAt = api.AlertFiring, now
		}
		next[key] = a
	}
	for key, a := range s {
		if a.State == api.AlertFiring {
			a.State, a.ResolvedAt = api.AlertResolved, now
		}
		if _, ok := next[key]; !ok && a.State == api.AlertResolved && now.Sub(a.ResolvedAt) < keepResolved {
			next[key] = a
		}
	}
	return next, nil
}

// NewAlert describes one series of the rule's result. It takes over l.
func (r Rule) NewAlert(l map[string]string, value float64) api.Alert {
	summary, _ := expandSummary(r.Summary, l, value) // Validate has parsed it
	delete(l, LabelMetric)
	maps.Copy(l, r.Labels)
	l[LabelAlert] = r.Name
	a := api.Alert{
		Name: r.Name, Namespace: l[LabelNamespace], Severity: l[LabelSeverity], Labels: l,
		Summary: CleanText(summary), Value: strconv.FormatFloat(value, 'g', -1, 64),
	}
	if l[LabelWorkload] != "" {
		a.Workload = l[LabelWorkloadKind] + "/" + l[LabelWorkload]
	}
	return a
}

// CleanText bounds text from an application, and keeps it from driving a terminal.
func CleanText(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, strings.ToValidUTF8(text[:min(len(text), 2*maxSummary)], "\uFFFD"))
}

// List returns the alerts in the order of their labels.
func (s State) List() (alerts []api.Alert) {
	for _, key := range slices.Sorted(maps.Keys(s)) {
		alerts = append(alerts, s[key])
	}
	return alerts
}
