package monitoring

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
)

const (
	// checkKeyPrefix precedes a check's code in ruleStates.
	checkKeyPrefix = "check:"
	// maxCheckAlerts bounds the alerts of one check in one namespace.
	maxCheckAlerts = 100
	// labelServer is on the alerts that a server sends even if it is not the leader.
	labelServer = "server"
	// reconnectRounds is how long a server that reaches most voters may take to find the leader.
	reconnectRounds = 2
)

// collectChecks gives each problem to its namespace, and records the series of the checks.
func (r *round) collectChecks() {
	type identity struct{ code, subject, workload string }
	seen := map[identity]bool{}
	counts := map[string]int{}

	for _, p := range slices.Concat(r.health.Problems, r.health.ListUnexplained()) {
		id := identity{p.Code, p.Subject, p.Workload}
		t := r.tenants[p.Namespace]
		if t == nil || seen[id] { // a namespace that is newer than this round is in the next
			continue
		}
		seen[id] = true
		counts[p.Code]++

		t.failing[p.Code] = append(t.failing[p.Code], p)
		t.add(alerting.MetricCheckFailing, 1, labelProblem(p), alerting.LabelCheck, p.Code)
	}

	for _, check := range r.checks {
		if counts[check.Code] > 0 || r.health.IsComplete(check.Code) {
			r.tenants[""].add(alerting.MetricCheckProblems, float64(counts[check.Code]), []string{alerting.LabelCheck, check.Code})
		}
	}
}

// labelProblem returns pairs of names and values, of which some may be empty.
func labelProblem(p health.Problem) []string {
	kind, name, _ := strings.Cut(p.Workload, "/")
	return labelWorkload(api.WorkloadReference{Kind: kind, Name: name}, alerting.LabelSubject, p.Subject, alerting.LabelNode, p.Node)
}

// evaluateChecks adds the alerts of the checks to next, which has those of the default
// rules. replaced has the workloads and names of the declared rules.
func (r *round) evaluateChecks(t *tenant, previous, next ruleStates, replaced map[[2]string]bool) {
	for _, check := range r.checks {
		key := checkKeyPrefix + check.Code
		isOff := check.Area == health.Backups && r.o.Health.IsDisposable
		if isOff || len(t.failing[check.Code])+len(previous[key]) == 0 {
			continue
		}

		// A rule of the same name takes over, but ends no firing alert before its own fires.
		ofRule := indexStates(next[check.Code])
		ofCheck := indexStates(previous[key])
		problems := slices.DeleteFunc(t.failing[check.Code], func(p health.Problem) bool {
			isTakenOver := ofRule[p.Workload] == api.AlertFiring
			isAnticipated := ofRule[p.Workload] == api.AlertPending && ofCheck[p.Workload] != api.AlertFiring
			return isTakenOver || isAnticipated || replaced[[2]string{p.Workload, p.Code}]
		})

		hold := time.Duration(check.Intervals) * r.o.Interval
		next[key], _ = previous[key].Advance(r.newCheckAlerts(check, problems), hold, r.at) // collectChecks has removed duplicates
		keepFiring(previous[key], next[key], r.explainUnknownCheck)
	}
}

// indexStates returns the state of each workload's active alert.
func indexStates(alerts alerting.State) map[string]string {
	states := map[string]string{}
	for _, a := range alerts {
		if a.State != api.AlertResolved {
			states[a.Workload] = a.State
		}
	}
	return states
}

func (r *round) newCheckAlerts(check health.Check, problems []health.Problem) (alerts []api.Alert) {
	rule := alerting.Rule{Name: check.Code, Labels: map[string]string{alerting.LabelSeverity: check.Severity, alerting.LabelArea: string(check.Area)}}
	if check.Code == health.NoQuorum {
		rule.Labels[labelServer] = r.health.Server
	}

	for _, p := range problems[:min(len(problems), maxCheckAlerts)] {
		labels := map[string]string{alerting.LabelNamespace: p.Namespace}
		for pair := range slices.Chunk(labelProblem(p), 2) {
			labels[pair[0]] = pair[1]
		}
		maps.DeleteFunc(labels, func(_, value string) bool { return value == "" })

		a := rule.NewAlert(labels, 1)
		a.Summary = p.Subject + ": " + p.Cause
		a.Remedy = p.Remedy
		if omitted := len(problems) - maxCheckAlerts; omitted > 0 {
			a.Summary += fmt.Sprintf(" (%d more have this problem and no alert)", omitted)
		}
		alerts = append(alerts, a)
	}
	return alerts
}

// isAboutOwnQuorum reports whether an alert says that this server has no leader.
func isAboutOwnQuorum(a api.Alert) bool { return a.Namespace == "" && a.Name == health.NoQuorum }

func (r *round) countMajorityRounds() {
	if r.health.CountSpareVoters() < 0 {
		r.majorityRounds.Store(0)
	} else {
		r.majorityRounds.Add(1)
	}
}

// dropOutdatedNoQuorum drops a firing NoQuorum if this server has reconnected. One that
// was also cut off from the receivers would otherwise announce an outage as it ends.
func (s *Service) dropOutdatedNoQuorum(ctx context.Context, alerts []api.Alert) []api.Alert {
	return slices.DeleteFunc(alerts, func(a api.Alert) bool {
		if !isAboutOwnQuorum(a) || a.State != api.AlertFiring || s.o.Health == nil {
			return false
		}

		servers := s.o.Health.ReadServers(ctx)
		isReconnecting := servers.CountSpareVoters() >= 0 && s.majorityRounds.Load() <= reconnectRounds
		return servers.Quorum || isReconnecting
	})
}
