package monitoring

import (
	"slices"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/podstate"
)

// measuredByAgents are the built-in metrics that end while an agent does not answer.
var measuredByAgents = []string{
	alerting.MetricCPU, alerting.MetricMemory, alerting.MetricVolumeFree, alerting.MetricVolumeSize,
	alerting.MetricDiskFree, alerting.MetricDiskSize, alerting.MetricDependencyBytes,
}

// keepFiring takes back the resolution of each alert whose state is unknown.
func keepFiring(previous, next alerting.State, isUnknown func(api.Alert) bool) {
	for id, a := range previous {
		hasEnded := a.State == api.AlertFiring && next[id].State == api.AlertResolved
		if hasEnded && isUnknown(a) {
			next[id] = a
		}
	}
}

// keepUnmeasured keeps the alerts of a rule firing while a series that it reads could not
// be measured. A failed scrape is no evidence of a recovery.
func (r *round) keepUnmeasured(t *tenant, rule alerting.Rule, previous, next alerting.State) {
	keepFiring(previous, next, func(a api.Alert) bool {
		return slices.ContainsFunc(alerting.ListSelectors(rule.Expr), func(s alerting.Selector) bool { return r.lacksSeries(t, s, a) })
	})
}

func (r *round) lacksSeries(t *tenant, s alerting.Selector, a api.Alert) bool {
	workload := s.Labels[alerting.LabelWorkload]
	if workload == "" {
		workload = a.Labels[alerting.LabelWorkload]
	}
	isRead := func(p workloadPod) bool {
		pod := a.Labels[alerting.LabelPod]
		return p.workload.Name == workload && (pod == "" || pod == p.Name)
	}

	switch {
	case s.Metric != alerting.MetricUp && !alerting.IsBuiltin(s.Metric):
		return slices.ContainsFunc(t.unscraped, isRead)
	case !slices.Contains(measuredByAgents, s.Metric):
		return false
	case workload == "":
		return r.silentNodes[a.Labels[alerting.LabelNode]]
	}

	return slices.ContainsFunc(t.pods, func(p workloadPod) bool {
		isActive := !podstate.Ended(p.Pod) && p.DeletionTimestamp == nil
		return isActive && isRead(p) && r.silentNodes[p.Spec.NodeName]
	})
}
