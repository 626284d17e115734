package health

import (
	"cmp"
	"strings"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
)

// ownFailures has the remedies for the warnings that are about Writ itself.
var ownFailures = map[string]string{
	"DeliveryFailed": "start the receiver, or correct its URL on every server",
	"SyncFailed":     "correct the repository or the Source",
}

// blindSpots are the warnings under which a critical alert may be unable to fire.
var blindSpots = map[string]bool{alerting.AlertRuleFailed: true, alerting.AlertScrapeFailed: true, "SeriesDropped": true, "NodeNotMeasured": true}

// checkAlerts comes last, because it leaves out what the other checks have reported.
func checkAlerts(r *Report, f Facts) {
	type finding struct{ code, subject string }
	reported := map[finding]bool{}
	for _, p := range r.Problems {
		reported[finding{p.Code, p.Subject}] = true
	}

	for _, a := range f.Alerts {
		about := nameAlertSubject(a)
		// The alert of a check is older than the result of the same check in this report.
		isSuperseded := alerting.IsOfCheck(a) && !r.IsUnknown(a.Name, about.text)
		if a.State != api.AlertFiring || isSuperseded || reported[finding{a.Name, about.text}] {
			continue
		}

		switch {
		case a.Severity == alerting.Critical:
			r.report("AlertFiring", about, "critical alert "+a.String(), cmp.Or(a.Remedy, "correct its cause; see 'writ get alerts "+a.Name+" -A'"))
		case ownFailures[a.Name] != "" && a.Workload == "":
			r.report(a.Name, about, a.Summary, ownFailures[a.Name])
		case blindSpots[a.Name]:
			r.AddUnchecked(Alerts, "alerts of "+about.text, a.String())
		default:
			r.OtherAlerts++
		}
	}
}

func nameAlertSubject(a api.Alert) subject {
	kind, name, _ := strings.Cut(a.Workload, "/")
	node := a.Labels[alerting.LabelNode]

	switch {
	case alerting.IsOfCheck(a):
		return subject{text: a.Labels[alerting.LabelSubject], namespace: a.Namespace, workload: a.Workload, node: node}
	case a.Workload != "":
		return nameWorkload(kind, a.Namespace, name)
	case a.Namespace != "":
		return subject{text: "namespace " + a.Namespace, namespace: a.Namespace}
	case node != "":
		return nameNode(node)
	}
	return wholeCluster
}
