package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Canary is the planned test of one Deployment's new pods in [PhaseCanary].
type Canary struct {
	// Key identifies the Deployment.
	Key object.Key `json:"key"`
	// Pos is the source position of the Deployment.
	Pos diag.Position `json:"pos,omitzero"`
	// Canary holds the configured steps and checks.
	api.Canary
	// Alerts lists the workloads whose alerts the canary watches: the Deployment and
	// its consumers.
	Alerts []object.Key `json:"alerts,omitempty"`
	// Rules lists the declared alerts of those workloads, each of which must be evaluated.
	Rules []CanaryRule `json:"rules,omitempty"`
	// Scraped reports whether the new pods must be scraped.
	Scraped bool `json:"scraped,omitempty"`
	// MetricsDeferred reports whether the way in which the new pods are to be scraped is
	// applied only after the canary.
	MetricsDeferred bool `json:"metricsDeferred,omitempty"`
	// Prometheus is the Service or URL to query for metrics on Kubernetes.
	Prometheus string `json:"prometheus,omitempty"`
	// PrometheusAccess names the Secret and the tenant for those queries.
	PrometheusAccess api.PrometheusAccess `json:"prometheusAccess,omitzero"`
}

// CanaryRule is a declared alert of a workload that a canary watches.
type CanaryRule = canary.Rule

// HasCanaries reports whether the plan tests new pods before it replaces old ones.
func (p *Plan) HasCanaries() bool {
	return slices.ContainsFunc(p.Stages, func(s Stage) bool { return s.Phase == PhaseCanary })
}

// DescribeCanary returns the step and state of a live Deployment's canary, or "" if it has none.
func DescribeCanary(live object.Object) string {
	if s := canary.ReadState(live); s != nil {
		return alerting.CleanText(s.Message)
	}
	return ""
}

// IsCanaryAbandoned reports whether a live Deployment has a canary that no apply is
// evaluating at now: its heartbeat has stopped, or it has none and its step is overdue.
func IsCanaryAbandoned(live object.Object, now time.Time) bool {
	s := canary.ReadState(live)
	if s == nil {
		return false
	}
	if last, ok := canary.ReadHeartbeat(live); ok {
		return now.Sub(last) > canary.MaxSilence
	}
	return now.Sub(s.Due) > maxAbsence
}

// InspectCanary combines [DescribeCanary] and [IsCanaryAbandoned], for the health checks.
func InspectCanary(live object.Object, now time.Time) (description string, isAbandoned bool) {
	return DescribeCanary(live), IsCanaryAbandoned(live, now)
}

// ListCanaryPods returns the new pods of a Deployment's canary. They still exist while
// [RunOptions.Progress] reports its failure.
func ListCanaryPods(ctx context.Context, c api.Client, deployment object.Key) ([]*corev1.Pod, error) {
	live, err := c.Get(ctx, deployment)
	if err != nil {
		return nil, err
	}
	return canary.ListPods(ctx, c, live)
}

// Describe returns a one-line summary of the canary's steps and of the checks that run
// on target.
func (c Canary) Describe(target Target) string {
	checks := []string{"readiness", "restarts", "OOM kills"}
	if target.ServesWritKinds() {
		checks = append(checks, "refused connections")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Checks)) {
		check := c.Checks[name]
		if check.Min != nil {
			name = fmt.Sprintf("%g <= %s", *check.Min, name)
		}
		if check.Max != nil {
			name = fmt.Sprintf("%s <= %g", name, *check.Max)
		}
		checks = append(checks, name)
	}
	var steps, workloads []string
	for _, n := range c.ListSteps() {
		steps = append(steps, fmt.Sprint(n))
	}
	for _, k := range c.Alerts {
		workloads = append(workloads, k.String())
	}
	if len(workloads) > 0 {
		checks = append(checks, "alerts of "+display.ListSome(workloads))
	}
	if c.MetricsDeferred && !c.Scraped {
		checks = append(checks, "but not the metrics of the new pods")
	}
	duration, _ := c.ParseDurations()
	return fmt.Sprintf("%s: %s of the new pods for %s; checks %s", c.Key, strings.Join(steps, ", then "), canary.FormatDuration(duration), strings.Join(checks, ", "))
}
