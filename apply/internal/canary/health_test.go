package canary

import (
	"testing"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestAlertsOfHealthChecksFailNoCanary(t *testing.T) {
	web := api.Deployment.Key("shop", "web")
	observer := Observer{Alerts: []object.Key{web}}

	alert := api.Alert{Name: "CanaryHeld", Namespace: "shop", Workload: "Deployment/web", State: api.AlertFiring}
	if !observer.countsAlert(alert, web) {
		t.Error("the alert of a rule does not count")
	}

	alert.Labels = map[string]string{alerting.LabelArea: "workloads"}
	if observer.countsAlert(alert, web) {
		t.Error("the alert of a check counts")
	}
}
