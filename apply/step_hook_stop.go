package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
)

// maxHookStopWait keeps a pod on an unreachable node from blocking a rollback.
const maxHookStopWait = time.Minute

// stopHookStep deletes a running hook, and waits until its pods have ended.
type stopHookStep struct {
	*Run
	RunningHook
	// deadline is set once the hook is deleted.
	deadline time.Time
}

func (r *Run) listStopHookSteps() (steps []step) {
	if r.Plan.Rollback > 0 && len(r.Plan.StoppedHooks) > 0 {
		steps = append(steps, step{phase: PhasePrepare, action: once(r.recordRollbackStart)})
	}
	for _, h := range r.Plan.StoppedHooks {
		steps = append(steps, step{phase: PhasePrepare, action: &stopHookStep{Run: r, RunningHook: h}, timeout: noTimeout})
	}
	return steps
}

// recordRollbackStart keeps a Source from restarting a hook while the rollback waits for its pods.
func (r *Run) recordRollbackStart(ctx context.Context) error {
	if r.Plan.Record == nil {
		return nil
	}

	return r.journal.edit(ctx, func(spec *api.ReleaseSpec) {
		spec.Journal.Rollback = r.Plan.Rollback
		spec.Journal.By = r.journal.next.AppliedBy
	})
}

func (s *stopHookStep) advance(ctx context.Context) (status, error) {
	if s.deadline.IsZero() {
		if err := s.deleteHook(ctx); err != nil {
			return status{}, err
		}
		s.warnOnce(fmt.Sprintf("hook %s was stopped, but what it did until then is not undone", s.Key))

		timeout := s.options.Timeout
		if !s.MustStop {
			timeout = min(timeout, maxHookStopWait)
		}
		s.deadline = time.Now().Add(timeout)
		s.options.Progress(Progress{Key: s.Key, Status: converge.Status{State: converge.Moving, Message: "waiting for its pods to stop"}})
	}

	pod, err := hook.FindRunningPod(ctx, s.client, s.Key.Namespace, s.UID)
	switch {
	case ctx.Err() != nil:
		return status{}, ctx.Err()
	case err != nil && s.MustStop && !apierrors.IsForbidden(err):
		return status{}, fmt.Errorf("read the pods of hook %s: %w", s.Key, err)
	case err != nil:
		s.warnOnce(fmt.Sprintf("hook %s was deleted, but it is unknown whether its pods have stopped: %v", s.Key, err))
	case pod == "":
		s.options.Progress(Progress{Key: s.Key, Status: converge.Status{State: converge.Done, Message: "stopped"}})
	case time.Now().Before(s.deadline):
		return retryAfter(hookPollInterval, nil), nil
	case s.MustStop:
		return status{}, s.buildError(pod)
	default:
		s.warnOnce(fmt.Sprintf("hook %s was deleted, but its pod %s may still be running", s.Key, pod))
	}
	return passed, nil
}

func (s *stopHookStep) buildError(pod string) error {
	pre, _ := s.Plan.findHookPhases()
	return &HookError{
		Phase: pre, Key: s.Key, Err: &hookStopError{pod: pod}, hasRolloutPolicies: s.addsRolloutPolicies(),
		resumeHint: fmt.Sprintf("%s; if its node is down, run 'kubectl delete pod %s -n %s --force'", s.Plan.formatResumeHint(), pod, s.Key.Namespace),
	}
}

func (s *stopHookStep) deleteHook(ctx context.Context) error {
	live, err := request.Get(ctx, s.client, s.Key)
	if err != nil {
		return err
	}
	if !live.IsZero() && live.Meta().UID == s.KeptUID {
		return nil
	}

	// The plan may also prune it, or replace it with an ordinary object.
	s.rest.Objects = slices.DeleteFunc(s.rest.Objects, func(o ObjectPlan) bool { return o.Key == s.Key && o.Action == Delete })
	if o := s.findPending(s.Key); o != nil && o.Action == Replace {
		o.Action = Create
		o.Base = nil
	}

	if !hook.MayStop(live, s.Plan.Namespace, s.Plan.Release, s.Plan.listPlannedHooks(s.journal.next.Revision)) {
		return nil
	}
	if live.Meta().UID != s.UID {
		return &StaleError{Moved: []Moved{{Key: s.Key, What: "was started again by another apply"}}}
	}

	return (&hookStep{Run: s.Run, phase: PhasePrepare}).deleteObject(ctx, live)
}
