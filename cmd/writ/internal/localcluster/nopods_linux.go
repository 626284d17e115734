package localcluster

import (
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

// timeoutWithoutPods is enough for hooks and waves that need no pod. The others never finish.
const timeoutWithoutPods = 3 * time.Second

func newNoPodsError(summary string, r *sandbox.Restriction) error {
	return diag.List{{Code: "NOPODS", Message: summary + ": " + r.Cause, Hint: r.Fix}}
}

func printRestriction(ui *terminal.Printer, r *sandbox.Restriction) {
	ui.Step("warning", "no pod will run: %s", r.Cause)
	ui.Step("fix", "%s", r.Fix)
	ui.Step("note", "starting only the control plane, with the web page and the graph")
}

// commitWithoutPods applies a change as far as that is possible without pods. Hooks and
// waves are not skipped: with --data, a later run must still run them in order.
func commitWithoutPods(ctx context.Context, ui *terminal.Printer, change *deploy.Change, consent apply.Consent) error {
	revision, err := change.Commit(ctx, deploy.Options{Timeout: timeoutWithoutPods}, consent)
	if change.IsBlocked() && ctx.Err() == nil {
		ui.Step("blocked", "applied only in part: the rest waits for a hook or a wave, and no pod runs")
		return nil
	}
	if err != nil {
		return err
	}

	ui.Step("applied", "revision %d, but no pod runs", revision)
	defersDeletions := slices.ContainsFunc(change.Plan.Objects, func(o apply.ObjectPlan) bool { return o.Deferred })
	if defersDeletions || len(change.Plan.ListHooks(apply.PhasePost)) > 0 {
		ui.Step("blocked", "post-apply hooks and deferred deletions wait for running pods")
	}
	return nil
}
