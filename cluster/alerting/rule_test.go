package alerting

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/writ-dev/writ/cluster/api"
)

var webSubject = Subject{Namespace: "shop", Workload: api.WorkloadReference{Kind: "Deployment", Name: "web"}}

func TestValidate(t *testing.T) {
	for _, c := range []struct {
		rule api.AlertRule
		path string
	}{
		{api.AlertRule{Expr: "up == 0", For: "1h30m", Severity: Info, Summary: "{{$value}} {{ $labels.pod }}"}, ""},
		{api.AlertRule{Disabled: true}, ""},
		{api.AlertRule{}, ".expr"},
		{api.AlertRule{Expr: "1"}, ".expr"},
		{api.AlertRule{Expr: "up[5m]"}, ".expr"},
		{api.AlertRule{Expr: "info(up)"}, ".expr"},
		{api.AlertRule{Expr: `max_over_time(up{namespace="other"}[5m:])`}, ".expr"},
		{api.AlertRule{Expr: "up" + strings.Repeat(" ", maxExpr)}, ".expr"},
		{api.AlertRule{Expr: "up", For: "5"}, ".for"},
		{api.AlertRule{Expr: "up", Severity: "page"}, ".severity"},
		{api.AlertRule{Expr: "up", Summary: "a\nb"}, ".summary"},
		{api.AlertRule{Expr: "up", Summary: "{{ $value"}, ".summary"},
		{api.AlertRule{Expr: "up", Summary: `{{ query "up" }}`}, ".summary"},
		{api.AlertRule{Expr: "up", Summary: "{{\u00a0$value }}"}, ".summary"}, // Prometheus rejects this space
	} {
		var got string
		for _, p := range Validate("A", c.rule) {
			got += p.Path
		}
		if got != c.path {
			t.Errorf("%+v: problems at %q, want %q", c.rule, got, c.path)
		}
	}
}

func TestSummaryFormatsValues(t *testing.T) {
	const summary, want = `{{ $value }} {{ $value | humanize }} {{$value|humanize1024}} {{ $value | printf "%.0f" }}`, "3.1e+07 31M 29.56Mi 31000000"
	if got, err := expandSummary(summary, nil, 31e6); err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if _, err := expandSummary(`{{ $value | printf "%9999999f" }}`, nil, 1); err == nil {
		t.Error("an unbounded format is accepted")
	}
}

func TestScope(t *testing.T) {
	for _, c := range []struct{ expr, writ, kubernetes string }{
		{`rate(a[5m]) > 1`, `rate(a{namespace="shop",workload="web",workload_kind="Deployment"}[5m]) > 1`, "same"},
		{`a{workload="db"}`, `a{namespace="shop",workload="db"}`, "same"},
		{MetricDeploymentReady, "", MetricDeploymentReady + `{deployment="web",namespace="shop"}`},
		{MetricStatefulReady + `{workload="db"}`, "", MetricStatefulReady + `{namespace="shop",statefulset="db"}`},
		{"kube_deployment_status_condition", "", `kube_deployment_status_condition{deployment="web",namespace="shop"}`},
		{MetricJobFailures, "", MetricJobFailures + `{job_name=~"web(-[0-9]+)?",namespace="shop"}`},
		{"kube_node_info", "", ""},
		{"a / on (workload) " + MetricDeploymentWanted, "", ""},
		{MetricIngressRequests, "", ""},
		{MetricVolumeFree, "", ""},
		{MetricMemory + `{workload=~"d.*"}`, "", ""},
	} {
		if got, err := webSubject.Scope(c.expr); err != nil || c.writ != "" && got != c.writ {
			t.Errorf("%s: got %s, %v", c.expr, got, err)
		}
		s := webSubject
		s.Kubernetes = true
		got, err := s.Scope(c.expr)
		if _, unavailable := errors.AsType[UnavailableError](err); unavailable != (c.kubernetes == "") || got != strings.Replace(c.kubernetes, "same", c.writ, 1) {
			t.Errorf("%s on Kubernetes: got %s, %v", c.expr, got, err)
		}
	}
}

func TestScopeSelectsNamesOnKubernetes(t *testing.T) {
	long := strings.Repeat("a", 52)
	for _, c := range []struct {
		kind, name, metric, object string
		want                       bool
	}{
		{"Deployment", "web", MetricRestarts, "web-5d78c9869d-x2k4p", true},
		{"Deployment", "web", MetricRestarts, "web-admin-5d78c9869d-x2k4p", false},
		{"Deployment", "web", MetricRestarts, "web-migrate-x2k4p", false},
		{"Deployment", long, MetricRestarts, long + "-5d78cx2k4p", true},
		{"CronJob", "web", MetricRestarts, "web-29130310-x2k4p", true},
		{"CronJob", "web", MetricRestarts, "web-29972955-0-9s5fh", true},
		{"CronJob", "dia-b", MetricRestarts, "dia-b-3-d0c23-g8cl6", true},
		{"CronJob", "dia-c", MetricRestarts, "dia-c-3-a0e23-0-lrxc8", true},
		{"", "dia-c", MetricRestarts, "dia-c-3-a0e23-0-lrxc8", true},
		{"CronJob", "dia", MetricRestarts, "dia-b-3-d0c23-g8cl6", false},
		{"CronJob", "dia", MetricRestarts, "dia-2-3-d0c23-g8cl6", false},
		{"CronJob", "web", MetricRestarts, "web-2-29972955-9s5fh", false},
		{"CronJob", "web", MetricRestarts, "web-2-5d78c9869d-x2k4p", false},
		{"Deployment", "dia-b", MetricRestarts, "dia-b-3-d0c23-g8cl6", false},
		{"CronJob", "dia-b", MetricJobFailures, "dia-b-3-d0c23", true},
		{"CronJob", "dia-b", MetricJobFailures, "dia-b-29972955", true},
		{"CronJob", "dia", MetricJobFailures, "dia-b-3-d0c23", false},
		{"Job", "dia-b", MetricJobFailures, "dia-b-3-d0c23", false},
		{"Job", "web", MetricRestarts, "web-3-x2k4p", true},
		{"DaemonSet", "web", MetricRestarts, "web-x2k4p", true},
		{"StatefulSet", "db", MetricRestarts, "db-0", true},
		{"StatefulSet", "db", MetricVolumeFree, "data-db-0", true},
		{"StatefulSet", "db", MetricVolumeFree, "db", true}, // as the classes name it
	} {
		expr, err := Subject{"shop", api.WorkloadReference{Kind: c.kind, Name: c.name}, true}.Scope(c.metric)
		if err != nil {
			t.Fatal(err)
		}
		pattern := regexp.MustCompile(`=~"([^"]*)"`).FindStringSubmatch(expr)[1]
		if got := regexp.MustCompile("^(" + pattern + ")$").MatchString(c.object); got != c.want {
			t.Errorf("%s selects %s: %v", expr, c.object, got)
		}
	}
}

func TestRuleSeesOnlyItsNamespace(t *testing.T) {
	var samples Samples
	for _, series := range []string{`a`, `a{workload="db"}`, `a{namespace="other"}`} {
		if _, err := samples.Add(webSubject, series, "1", time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	for expr, want := range map[string]string{
		`count(a)`: "1", `count({workload=~".+"})`: "2",
		`label_replace(count(a), "namespace", "other", "", "")`: "1",
	} {
		r, err := Compile(webSubject, "A", api.AlertRule{Expr: expr})
		if err != nil {
			t.Fatal(err)
		}
		state, err := r.Evaluate(t.Context(), NewEngine(time.Hour), &samples, nil, time.Unix(0, 0))
		if list := state.List(); err != nil || len(list) != 1 || list[0].Value != want || list[0].Namespace != "shop" {
			t.Errorf("%s: %+v, %v", expr, list, err)
		}
	}
}

func FuzzCompile(f *testing.F) {
	for _, expr := range []string{`up == 0`, `sum by (a) (rate(x{workload="b"}[5m] offset 1m)) / on () y @ end()`, `max_over_time({"a.b"}[5m:1m])`, MetricMemory} {
		f.Add(expr, "{{ $value }} {{ $labels.a }}", true)
	}
	f.Fuzz(func(t *testing.T, expr, summary string, kubernetes bool) {
		s := webSubject
		s.Kubernetes = kubernetes
		r, err := Compile(s, "A", api.AlertRule{Expr: expr, Summary: summary})
		if err != nil {
			return
		}
		tree, err := NewParser().ParseExpr(r.Expr)
		if err != nil {
			t.Fatalf("%q is scoped to %q: %v", expr, r.Expr, err)
		}
		for _, selector := range listSelectors(tree) {
			if !slices.ContainsFunc(selector.LabelMatchers, func(m *labels.Matcher) bool { return m.String() == `namespace="shop"` }) {
				t.Fatalf("%q is scoped to %q", expr, r.Expr)
			}
		}
	})
}

func FuzzSamples(f *testing.F) {
	for _, values := range []string{"1+1x10 _ stale _x3", "0x9999999999", "1 x99999999", "{{sum:1}}x2", "-1e3-2x4 NaN Inf"} {
		f.Add(`a{b="c"}`, values)
	}
	f.Fuzz(func(t *testing.T, series, values string) {
		var s Samples
		if _, err := s.Add(webSubject, series, values, time.Minute); err == nil && len(s.series[0].Floats) > 2*maxSamples {
			t.Fatalf("%d samples", len(s.series[0].Floats))
		}
	})
}
