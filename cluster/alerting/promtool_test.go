package alerting

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/common/model"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestToolsPromtoolAgrees makes Writ's result at every evaluation promtool's expectation.
func TestToolsPromtoolAgrees(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	promtool := testenv.RequireProgram(t, "promtool")
	type object = map[string]any
	var samples Samples
	var inputs, rules, expected []object
	const own = `job="web",namespace="shop",workload="web",workload_kind="Deployment"`
	for series, values := range map[string]string{
		`up{pod="a",` + own + `}`:                                         "1 1 0x3 1 0 _x7 0 stale 1",
		`up{pod="b",` + own + `}`:                                         "1x5 0x4 stale",
		`up{namespace="other",workload="web"}`:                            "0x20",
		`errors_total{` + own + `}`:                                       "0x2 0+45x5 10+90x4 370x8",
		MetricRestarts + `{pod="a",` + own + `}`:                          "0+1x19",
		MetricWaiting + `{pod="a",reason="CrashLoopBackOff",` + own + `}`: "_x2 1x5 stale",
	} {
		if _, err := samples.Add(webSubject, series, values, 70*time.Second); err != nil {
			t.Fatal(err)
		}
		inputs = append(inputs, object{"series": series, "values": values})
	}
	compiled := []Rule{ListDefaults()[0]}
	for name, rule := range map[string]api.AlertRule{
		"Down":   {Expr: "up == 0", For: "100s", Severity: Critical, Summary: "{{ $labels.pod }} has {{$value}}{{ $labels.none }}"},
		"Errors": {Expr: "round(rate(errors_total[5m]), 0.25) > 0.3", For: "1m", Summary: "{{ $value }}/s"},
		"Absent": {Expr: "absent(up)", Summary: "gone"},
		"Large":  {Expr: "errors_total * 1e19 > 0", Summary: "{{ $value }} {{ $value | humanize }}"},
	} {
		r, err := Compile(webSubject, name, rule)
		if err != nil {
			t.Fatal(err)
		}
		compiled = append(compiled, r)
	}
	engine := NewEngine(time.Hour)
	for _, r := range compiled {
		rules = append(rules, object{"alert": r.Name, "expr": r.Expr, "for": model.Duration(r.For), "labels": r.Labels, "annotations": object{"summary": r.Summary}})
		state, fired := State{}, 0
		for at := time.Duration(0); at < 30*time.Minute; at += Interval {
			var err error
			if state, err = r.Evaluate(t.Context(), engine, &samples, state, time.Unix(0, 0).Add(at)); err != nil {
				t.Fatal(err)
			}
			firing := []object{}
			for _, a := range state.List() {
				if labels := maps.Clone(a.Labels); a.State == api.AlertFiring {
					delete(labels, LabelAlert)
					firing, fired = append(firing, object{"exp_labels": labels, "exp_annotations": object{"summary": a.Summary}}), fired+1
				}
			}
			expected = append(expected, object{"eval_time": model.Duration(at), "alertname": r.Name, "exp_alerts": firing})
		}
		if fired == 0 {
			t.Errorf("%s never fires", r.Name)
		}
	}
	dir := t.TempDir()
	for name, content := range map[string]object{
		"rules.json": {"groups": []object{{"name": "web", "rules": rules}}},
		"test.json": {"rule_files": []string{"rules.json"}, "evaluation_interval": "15s",
			"tests": []object{{"interval": "70s", "input_series": inputs, "alert_rule_test": expected}}},
	} {
		text, _ := json.Marshal(content)
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", filepath.Join(dir, "test.json")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%.3000s", err, out)
	}
}
