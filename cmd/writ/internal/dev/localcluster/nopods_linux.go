package localcluster

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

// timeoutWithoutPods is enough for hooks and waves that need no pod. The others never finish.
const timeoutWithoutPods = 3 * time.Second

func newNoPodsError(summary string, r *sandbox.Restriction) error {
	return diag.List{{Code: "NOPODS", Message: summary + ": " + r.Cause, Hint: r.Fix}}
}

func newUpError(summary string, r *sandbox.Restriction) error {
	return newNoPodsError(summary, &sandbox.Restriction{Cause: r.Cause, Fix: r.Fix + "; or " + contextRemedy})
}

func printRestriction(ui *terminal.Printer, r *sandbox.Restriction) {
	ui.Step("warning", "no pod will run: %s", r.Cause)
	ui.Step("fix", "%s", r.Fix)
	ui.Step("or", "%s", contextRemedy)
	ui.Step("note", "starting only the control plane, with the web page and the graph")
}

// markPodsStopped keeps the pods of an earlier run from being shown as running. Their
// status is otherwise kept, for the agent of a later run.
func markPodsStopped(ctx context.Context, c api.Client, node string, r *sandbox.Restriction) error {
	selector := "status.phase!=Succeeded,status.phase!=Failed,spec.nodeName=" + node
	list, err := c.List(ctx, api.Pod, api.ListOptions{FieldSelector: selector})
	if err != nil {
		return err
	}

	for _, item := range list.Items {
		pod, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return err
		}
		if pod.Status.Reason != "" { // such as Evicted
			continue
		}

		pod = pod.DeepCopy()
		pod.ResourceVersion = "" // no agent competes for the status
		pod.Status.Reason = server.ReasonNoNode
		pod.Status.Message = "no pod can run: " + r.Cause
		marked, err := api.Encode(api.Pod, pod)
		if err != nil {
			return err
		}

		if _, err := c.UpdateStatus(ctx, marked); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("mark %s as stopped: %w", item.Key(), err)
		}
	}
	return nil
}

// commitWithoutPods applies a change as far as that is possible without pods. Hooks and
// waves are not skipped: with --data, a later run must still run them in order.
func commitWithoutPods(ctx context.Context, ui *terminal.Printer, change *deploy.Change, o deploy.Options) error {
	o.Timeout = timeoutWithoutPods
	_, err := change.Commit(ctx, o)
	if change.IsBlocked() && ctx.Err() == nil {
		ui.Step("blocked", "applied only in part: the rest waits for a hook or a wave, and no pod runs")
		return nil
	}
	if err != nil {
		return err
	}

	ui.Step("applied", "revision %d, but no pod runs", change.Revision())
	if len(change.Plan.ListDeferred()) > 0 || len(change.Plan.ListHooks(apply.PhasePost)) > 0 {
		ui.Step("blocked", "post-apply hooks and deferred deletions wait for running pods")
	}
	return nil
}
