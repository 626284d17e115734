package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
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
	return "push a fix, or delete " + k.String() + " to run it again"
}

// expiringJobInterval is how often a Job with a TTL is looked at, to see how it ends.
const expiringJobInterval = 5 * time.Second

// executeRun runs the stages. If a Job has failed and expired, it stops after the commit,
// as it would if the Job were still there.
func (p *pass) executeRun(ctx context.Context, run *apply.Run) error {
	waiting := &apply.WaitError{Cause: apply.ErrFailed}
	for _, k := range p.source.Status.Rollout.FailedJobs {
		if slices.Contains(p.plan.Finished, k) {
			status := converge.Status{State: converge.Failed, Message: "the job failed and is gone; change its document to run it again"}
			waiting.Pending = append(waiting.Pending, apply.Progress{Key: k, Status: status})
		}
	}
	if len(waiting.Pending) == 0 {
		return run.Execute(ctx)
	}
	return cmp.Or(run.ExecuteThrough(ctx, apply.PhaseApply), error(waiting))
}

func listFailedJobs(pending []apply.Progress) (keys []object.Key) {
	for _, x := range pending {
		if x.Status.State == converge.Failed && x.Key == api.Job.Key(x.Key.Namespace, x.Key.Name) {
			keys = append(keys, x.Key)
		}
	}
	return keys
}

// awaitsExpiringJob reports whether a Job with a TTL is still running.
func (p *pass) awaitsExpiringJob() bool {
	expiring := p.plan.Goal().Expiring
	return slices.ContainsFunc(p.unready, func(x apply.Progress) bool {
		return x.Status.State != converge.Failed && slices.Contains(expiring, x.Key)
	})
}
