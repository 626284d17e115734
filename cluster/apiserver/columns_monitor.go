package apiserver

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func monitorCells(v *api.Monitor, o object.Object, now time.Time) []any {
	metrics := "<none>"
	if e := v.Spec.Metrics; e != nil {
		metrics = e.Port.String() + e.Path
	}
	var alerts []string
	for name, rule := range v.Spec.Alerts {
		if rule.Disabled {
			name += " (disabled)"
		}
		alerts = append(alerts, name)
	}
	slices.Sort(alerts)
	return []any{v.Name, v.Spec.Workload.Kind + "/" + v.Spec.Workload.Name, metrics, cmp.Or(strings.Join(alerts, ","), "<none>"), age(o, now)}
}
