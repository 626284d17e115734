package alerting

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// The labels of the series and alerts of the server's health checks.
const (
	// LabelCheck names the check in a series.
	LabelCheck = "check"
	// LabelSubject says what has the problem, such as "node n1".
	LabelSubject = "subject"
	// LabelArea groups the alerts of checks, and tells them from those of rules.
	LabelArea = "writ_area"
)

// IsOfCheck reports whether a health check raised an alert, and no rule.
func IsOfCheck(a api.Alert) bool { return a.Labels[LabelArea] != "" }

// ListReplaceable returns the names of the default alerts that a Monitor can replace or
// disable: those of ListWorkloadDefaults, and of the health checks of a workload.
func ListReplaceable() []string {
	var names []string
	for _, r := range ListWorkloadDefaults() {
		names = append(names, r.Name)
	}

	checks := []string{"ImagePull", "ContainerError", "PodPending", "RolloutStuck", "CanaryHeld", "JobBlocked", "JobFailed", "ScheduleOverdue", "DependencyNotReady", "IngressErrors"}
	return slices.Concat(names, checks)
}
