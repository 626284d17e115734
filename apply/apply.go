// Package apply computes and applies the changes that make a cluster match a bundle of
// rendered documents.
//
// Start with [Compute], which validates a [render.Bundle] with a dry run and returns a
// [Plan]. [Plan.Print] shows the plan, and [Apply] executes its steps. With [Plan.Encode] and
// [Decode], a plan can be reviewed and then applied later or on another machine.
//
// A release is a named set of objects that are applied together. The cluster stores its
// inventory and its numbered revisions; see [History] and [ComputeRollback].
//
// # Invariants
//
//   - On a Writ cluster, each commit is one atomic transaction. A plan with hooks,
//     waves, canaries or deferred deletions takes several commits. Kubernetes has no
//     transactions; see [github.com/writ-dev/writ/apply/kube].
//   - A plan is refused as [Stale] if its objects have changed since it was
//     computed. Status updates do not count.
//   - A release owns only the fields that its bundle sets. Fields of other field
//     managers are preserved, unless [Options] say otherwise.
//   - Objects are pruned only if the release's inventory lists them. They are matched
//     by UID, never by label.
//   - Secret values never appear in a printed or encoded plan, or in the release
//     records in the cluster.
package apply

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/run"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// The defaults of [CommitOptions].
const (
	DefaultTimeout      = 5 * time.Minute
	DefaultSettle       = 5 * time.Second
	DefaultNetworkDelay = 5 * time.Second
)

// CommitOptions configure [Apply] and a [Run]. The zero value uses the defaults.
type CommitOptions struct {
	// Bundle is the bundle that the plan was computed from. It is required for a
	// decoded plan that writes Secrets. If set, it must match the plan.
	Bundle *render.Bundle
	// Server is the cluster's URL. If the cluster's identity is unknown, Server is
	// compared with the plan's instead, provided that both are set.
	Server string
	// Accept lists the names of the plan's risks that have the user's consent. See [Risk].
	Accept []string
	// Command, if set, is the command line that a refusal of risks tells the user to repeat.
	Command string
	// KeepRevisions is the number of revisions to keep in the history. Zero means 10.
	KeepRevisions int

	// Timeout limits each wait and each hook. A hook that times out keeps running, and the next
	// apply of the same documents waits for it again.
	Timeout time.Duration
	// Deadline is for controllers, which apply the same documents until they are ready. A wait or
	// a canary that is not over by then ends the apply as [Pending], and the next apply continues it.
	// A hook or a Job that has failed for the same documents does not run again while it exists.
	Deadline time.Time
	// NoWait skips the waits that follow the commit. What only the old version needs is then
	// removed only if the release is ready at once; a later apply removes the rest.
	NoWait bool
	// Settle is how long a container without a probe must have run to count as ready, unless its
	// workload has [api.AnnotationSettle]. A negative value means none.
	Settle time.Duration
	// NetworkDelay is how long a Kubernetes cluster may take to enforce a policy or to move a
	// Service. A negative value means none.
	NetworkDelay time.Duration
	// AllowsSelfSigned reports an Ingress whose TLS Secret is missing as not verified, instead of waiting.
	AllowsSelfSigned bool
	// Patience is how long to keep trying to learn the outcome of a commit whose
	// response was lost. Zero means 30 seconds.
	Patience time.Duration

	// Progress, if set, is called for status changes and Events. The pods of a failed hook or
	// canary still exist while it reports their failure.
	Progress func(Progress)
	// Report, if set, is called at the end of each phase, and when the apply or its rollback ends.
	Report func(context.Context, *Result)
	// FormatRetryHint, if set, returns the advice for a hook that has not passed.
	FormatRetryHint func(object.Key) string

	// Metrics is what canaries are evaluated with. Nil means the client.
	Metrics diagnose.MetricsClient
	// CanaryObservedAt is when an apply with a Deadline last left the canary running.
	// Unless that was within the last minute, the canary's current step restarts.
	CanaryObservedAt time.Time
	// Rollback, if set, restores an earlier revision after a failure.
	Rollback *RollbackOptions
}

// The parts of the result of an apply.
type (
	// Result says how far an apply has got.
	Result = run.Result
	// Status classifies a [Result].
	Status = run.Status
	// Progress is the status of an object that an apply waits for.
	Progress = run.Progress
	// Rollback is what became of the rollback of a failed apply.
	Rollback = run.Rollback
	// NodeLag names the nodes that have not confirmed a change.
	NodeLag = run.NodeLag
)

// The statuses of a [Result].
const (
	// Running means that steps remain, and none has failed.
	Running = run.Running
	// Succeeded means that all steps have passed.
	Succeeded = run.Succeeded
	// Pending means that the time is over, and that the step may still pass.
	Pending = run.Pending
	// Failed means that an object has failed, so that waiting longer cannot help.
	Failed = run.Failed
	// Stale means that objects have changed since the plan was computed.
	Stale = run.Stale
	// Superseded means that another apply, a rollback or a deletion has taken over the release.
	Superseded = run.Superseded
	// Interrupted means that the context was canceled.
	Interrupted = run.Interrupted
	// Unknown means that the connection was lost, and that the last commit may or may not be made.
	Unknown = run.Unknown
	// Refused means that Writ or the cluster has refused the plan, or that a request has failed.
	Refused = run.Refused
)

// ReasonCanary is the status reason in a Deployment's [Progress] during its canary.
const ReasonCanary = run.ReasonCanary

// Apply executes the steps of p, waits until the release is ready, and records that in its
// history. The result is never nil, and the error is its Err.
//
// A plan is refused if it has conflicts, has a [Risk] without consent or was computed for another
// cluster or bundle. A decoded plan is computed again, and refused if the two differ.
func Apply(ctx context.Context, c api.Client, p *Plan, o CommitOptions) (*Result, error) {
	result := NewRun(c, p, o).Finish(ctx)
	return result, result.Err
}

// Run is [Apply] in two parts, for a caller that has something to do after the commit. It is not
// safe for concurrent use.
type Run struct {
	client  api.Client
	plan    *Plan
	options CommitOptions
	// steps is nil until the plan is accepted, and refusal is set if it is not.
	steps   *run.Run
	refusal *Result
}

// NewRun returns a Run that has done nothing yet.
func NewRun(c api.Client, p *Plan, o CommitOptions) *Run {
	o.Timeout = cmp.Or(o.Timeout, DefaultTimeout)
	o.Settle = cmp.Or(o.Settle, DefaultSettle)
	o.NetworkDelay = cmp.Or(o.NetworkDelay, DefaultNetworkDelay)
	if o.Progress == nil {
		o.Progress = func(Progress) {}
	}
	if o.Report == nil {
		o.Report = func(context.Context, *Result) {}
	}
	return &Run{client: c, plan: p, options: o}
}

// Commit executes the steps up to the one that commits the revision. If all pass, the status is [Running].
func (r *Run) Commit(ctx context.Context) *Result {
	if r.steps == nil && r.refusal == nil {
		r.start(ctx, r.plan)
	}
	if r.refusal != nil {
		return r.refusal
	}

	result := r.steps.Commit(ctx)
	if result.NeedsNewPlan { // the plan had to guess the scope of a kind
		next, err := Compute(ctx, r.client, r.plan.bundle, r.plan.options)
		if err != nil {
			return r.refuse(err)
		}
		next.Images = r.plan.Images
		r.start(ctx, next)
		return r.Commit(ctx)
	}
	return result
}

// Finish executes all remaining steps.
func (r *Run) Finish(ctx context.Context) *Result {
	if result := r.Commit(ctx); result.Status != Running {
		return result
	}
	return r.steps.Finish(ctx)
}

// start accepts or refuses a plan.
func (r *Run) start(ctx context.Context, p *Plan) {
	o := r.options
	options := run.Options{
		KeepRevisions: o.KeepRevisions, Patience: o.Patience, Timeout: o.Timeout, Settle: o.Settle, NetworkDelay: o.NetworkDelay,
		NoWait: o.NoWait, Deadline: o.Deadline, Progress: o.Progress, Report: o.Report, Metrics: o.Metrics,
		CanaryObservedAt: o.CanaryObservedAt, ResumeHint: p.formatResumeHint(), FormatRetryHint: o.FormatRetryHint, AllowsSelfSigned: o.AllowsSelfSigned,
	}
	if o.Rollback != nil {
		options.RollBack, options.RollBackAfter = r.rollBack, o.Rollback.NotBefore
	}

	err := p.validate(ctx, r.client, o)
	if err == nil && p.file != nil {
		p, err = p.computeAgain(ctx, r.client, o)
	}
	if err != nil {
		r.refuse(err)
		return
	}

	r.plan = p
	r.steps = run.New(r.client, &p.Plan, options)
}

func (r *Run) refuse(err error) *Result {
	r.refusal = run.Refuse(err)
	return r.refusal
}

// validate rejects a plan that is not for this bundle and cluster, or lacks consent.
func (p *Plan) validate(ctx context.Context, c api.Client, o CommitOptions) error {
	if b := o.Bundle; b != nil && b.Digest != p.Digest {
		return p.refuseEdits(b)
	}
	if err := p.refuseConflicts(); err != nil {
		return err
	}
	if err := RefuseRisks(p.ListOpenRisks(o.Accept), o.Command); err != nil {
		return err
	}
	return p.checkCluster(ctx, c, o.Server)
}

// refuseConflicts returns a plan's conflicts as an error.
func (p *Plan) refuseConflicts() error {
	var list diag.List
	for _, c := range p.Conflicts {
		live, wanted := c.FormatValues()
		outcome := " to take it over; to keep the live value, put it in the documents, or leave the field out"
		if c.Wanted == nil {
			outcome = " to remove it, or make the same change in the documents"
		}

		list = append(list, diag.Diagnostic{
			Code: "CONFLICT", Pos: c.Pos, Object: c.Key.String(), Path: c.Path,
			Message: fmt.Sprintf("was set to %s by %s; the documents want %s", live, manifest.FormatOwner(c.By), wanted),
			Hint:    "plan with --force-field " + shellword.Quote(c.Path) + outcome,
		})
	}
	return list.Err()
}

// checkCluster refuses a plan that was made for another cluster. The identity
// decides where it is known, because one cluster can have several URLs.
func (p *Plan) checkCluster(ctx context.Context, c api.Client, server string) error {
	id, err := state.ReadClusterID(ctx, c)
	if err != nil {
		return err
	}
	planned, actual := p.Cluster, id
	if planned == "" || actual == "" {
		planned, actual = p.Server, server
	}
	if planned == "" || actual == "" || planned == actual {
		return nil
	}
	return diag.List{{Code: "FOREIGN", Message: fmt.Sprintf("the plan was made for another cluster: for %s, and this is %s", planned, actual), Hint: "choose the cluster with --kubeconfig or --context, or plan again"}}
}

// formatResumeHint says how to continue the plan after it has stopped. A rollback has to
// name its revision, because by default it would undo the one that stopped.
func (p *Plan) formatResumeHint() string {
	switch {
	case p.IsDeletion:
		return "run " + p.FormatCommand("delete") + " to resume"
	case p.Rollback > 0:
		return "run " + p.FormatCommand("rollback", fmt.Sprint(p.Rollback)) + " to resume"
	case p.file != nil: // its own writes have made it stale
		return "plan again, and apply the new plan to resume"
	}
	return record.ResumeHint
}

// Look checks each object once, and returns the status of those that are missing or not ready.
func Look(ctx context.Context, c api.Client, objects []object.Key) ([]Progress, error) {
	return run.Look(ctx, c, objects)
}

// NewCanarySweeper returns a controller that removes the new pods of each canary that no
// apply has evaluated for 40 seconds. It writes only Deployments and Events.
func NewCanarySweeper(env controller.Env) (*controller.Controller, error) {
	return canary.NewSweeper(env)
}
