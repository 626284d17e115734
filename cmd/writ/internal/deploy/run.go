package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/lang/diag"
)

// Apply prints the plan, asks for confirmation, and runs its stages.
func (c *Change) Apply(ctx context.Context, o Options) error {
	defer c.reportRollback(ctx)

	out, err := c.applyOrRollBack(ctx, o)
	if o.Output == "" {
		return err
	}

	out.setError(err)
	return errors.Join(err, c.ui.Encode(o.Output, out))
}

// reportRollback tells the release's Source, if there is one, of a rollback that has begun.
func (c *Change) reportRollback(ctx context.Context) {
	if c.Plan.Rollback > 0 && c.run != nil {
		gitsync.ReportRollback(ctx, c.Direct, c, c.Plan)
	}
}

// applyOrRollBack is Apply with a result for each way in which it can end.
func (c *Change) applyOrRollBack(ctx context.Context, o Options) (outcome, error) {
	out, err := c.confirmAndCommit(ctx, o)
	if err == nil {
		if err = c.Finish(ctx); err != nil {
			out.Status = statusUnhealthy
		}
	}
	switch back := c.rollback; {
	case back == nil || back.Revision == 0:
	case back.Err != nil:
		out.Status = statusRollbackFailed
	default:
		out.Status, out.RolledBackTo = statusRolledBack, back.Revision
	}
	return out, err
}

func (c *Change) printPlan(o Options) {
	if o.Output == "" && !o.HidePlan {
		c.Plan.Print(c.ui.Out, c.ui.Color)
	}
}

func (c *Change) confirmAndCommit(ctx context.Context, o Options) (out outcome, err error) {
	out = outcome{Cluster: c.name, Plan: c.Plan, Status: statusNotApplied}
	asked := time.Now()
	if err := c.Confirm(o); err != nil {
		return out, err
	}
	c.began = c.began.Add(time.Since(asked))

	if err := c.DeliverImages(ctx); err != nil {
		return out, err
	}
	c.announces = true
	out.Revision, err = c.Commit(ctx, o)
	out.ReleaseRevision = c.Revision()
	switch {
	case c.run == nil || c.run.Result == nil:
		out.Status = classifyCommitError(c.Plan, err)
	case isUnchanged(c.Plan):
		out.Status = statusUnchanged
	default:
		out.Status = statusApplied
	}
	return out, err
}

func isUnchanged(p *apply.Plan) bool { return p.Empty() && p.Record == nil }

// Commit runs the stages up to the commit without asking, and returns the cluster's
// new revision. Finish runs the others.
func (c *Change) Commit(ctx context.Context, o Options) (uint64, error) {
	settle, err := readPause("WRIT_SETTLE")
	if err != nil {
		return 0, err
	}
	networkDelay, err := readPause("WRIT_NETWORK_DELAY")
	if err != nil {
		return 0, err
	}

	c.options, c.shown = o, newProgress(c.ui)
	c.prepareCrashPrinter(ctx)
	options := apply.RunOptions{
		Timeout: max(o.Timeout, time.Nanosecond), NoWait: o.NoWait, Settle: settle, NetworkDelay: networkDelay,
		Progress: func(p apply.Progress) {
			if c.shown.update(p); p.Status.Reason == apply.ReasonCanary && p.Status.State == converge.Failed {
				c.printCanaryLogs(ctx, p.Key)
			}
		},
		Bundle: c.bundle, Server: c.server, KeepRevisions: o.KeepRevisions,
		Accept: slices.Concat(o.Accept, c.answered), Command: c.formatCommand(),
		Report: c.reportStage,
		Hooks: &apply.HookOptions{Timeout: o.Timeout, Progress: func(p apply.Progress) {
			c.crashes.addObject(p.Key)
			if c.shown.update(p); p.Status.State == converge.Failed {
				c.crashes.printFailing(ctx, []apply.Progress{p})
			}
		}},
	}
	if o.RollbackOnFailure {
		options.Rollback = &apply.RollbackOptions{Options: c.completeOptions(o.Options)}
	}
	c.run = apply.NewRun(c.Cluster.Client, c.Plan, options)

	err = c.printCrashesDuring(ctx, func(ctx context.Context) error { return c.run.ExecuteThrough(ctx, apply.PhaseApply) })
	isOfStage := errors.As(err, new(*apply.HookError)) || errors.As(err, new(*apply.WaveError)) || errors.As(err, new(*apply.LoginError))
	c.isBlocked = isOfStage && !isRollback(err) && errors.Is(err, context.DeadlineExceeded)

	err = c.explainRunError(err)
	if c.run.Result == nil {
		return 0, err
	}
	return c.run.Result.Revision, err
}

// readPause returns the duration in an environment variable, as apply.RunOptions spells it.
func readPause(variable string) (time.Duration, error) {
	text := os.Getenv(variable)
	if text == "" {
		return 0, nil
	}

	pause, err := time.ParseDuration(text)
	if err != nil || pause < 0 {
		return 0, terminal.UsageError(fmt.Sprintf("%s is %q; set it to a duration such as 10s, or to 0", variable, text))
	}
	return cmp.Or(pause, -1), nil
}

// IsBlocked reports whether Commit timed out on a hook or a wave that may still succeed.
func (c *Change) IsBlocked() bool { return c.isBlocked }

// Finish waits for readiness, runs the post-apply hooks and prunes. It follows Commit.
func (c *Change) Finish(ctx context.Context) error {
	err := c.printCrashesDuring(ctx, c.run.Execute)
	if err == nil && c.announces {
		c.printSuccess()
	}

	isInterrupted := errors.Is(err, context.Canceled) && !errors.As(err, new(*apply.HookError)) && !isRollback(err)
	if c.announces && isInterrupted {
		return diag.List{{
			Code: "INTERRUPTED", Message: fmt.Sprintf("stopped waiting; the change at revision %d remains applied, and the rollout continues", c.Revision()),
			Hint: fmt.Sprintf("see 'writ get all -n %[2]s'; apply again to finish it, or 'writ rollback %[1]s -n %s%s' reverts it", c.Plan.Release, c.Plan.Namespace, c.Plan.Target.FormatFlag()),
		}}
	}
	return c.explainRunError(err)
}

func isRollback(err error) bool { return errors.As(err, new(*apply.RollbackError)) }

// reportStage prints the end of a stage, of the apply or of its rollback.
func (c *Change) reportStage(ctx context.Context, r *apply.Run, phase apply.Phase, err error) {
	c.shown.reset()
	prints := c.announces && c.options.Output == ""
	if pending := new(apply.WaitError); errors.As(err, &pending) {
		c.crashes.printFailing(ctx, pending.Pending)
	}
	if hook := new(apply.HookError); errors.As(err, &hook) && errors.Is(hook, context.DeadlineExceeded) {
		c.crashes.printFailing(ctx, []apply.Progress{{Key: hook.Key}})
	}
	if wave := new(apply.WaveError); errors.As(err, &wave) {
		if pending := new(apply.WaitError); errors.As(wave.Err, &pending) {
			c.crashes.printFailing(ctx, pending.Pending)
		}
	}
	if err != nil || phase == apply.PhasePrune {
		for _, warning := range r.Warnings {
			c.ui.Step("warning", "%s", warning)
		}
	}
	switch {
	case err != nil:
	case phase == apply.PhaseRollback:
		c.ui.Step("rollback", "the apply failed; restoring revision %d", r.Plan.Rollback)
		if prints {
			r.Plan.Print(c.ui.Out, c.ui.Color)
		}
		c.deliverRestoredImages(ctx, r.Plan)
	case phase == apply.PhaseApply:
		if hasWritten := r.Result.Release > 0; prints && hasWritten {
			fmt.Fprintf(c.ui.Out, "wrote the changes%s\n", describeCommit(r.Plan))
		}
	case phase == apply.PhasePrune:
		for _, p := range r.Unpruned {
			c.ui.Step("warning", "%s is not deleted yet: %s; apply again to prune it", p.Key, p.Status.Message)
		}
	}
	if phase == apply.PhaseWait {
		for _, p := range r.Unconfirmed {
			c.ui.Step("warning", "%s is not confirmed: %s", p.Key, p.Status.Message)
		}
	}
	if r.Lag != nil && (err != nil || phase == apply.PhasePrune) {
		c.ui.Step("warning", "%s", r.Lag.Describe())
	}
}

func describeCommit(p *apply.Plan) string {
	if !p.Target.IsTransactional() {
		return ", object by object"
	}
	if p.HasWaves() {
		return ", wave by wave"
	}
	if p.HasCanaries() {
		return ", after its canary"
	}
	return " in one transaction"
}

const remainsApplied = "; the changes remain applied"

// explainRunError turns the error of a Run into diagnostics.
func (c *Change) explainRunError(err error) error {
	var pending *apply.WaitError
	switch {
	case errors.As(err, &c.rollback):
		back := c.rollback
		causes := diag.From(c.explainRunError(back.Cause))
		if back.Revision > 0 && back.Err == nil {
			causes = slices.DeleteFunc(causes, func(d diag.Diagnostic) bool { return d.Code == "PARTIAL" })
			for i := range causes {
				causes[i].Message = strings.TrimSuffix(causes[i].Message, remainsApplied)
			}
		}
		return slices.Concat(causes, diag.List{{Code: "ROLLBACK", Message: back.Describe()}}, diag.From(c.explainRunError(back.Err)))
	case errors.As(err, &pending) && errors.Is(err, apply.ErrFailed):
		return pending.Diagnostic("will not be ready" + remainsApplied)
	case pending != nil && pending.AwaitsOnlyDeletions():
		return pending.Diagnostic(fmt.Sprintf("the deletions are not complete after %s; they continue in the cluster", c.options.Timeout))
	case pending != nil:
		return pending.Diagnostic(fmt.Sprintf("not ready after %s%s", c.options.Timeout, remainsApplied))
	case errors.As(err, new(*apply.WaveError)), errors.As(err, new(*apply.CanaryError)), errors.As(err, new(*apply.LoginError)):
		return c.project.Locate(diag.From(err))
	case errors.Is(err, context.Canceled) && errors.As(err, new(*apply.HookError)):
		return c.project.Locate(diag.From(err)) // a plain cancellation is printed without details
	case err == nil || errors.Is(err, context.Canceled):
		return err
	}
	return c.project.Locate(err)
}
