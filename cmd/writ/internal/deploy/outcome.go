package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// status says how far an environment got. docs/clusters.md explains the values.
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
	Environment string `json:"environment,omitempty"`
	Cluster     string `json:"cluster,omitempty"`
	Status      status `json:"status"`
	Error       string `json:"error,omitempty"`
	// Revision is the cluster's, and RolledBackTo the release's.
	Revision     uint64      `json:"revision,omitempty"`
	RolledBackTo int64       `json:"rolledBackTo,omitempty"`
	Plan         *apply.Plan `json:"plan,omitempty"`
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

// classifyCommitError says what a failed commit has left in the cluster.
func classifyCommitError(p *apply.Plan, err error) status {
	has := func(code string) bool {
		return slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == code })
	}
	switch {
	case has("UNKNOWN"):
		return statusUnknown
	case has("PARTIAL"), has("HOOK") && p.Stages[0].Phase == apply.PhasePrepare:
		return statusPartial
	}
	return statusNotApplied
}

// applyOrRollBack applies the plan, and undoes a failure if o asks for that.
func (c *Change) applyOrRollBack(ctx context.Context, o Options) (outcome, error) {
	out, err := c.confirmAndCommit(ctx, o)
	if err == nil {
		if err = c.finishApply(ctx, o, out.Revision); err != nil {
			out.Status = statusUnhealthy
		}
	}
	if !o.RollbackOnFailure || ctx.Err() != nil || out.Status != statusUnhealthy && out.Status != statusPartial {
		return out, err
	}
	previous, why := c.findPreviousRevision()
	if previous == 0 {
		return out, append(diag.From(err), diag.Diagnostic{Code: "ROLLBACK", Message: "not rolled back: " + why})
	}
	c.ui.Step("rollback", "the apply failed; restoring revision %d", previous)
	if failure := c.rollBack(ctx, previous, o); failure != nil {
		out.Status = statusRollbackFailed
		note := diag.List{{Code: "ROLLBACK", Message: fmt.Sprintf("the rollback to revision %d failed too", previous)}}
		return out, slices.Concat(diag.From(err), note, diag.From(failure))
	}
	out.Status, out.RolledBackTo = statusRolledBack, previous
	causes := slices.DeleteFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == "PARTIAL" })
	for i := range causes {
		causes[i].Message = strings.TrimSuffix(causes[i].Message, "; the changes remain applied")
	}
	return out, append(causes, diag.Diagnostic{Code: "ROLLBACK", Message: fmt.Sprintf("the apply failed and was rolled back to revision %d", previous)})
}

// findPreviousRevision returns the revision that the plan replaces, or why there is none.
func (c *Change) findPreviousRevision() (revision int64, why string) {
	if c.Plan.Record == nil || c.Plan.Record.Amends {
		return 0, "this apply added no revision; see 'writ rollback'"
	}
	r, err := api.Decode[api.Release](c.Plan.Record.Object)
	if err != nil {
		return 0, err.Error()
	}
	return r.Spec.Revision - 1, "the release has no earlier revision; 'writ delete' removes it"
}

func (c *Change) rollBack(ctx context.Context, revision int64, o Options) error {
	o.Release, o.Namespace, o.Yes, o.RollbackOnFailure = c.Plan.Release, c.Plan.Namespace, true, false
	o.Undoes = c.Plan
	// It may delete all that the apply created, but nothing that existed before.
	o.MaxDeletes = new(c.Plan.Count(apply.Create) + c.Plan.Count(apply.Replace) + len(c.Plan.ListHooks(apply.PhasePre)) + len(c.Plan.ListHooks(apply.PhasePost)))
	back, err := c.PlanRollback(ctx, revision, o.Options)
	if err == nil && slices.ContainsFunc(back.Plan.Objects, c.deletesExisting) {
		o.Orphan = true
		back, err = c.PlanRollback(ctx, revision, o.Options)
	}
	if err != nil {
		return err
	}
	// The plan is stale if another apply follows this check.
	if current, _ := back.findPreviousRevision(); current > revision+1 {
		return errors.New("the release has been applied again in the meantime")
	}
	_, err = back.applyOrRollBack(ctx, o)
	return err
}

// deletesExisting reports whether a rollback deletes an object that c adopted.
func (c *Change) deletesExisting(back apply.ObjectPlan) bool {
	return back.Action == apply.Delete && slices.ContainsFunc(c.Plan.Objects, func(o apply.ObjectPlan) bool { return o.Key == back.Key && o.Base != nil })
}
