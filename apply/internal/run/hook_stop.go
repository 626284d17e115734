package run

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
)

// maxHookStopWait keeps a pod on an unreachable node from blocking a rollback.
const maxHookStopWait = time.Minute

// stopHookStep deletes a running hook, and waits until its pods have ended.
type stopHookStep struct {
	*session
	plan.RunningHook
	// deadline is set once the hook is deleted.
	deadline time.Time
	// pod is one that still runs.
	pod string
}

func (r *Run) listStopTasks(s plan.Step) (tasks []task) {
	if r.plan.Rollback > 0 {
		tasks = append(tasks, task{action: once(r.recordRollbackStart)})
	}
	for _, h := range s.Stopped {
		timeout := noTimeout
		if h.MustStop {
			timeout = r.options.Timeout
		}
		tasks = append(tasks, task{&stopHookStep{session: r.session, RunningHook: h}, timeout})
	}
	return tasks
}

// recordRollbackStart keeps a Source from restarting a hook while the rollback waits for its pods.
func (r *Run) recordRollbackStart(ctx context.Context) error {
	if r.plan.Record == nil {
		return nil
	}

	return r.journal.Edit(ctx, func(spec *api.ReleaseSpec) {
		spec.Journal.Rollback = r.plan.Rollback
		spec.Journal.By = r.journal.Next.AppliedBy
	})
}

func (s *stopHookStep) advance(ctx context.Context) (status, error) {
	if s.deadline.IsZero() {
		if err := s.deleteHook(ctx); err != nil {
			return status{}, err
		}
		s.result.Warnings.Add(fmt.Sprintf("hook %s was stopped, but what it did until then is not undone", s.Key))

		s.deadline = time.Now().Add(min(s.options.Timeout, maxHookStopWait))
		s.options.Progress(Progress{Key: s.Key, Status: converge.Status{State: converge.Moving, Message: "waiting for its pods to stop"}})
	}

	pod, err := hook.FindRunningPod(ctx, s.client, s.Key.Namespace, s.UID)
	switch {
	case ctx.Err() != nil:
		return status{}, ctx.Err()
	case err != nil && s.MustStop && !apierrors.IsForbidden(err):
		return status{}, fmt.Errorf("read the pods of hook %s: %w", s.Key, err)
	case err != nil:
		s.result.Warnings.Add(fmt.Sprintf("hook %s was deleted, but it is unknown whether its pods have stopped: %v", s.Key, err))
	case pod == "":
		s.options.Progress(Progress{Key: s.Key, Status: converge.Status{State: converge.Done, Message: "stopped"}})
	case s.MustStop || time.Now().Before(s.deadline):
		s.pod = pod
		unknown := waitFor(hookPollInterval, newProgress(s.Key, converge.Moving, "waiting for its pods to stop"))
		unknown.cause = errors.New("it was deleted, but its pod " + pod + " has not stopped yet")
		return unknown, nil
	default:
		s.result.Warnings.Add(fmt.Sprintf("hook %s was deleted, but its pod %s may still be running", s.Key, pod))
	}
	return passed, nil
}

func (s *stopHookStep) deleteHook(ctx context.Context) error {
	live, err := request.Get(ctx, s.client, s.Key)
	if err != nil {
		return err
	}
	if !live.IsZero() && live.Meta().UID == s.KeptUID {
		return nil
	}

	var planned []hook.Planned
	for _, step := range s.plan.Steps {
		for _, h := range step.Hooks {
			run := plan.IdentifyHookRun(s.plan.Ref, s.plan.Digest, s.journal.Next.Revision, step.Phase)
			planned = append(planned, hook.Planned{Key: h.Key, Run: run, Replaces: h.Replaces})
		}
	}
	if !hook.MayStop(live, s.plan.Namespace, s.plan.Release, planned) {
		return nil
	}
	if live.Meta().UID != s.UID {
		return &journal.StaleError{Moved: []journal.Moved{{Key: s.Key, What: "was started again by another apply"}}}
	}

	return (&hookStep{session: s.session, phase: plan.PhasePrepare}).deleteObject(ctx, live)
}
