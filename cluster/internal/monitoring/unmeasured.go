package monitoring

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
)

// measuredByAgents are the built-in metrics that end while an agent does not answer.
var measuredByAgents = []string{
	alerting.MetricCPU, alerting.MetricMemory, alerting.MetricVolumeFree, alerting.MetricVolumeSize,
	alerting.MetricDiskFree, alerting.MetricDiskSize, alerting.MetricDependencyBytes,
}

// unconfirmedNote begins the end of the summary of an alert that keepFiring holds.
const unconfirmedNote = "(last known state: "

// keepFiring takes back the resolution of each alert whose state is unknown. explain
// returns why it is, or "".
func keepFiring(previous, next alerting.State, explain func(api.Alert) string) {
	for id, a := range previous {
		hasEnded := a.State == api.AlertFiring && next[id].State == api.AlertResolved
		if !hasEnded {
			continue
		}

		if reason := explain(a); reason != "" {
			summary, _, _ := strings.Cut(a.Summary, unconfirmedNote)
			a.Summary = strings.TrimSpace(strings.TrimSpace(summary) + " " + unconfirmedNote + reason + ")")
			next[id] = a
		}
	}
}

// keepUnmeasured keeps the alerts of a rule firing while a series that it reads could not
// be measured. A failed scrape is no evidence of a recovery.
func (r *round) keepUnmeasured(t *tenant, rule alerting.Rule, previous, next alerting.State) {
	keepFiring(previous, next, func(a api.Alert) (reason string) {
		for _, s := range alerting.ListSelectors(rule.Expr) {
			reason = cmp.Or(reason, r.explainMissingSeries(t, s, a))
		}
		return reason
	})
}

func (r *round) explainMissingSeries(t *tenant, s alerting.Selector, a api.Alert) string {
	isScraped := s.Metric != alerting.MetricUp && !alerting.IsBuiltin(s.Metric)
	isOfAgent := slices.Contains(measuredByAgents, s.Metric)
	workload := cmp.Or(s.Labels[alerting.LabelWorkload], a.Labels[alerting.LabelWorkload])
	if node := a.Labels[alerting.LabelNode]; workload == "" && isOfAgent && r.silentNodes[node] {
		return "node " + node + " reports no metrics"
	}

	for _, p := range t.pods {
		isActive := !podstate.Ended(p.Pod) && p.DeletionTimestamp == nil
		isRead := p.workload.Name == workload && cmp.Or(a.Labels[alerting.LabelPod], p.Name) == p.Name

		switch {
		case !isActive || !isRead:
		case isScraped && slices.Contains(t.unscraped, p):
			return "pod " + p.Name + " cannot be scraped"
		case isOfAgent && r.silentNodes[p.Spec.NodeName]:
			return "node " + p.Spec.NodeName + " reports no metrics"
		}
	}
	return ""
}

func (r *round) explainUnknownCheck(a api.Alert) string {
	if r.health.IsUnknown(a.Name, a.Labels[alerting.LabelSubject]) {
		return "the check cannot be made now"
	}
	return ""
}
