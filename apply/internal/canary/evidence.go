package canary

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	// maxRuleDelay is how long an evaluation may be overdue.
	maxRuleDelay = time.Minute
	// scrapeLatency allows for Prometheus dating samples by the start of their scrape.
	scrapeLatency = time.Second
)

// Rule is a declared alert of a workload that a canary watches.
type Rule struct {
	// Workload and Name identify the alert.
	Workload object.Key `json:"workload"`
	Name     string     `json:"name"`
	// Superseded is set if the apply adds, changes or removes the rule, so that what is
	// loaded under its name does not count.
	Superseded bool `json:"superseded,omitempty"`
	// Expr is the new expression of a superseded rule, which the canary queries itself.
	Expr string `json:"expr,omitempty"`
}

func (r Rule) describe() string {
	return fmt.Sprintf("alert %s of %s/%s/%s", r.Name, r.Workload.Namespace, r.Workload.Kind, r.Workload.Name)
}

// FindWorkload returns the workload that the labels of a rule name.
func FindWorkload(labels map[string]string) object.Key {
	w := api.WorkloadReference{Kind: labels[alerting.LabelWorkloadKind], Name: labels[alerting.LabelWorkload]}
	return w.Key(labels[alerting.LabelNamespace])
}

func (r Observer) nameSource() string {
	if r.Kubernetes {
		return "Prometheus"
	}
	return "the server"
}

// findGap returns the zero Gap if the pods are scraped and every rule has seen them.
func (r Observer) findGap(ctx context.Context, d *appsv1.Deployment, pods []*corev1.Pod) (Gap, error) {
	unscraped, err := r.findUnscraped(ctx, d, pods, time.Time{})
	if err != nil {
		return Gap{}, err
	}
	oldest, gap, err := r.readEvaluations(ctx)
	switch {
	case err != nil:
		return Gap{}, fmt.Errorf("read the alert rules: %w", err)
	case gap.Message != "" && unscraped.Message != "":
		return newGap(gap.Cause, "%s, and %s", gap.Message, unscraped.Message), nil
	case gap.Message != "":
		return gap, nil
	case unscraped.Message != "":
		return unscraped, nil
	case oldest == nil:
		return r.queryNewRules(ctx)
	}

	at := oldest.at
	if r.Kubernetes {
		at = at.Add(-scrapeLatency)
	}
	if at.Before(slices.MaxFunc(pods, compareCreation).CreationTimestamp.Time) {
		return newGap(CauseTimeout, "%s has not been evaluated since the new pods were created", oldest.describe()), nil
	}
	if unscraped, err = r.findUnscraped(ctx, d, pods, at); err != nil || unscraped.Message != "" {
		return newGap(CauseTimeout, "%s has not been evaluated since the new pods were scraped", oldest.describe()), err
	}
	return r.queryNewRules(ctx)
}

// findUnscraped names a pod whose last scrape before a time has not succeeded. Zero means now.
func (r Observer) findUnscraped(ctx context.Context, d *appsv1.Deployment, pods []*corev1.Pod, at time.Time) (Gap, error) {
	if !r.Scraped {
		return Gap{}, nil
	}
	expr := fmt.Sprintf("%s{%s=%q, %s=%q}", alerting.MetricUp, alerting.LabelNamespace, d.Namespace, alerting.LabelWorkload, d.Name)
	samples, err := r.query(ctx, expr, at)
	if err != nil {
		return Gap{}, fmt.Errorf("read the scrapes of the new pods: %w", err)
	}

	up := map[string]bool{}
	for _, s := range samples {
		pod := string(s.Metric[alerting.LabelPod])
		up[pod] = up[pod] || s.Value == 1
	}

	for _, p := range pods {
		switch isUp, isTarget := up[p.Name]; {
		case !isTarget:
			return newGap(CauseUnmonitored, "%s has not scraped pod %s", r.nameSource(), p.Name), nil
		case !isUp:
			return newGap(CauseNoData, "%s fails to scrape pod %s", r.nameSource(), p.Name), nil
		}
	}
	return Gap{}, nil
}

// evaluation is the last run of a rule.
type evaluation struct {
	Rule
	at time.Time
}

// readEvaluations returns the rule that has run longest ago, or a Gap for one that does not run.
func (r Observer) readEvaluations(ctx context.Context) (oldest *evaluation, _ Gap, _ error) {
	rules := slices.DeleteFunc(slices.Clone(r.Rules), func(rule Rule) bool { return rule.Superseded })
	if len(rules) == 0 {
		return nil, Gap{}, nil
	}
	now, err := r.readClock(ctx)
	if err != nil {
		return nil, Gap{}, err
	}

	form := url.Values{"type": {"alert"}, "exclude_alerts": {"true"}}
	for _, rule := range rules {
		form.Add("rule_name[]", rule.Name)
	}
	var loaded alerting.RuleGroups
	if _, err := r.Metrics.QueryPrometheus(ctx, r.Prometheus, "rules", form, &loaded); err != nil {
		return nil, Gap{}, err
	}

	for _, rule := range rules {
		switch status, interval := findStatus(loaded, rule); {
		case status == nil:
			return nil, newGap(CauseUnmonitored, "%s has not loaded the rule for %s", r.nameSource(), rule.describe()), nil
		case status.Health == alerting.HealthError:
			return nil, newGap(CauseTimeout, "%s cannot be evaluated: %s", rule.describe(), status.LastError), nil
		case status.Health != alerting.HealthOK, now.Sub(status.LastEvaluation) > interval+maxRuleDelay:
			return nil, newGap(CauseTimeout, "%s has not been evaluated recently", rule.describe()), nil
		case oldest == nil || status.LastEvaluation.Before(oldest.at):
			oldest = &evaluation{Rule: rule, at: status.LastEvaluation}
		}
	}
	return oldest, Gap{}, nil
}

// readClock returns the time by which evaluations are dated.
func (r Observer) readClock(ctx context.Context) (time.Time, error) {
	samples, err := r.query(ctx, "vector(time())", time.Time{})
	if err != nil || len(samples) == 0 {
		return time.Now(), err
	}
	return time.Unix(int64(samples[0].Value), 0), nil
}

func findStatus(loaded alerting.RuleGroups, rule Rule) (_ *alerting.RuleStatus, interval time.Duration) {
	for _, group := range loaded.Groups {
		for _, status := range group.Rules {
			if status.Name == rule.Name && FindWorkload(status.Labels) == rule.Workload {
				return &status, time.Duration(group.Interval * float64(time.Second))
			}
		}
	}
	return nil, 0
}

// queryNewRules treats a rule that the apply has yet to write as pending while it holds.
func (r Observer) queryNewRules(ctx context.Context) (Gap, error) {
	for _, rule := range r.Rules {
		if rule.Expr == "" {
			continue
		}
		samples, err := r.query(ctx, rule.Expr, time.Time{})
		if err != nil {
			return Gap{}, fmt.Errorf("%s cannot be evaluated: %w", rule.describe(), err)
		}
		if len(samples) > 0 {
			return newGap(CauseTimeout, "the new expression of %s holds", rule.describe()), nil
		}
	}
	return Gap{}, nil
}
