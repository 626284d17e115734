package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// hookTimeout is how long a pass waits for a hook Job. The next pass resumes it.
const hookTimeout = 5 * time.Second

// reportHook records a hook that is still running or has failed.
func (p *pass) reportHook(err *apply.HookError) {
	switch s := &p.source.Status; {
	case err.Phase == apply.PhasePost:
		p.recordRevision(s)
	case p.release.Spec.Rollback > 0:
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	if errors.Is(err, context.DeadlineExceeded) {
		p.fail(api.SourceApplied, Progressing, true, fmt.Errorf("waiting for hook %s", err.Key))
		return
	}
	list := slices.Clone(diag.From(err))
	list[0].Hint = formatRetryHint(err.Key)
	p.fail(api.SourceApplied, reasonHook, false, p.rendering.Locate(list))
}

// formatRetryHint says how to continue after an object has failed. Sync does not run
// a failed Job or Pod again while it exists.
func formatRetryHint(k object.Key) string {
	if k != api.Job.Key(k.Namespace, k.Name) && k != api.Pod.Key(k.Namespace, k.Name) {
		return "push a fix"
	}

	logs := fmt.Sprintf("writ logs %s/%s -n %s", strings.ToLower(k.Kind), k.Name, k.Namespace)
	return "read its output with '" + logs + "'; then push a fix, or delete " + k.String() + " to run it again"
}

// executeRun runs the stages. It stops after the commit if a Job has failed and expired
// under a version of Writ that kept this in the status instead of the journal.
func (p *pass) executeRun(ctx context.Context, run *apply.Run) error {
	rollout := p.source.Status.Rollout
	rollout.FailedJobs = slices.DeleteFunc(slices.Clone(rollout.FailedJobs), func(k object.Key) bool { return !slices.Contains(p.plan.Finished, k) })

	waiting := &apply.WaitError{Cause: apply.ErrFailed}
	for _, k := range rollout.FailedJobs {
		status := converge.Status{State: converge.Failed, Message: "the job failed and is gone; change its document to run it again"}
		waiting.Pending = append(waiting.Pending, apply.Progress{Key: k, Status: status})
	}
	if len(waiting.Pending) == 0 {
		return run.Execute(ctx)
	}
	return cmp.Or(run.ExecuteThrough(ctx, apply.PhaseApply), error(waiting))
}
