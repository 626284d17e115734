package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// Apply prints the plan, asks for confirmation, and runs its stages.
func (c *Change) Apply(ctx context.Context, o Options) error {
	defer c.reportRollback(ctx)

	out, err := c.confirmAndRun(ctx, o)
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

func (c *Change) printPlan(o Options) {
	if o.Output == "" && !o.HidePlan {
		c.Plan.Print(c.ui.Out, c.ui.Color)
	}
}

// confirmAndRun is Apply with a result for each way in which it can end.
func (c *Change) confirmAndRun(ctx context.Context, o Options) (out outcome, err error) {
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
	if _, err = c.Commit(ctx, o); err == nil {
		err = c.Finish(ctx)
	}
	if c.result != nil {
		out.setResult(c.result)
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
	c.follow(c.Plan)
	options := apply.CommitOptions{
		Bundle: c.bundle, Server: c.server, KeepRevisions: o.KeepRevisions, Accept: slices.Concat(o.Accept, c.answered), Command: c.formatCommand(),
		Timeout: max(o.Timeout, time.Nanosecond), NoWait: o.NoWait, Settle: settle, NetworkDelay: networkDelay, AllowsSelfSigned: o.AllowsSelfSigned,
		Progress: func(p apply.Progress) { c.showProgress(ctx, p) }, Report: c.reportPhase,
	}
	if o.RollbackOnFailure {
		options.Rollback = &apply.RollbackOptions{Options: c.completeOptions(o.Options), Report: c.reportRollbackPlan}
	}

	c.run = apply.NewRun(c.Cluster.Client, c.Plan, options)
	err = c.execute(ctx, c.run.Commit)
	return c.result.Revision, err
}

// IsBlocked reports whether Commit timed out on a hook or a wave that may still succeed.
func (c *Change) IsBlocked() bool {
	return c.result != nil && c.result.Status == apply.Pending && c.result.Rollback == nil
}

// Finish waits for readiness, runs the post-apply hooks and prunes. It follows Commit.
func (c *Change) Finish(ctx context.Context) error {
	err := c.execute(ctx, c.run.Finish)
	if err == nil && c.announces {
		c.printSuccess()
	}
	return err
}

// execute runs a part of the apply, and sets c.result.
func (c *Change) execute(ctx context.Context, part func(context.Context) *apply.Result) error {
	return c.printCrashesDuring(ctx, func(ctx context.Context) error {
		c.result = part(ctx)
		if errors.Is(c.result.Err, context.Canceled) {
			return c.result.Err
		}
		return c.project.Locate(c.result.Err)
	})
}

// showProgress prints a status, and the output of a hook or a canary that has failed.
func (c *Change) showProgress(ctx context.Context, p apply.Progress) {
	if p.IsHook {
		c.crashes.addObject(p.Key)
	}
	if !c.isRoutine(p) {
		c.shown.update(p)
	}

	switch {
	case p.Status.State != converge.Failed:
	case p.IsHook:
		c.crashes.printFailing(ctx, []apply.Progress{p})
	case p.Status.Reason == apply.ReasonCanary:
		c.printCanaryLogs(ctx, p.Key)
	}
}

// isRoutine reports whether a status is about a generated object, and says only that it comes or goes.
func (c *Change) isRoutine(p apply.Progress) bool {
	if c.running.ShowsDetails || p.Status.State.Trouble() || !p.Event.IsZero() {
		return false
	}
	if secret.Is(p.Key) && p.Status.State == converge.Moving && p.Status.Reason == "" {
		return false // it explains a wait for credentials
	}
	return c.generated[p.Key]
}

// follow makes p the plan whose progress is shown.
func (c *Change) follow(p *apply.Plan) {
	c.running = p
	c.generated = map[object.Key]bool{}
	for _, o := range p.Objects {
		c.generated[o.Key] = o.Generated
	}
	for _, k := range p.ListDeferred() {
		_, isListed := c.generated[k]
		c.generated[k] = c.generated[k] || !isListed // what only the old pods had
	}
}

// reportPhase prints the end of a phase, of the apply or of its rollback.
func (c *Change) reportPhase(ctx context.Context, r *apply.Result) {
	c.shown.reset()
	if r.Status == apply.Running {
		if hasWritten := r.Step.Phase == apply.PhaseApply && r.Release > 0; hasWritten && c.printsSteps() {
			fmt.Fprintf(c.ui.Out, "wrote the changes%s\n", describeCommit(c.running))
		}
		return
	}

	isPrinted := func(p apply.Progress) bool {
		return p.IsHook && r.Status == apply.Failed || p.Status.Reason == apply.ReasonCanary
	}
	if r.Status == apply.Pending || r.Status == apply.Failed {
		c.crashes.printFailing(ctx, slices.DeleteFunc(slices.Clone(r.Pending), isPrinted))
	}

	for _, p := range r.Unconfirmed {
		c.ui.Step("warning", "%s is not confirmed: %s", p.Key, p.Status.Message)
	}
	for _, warning := range r.Warnings {
		c.ui.Step("warning", "%s", warning)
	}
	for _, p := range r.Unpruned {
		if r.Status == apply.Succeeded {
			c.ui.Step("warning", "%s is not deleted yet: %s; apply again to prune it", p.Key, p.Status.Message)
		}
	}
	if r.Lag != nil {
		c.ui.Step("warning", "%s", r.Lag.Describe())
	}
}

func (c *Change) printsSteps() bool { return c.announces && c.options.Output == "" }

// reportRollbackPlan announces the rollback of a failed apply.
func (c *Change) reportRollbackPlan(ctx context.Context, back *apply.Plan) {
	c.follow(back)
	clear(c.shown.done)
	c.ui.Step("rollback", "the apply failed; restoring revision %d", back.Rollback)
	if c.printsSteps() {
		back.Print(c.ui.Out, c.ui.Color)
	}
	c.deliverRestoredImages(ctx, back)
}

// readPause returns the duration in an environment variable, as apply.CommitOptions spells it.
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
