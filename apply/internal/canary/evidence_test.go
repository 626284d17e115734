package canary

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
)

// prometheus has one rule and one target, and its clock is at start.
type prometheus struct {
	Metrics
	rule alerting.RuleStatus
	// The target has the value up from scrapedAt on.
	scrapedAt time.Time
	up        int
}

func (p *prometheus) QueryPrometheus(_ context.Context, _, path string, form url.Values, data any) ([]string, error) {
	at, err := time.Parse(time.RFC3339Nano, form.Get("time"))
	if err != nil {
		at = start
	}

	value := int64(p.up)
	switch {
	case path == "rules":
		data.(*alerting.RuleGroups).Groups = []alerting.RuleGroup{{Interval: 15, Rules: []alerting.RuleStatus{p.rule}}}
		return nil, nil
	case form.Get("query") == "vector(time())":
		value = start.Unix()
	case at.Before(p.scrapedAt):
		return nil, nil
	}
	return nil, json.Unmarshal(fmt.Appendf(nil, `{"result": [{"metric": {"pod": "a"}, "value": [0, "%d"]}]}`, value), data)
}

func TestFindGap(t *testing.T) {
	for want, edit := range map[string]func(*prometheus, *Rule){
		"":                       func(*prometheus, *Rule) {},
		"has not loaded":         func(p *prometheus, _ *Rule) { p.rule.Labels[alerting.LabelNamespace] = "other" },
		"cannot be evaluated":    func(p *prometheus, _ *Rule) { p.rule.Health = alerting.HealthError },
		"has not been evaluated": func(p *prometheus, _ *Rule) { p.rule.Health = "unknown" },
		"recently":               func(p *prometheus, _ *Rule) { p.rule.LastEvaluation = start.Add(-2 * time.Minute) },
		"pods were scraped":      func(p *prometheus, _ *Rule) { p.scrapedAt = start },
		"has not scraped pod a":  func(p *prometheus, _ *Rule) { p.scrapedAt = start.Add(time.Hour) },
		"fails to scrape pod a":  func(p *prometheus, _ *Rule) { p.up = 0 },
		"the new expression":     func(_ *prometheus, r *Rule) { *r = Rule{Name: "Added", Superseded: true, Expr: "up"} },
	} {
		subject := alerting.Subject{Namespace: "shop", Workload: api.WorkloadReference{Kind: "Deployment", Name: "web"}}
		p := &prometheus{up: 1, rule: alerting.RuleStatus{Name: "Slow", Labels: subject.Labels(), Health: alerting.HealthOK, LastEvaluation: start.Add(-time.Second)}}
		rule := Rule{Workload: api.Deployment.Key("shop", "web"), Name: "Slow"}
		edit(p, &rule)

		observer := Observer{Metrics: p, Scraped: true, Rules: []Rule{rule}}
		gap, err := observer.findGap(t.Context(), &appsv1.Deployment{}, []*corev1.Pod{newPod("a")})
		if err != nil || !strings.Contains(gap.Message, want) || want == "" && gap.Message != "" {
			t.Errorf("got %q and %v, want %q", gap.Message, err, want)
		}
	}
}
