package deploy

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/apply"
)

// status says how far an environment got. The help of writ plan explains the values.
type status string

const (
	statusPlanned        status = "planned"
	statusNotPlanned     status = "not-planned"
	statusUnchanged      status = "unchanged"
	statusApplied        status = "applied"
	statusNotApplied     status = "not-applied"
	statusPartial        status = "partly-applied"
	statusUnknown        status = "unknown"
	statusUnhealthy      status = "unhealthy"
	statusRolledBack     status = "rolled-back"
	statusRollbackFailed status = "rollback-failed"
	statusSkipped        status = "skipped"
)

// outcome is the result of planning or applying one environment.
type outcome struct {
	// Environment is the name of the environment.
	Environment string `json:"environment,omitempty"`
	// Cluster describes the cluster to which the environment is applied.
	Cluster string `json:"cluster,omitempty"`
	// Status says how far the environment got.
	Status status `json:"status"`
	// Error is the message of the failure.
	Error string `json:"error,omitempty"`
	// Revision is the revision of the cluster's store after the write.
	Revision uint64 `json:"revision,omitempty"`
	// ReleaseRevision is the number of the new revision in the release's history.
	ReleaseRevision int64 `json:"releaseRevision,omitempty"`
	// RolledBackTo is the number of the revision that --rollback-on-failure has restored.
	RolledBackTo int64 `json:"rolledBackTo,omitempty"`
	// Plan is the plan, unless planning has failed.
	Plan *apply.Plan `json:"plan,omitempty"`
}

func (out *outcome) setError(err error) {
	if err != nil {
		out.Error = err.Error()
	}
}

func (out *outcome) describe() string {
	if out.Status == statusRolledBack {
		return fmt.Sprintf("%s is back at revision %d", out.Cluster, out.RolledBackTo)
	}
	cause, _, _ := strings.Cut(out.Error, "\n")
	return cmp.Or(cause, out.Cluster, "not applied, because an earlier environment failed")
}

// setResult says how far an apply has got.
func (out *outcome) setResult(r *apply.Result) {
	out.Revision, out.ReleaseRevision = r.Revision, r.Current

	switch back := r.Rollback; {
	case back.HasSucceeded():
		out.Status, out.RolledBackTo = statusRolledBack, back.Revision
	case back != nil && back.Revision > 0:
		out.Status = statusRollbackFailed
	case r.Status == apply.Succeeded && isUnchanged(out.Plan):
		out.Status = statusUnchanged
	case r.Status == apply.Succeeded:
		out.Status = statusApplied
	case r.IsCommitted:
		out.Status = statusUnhealthy
	case r.Status == apply.Unknown:
		out.Status = statusUnknown
	case r.IsPartial:
		out.Status = statusPartial
	}
}
