package alerting

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestValidateMonitor(t *testing.T) {
	many := map[string]api.AlertRule{}
	for i := range MaxRules + 1 {
		many[fmt.Sprint("A", i)] = api.AlertRule{Expr: "up"}
	}

	for want, alerts := range map[string]map[string]api.AlertRule{
		"":                       {"Down": {Expr: "up == 0", For: "1m", Severity: Critical}, "CrashLoop": {Disabled: true}},
		".spec.alerts.Down.expr": {"Down": {Expr: "up =="}},
		"invalid alert name":     {"a-b": {Expr: "up"}},
		"the limit is 50":        many,
	} {
		m := api.Monitor{Spec: api.MonitorSpec{Alerts: alerts},
			Name: "a"}
		o, err := api.Encode(api.MonitorKind, &m)
		if err != nil {
			t.Fatal(err)
		}

		problems := ValidateMonitor(o, object.Object{})
		if (want == "") != (len(problems) == 0) || !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("got %v, want %q", problems, want)
		}
		if problems := ValidateMonitor(o, o); len(problems) > 0 && len(alerts) <= MaxRules {
			t.Errorf("a stored alert is refused: %v", problems)
		}
	}
}
