package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// HookOptions control how hooks run.
type HookOptions struct {
	// Timeout limits the wait for each hook and, in [Apply], for readiness before
	// post-apply hooks. Zero means 5 minutes. A hook that times out keeps running, and
	// the next apply of the same documents waits for it again.
	Timeout time.Duration
	// Progress, if set, is called when a status changes, and before a failed hook is
	// deleted.
	Progress func(Progress)
	// DeferPost makes [Apply] return after the commit. The caller must then call
	// [RunPostHooks]. A [Run] ignores it.
	DeferPost bool
	// NoRetry reports a hook that has failed for the same documents instead of
	// running it again, as long as its object exists.
	NoRetry bool
}

// HookError reports that a hook failed or did not finish. In [PhasePre], only the
// plan's [PhasePrepare] stage was applied. In [PhasePost], the plan was committed.
type HookError struct {
	// Phase is the hook's phase.
	Phase Phase
	// Key identifies the hook.
	Key object.Key
	// Pos is the hook's source position, if known.
	Pos diag.Position
	// Err is the cause. It wraps [context.DeadlineExceeded] if the hook may still
	// succeed.
	Err error

	resumeHint string
}

// Error names the hook and says what was applied.
func (e *HookError) Error() string { return e.buildDiagnostics().Error() }

// Unwrap returns the error as a [diag.List].
func (e *HookError) Unwrap() error { return e.buildDiagnostics() }

// Is reports whether Err matches target.
func (e *HookError) Is(target error) bool { return errors.Is(e.Err, target) }

func (e *HookError) buildDiagnostics() diag.List {
	state, hint := "the release was not applied", cmp.Or(e.resumeHint, record.ResumeHint)
	switch e.Phase {
	case PhasePost:
		state = "the changes remain applied"
	case PhasePreDelete:
		state, hint = "nothing was deleted", "delete again to retry; "+skipHooksHint
	case PhasePostDelete:
		state, hint = "the release's record and what the hooks need are not deleted yet", "delete again to retry; "+skipHooksHint
	}
	return diag.List{{
		Code: "HOOK", Pos: e.Pos, Object: e.Key.String(),
		Message: fmt.Sprintf("%s hook: %v; %s", e.Phase, e.Err, state), Hint: hint,
	}}
}

const (
	hookPollInterval = 250 * time.Millisecond
	// minHookTTL, in seconds, keeps a finished Job until its result has been read.
	minHookTTL = 300
)

// hookRunner runs the hooks of one plan.
type hookRunner struct {
	HookOptions
	client api.Client
	plan   *Plan
	commit CommitOptions
	// next is the record that the plan writes.
	next api.ReleaseSpec
	// hooks have their objects as they are created.
	hooks map[Phase][]Hook
}

func newHookRunner(c api.Client, p *Plan, o CommitOptions) (*hookRunner, error) {
	if p.Record == nil || p.Record.Object.IsZero() {
		return nil, rejectPlan("", "", "the plan has hooks but no record")
	}
	next, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return nil, err
	}
	r := &hookRunner{HookOptions: *cmp.Or(o.Hooks, &HookOptions{}), client: c, plan: p, commit: o, next: next.Spec, hooks: map[Phase][]Hook{}}
	r.Timeout = cmp.Or(r.Timeout, defaultTimeout)
	if r.Progress == nil {
		r.Progress = func(Progress) {}
	}
	for _, phase := range []Phase{PhasePre, PhasePost, PhasePreDelete, PhasePostDelete} {
		for _, h := range p.ListHooks(phase) {
			if h.Object, err = r.buildObject(phase, h); err != nil {
				return nil, err
			}
			r.hooks[phase] = append(r.hooks[phase], h)
		}
	}
	return r, nil
}

// formatRun returns the value of api.AnnotationHookRun.
func (r *hookRunner) formatRun(phase Phase) string {
	return fmt.Sprintf("%s/%s/%d/%s/%s", r.plan.Namespace, r.plan.Release, r.next.Revision, phase, record.ShortDigest([]byte(r.plan.Digest)))
}

func (r *hookRunner) isCurrent(phase Phase, live object.Object) bool {
	return !live.IsZero() && live.Meta().Annotations[api.AnnotationHookRun] == r.formatRun(phase)
}

func (r *hookRunner) buildObject(phase Phase, h Hook) (o object.Object, err error) {
	if o = h.Object; o.IsZero() || o.Key() != h.Key || !hook.IsDisposable(o) {
		return o, rejectPlan(h.Key.String(), "", "the plan's hook has an invalid object")
	}
	if secret.Is(h.Key) && !h.fromPlanner {
		if o, err = findHookSecret(h.Key, r.commit); err != nil {
			return o, err
		}
	}
	tree := o.Tree()
	if ttl := findJobTTL(o); ttl != nil && *ttl < minHookTTL {
		err = unstructured.SetNestedField(tree, int64(minHookTTL), "spec", "ttlSecondsAfterFinished")
	}
	if err := cmp.Or(err, unstructured.SetNestedField(tree, r.formatRun(phase), "metadata", "annotations", api.AnnotationHookRun)); err != nil {
		return o, err
	}
	return object.FromTree(tree)
}

// runPhase runs hooks in order until one does not succeed.
func (r *hookRunner) runPhase(ctx context.Context, phase Phase) error {
	hooks := r.hooks[phase]
	if r.NoRetry { // before anything is created: earlier hooks may have been deleted
		for _, h := range hooks {
			live, err := request.Get(ctx, r.client, h.Key)
			if r.isCurrent(phase, live) && evaluateHook(live).State == converge.Failed {
				err = errors.New(evaluateHook(live).Message)
			}
			if err != nil {
				return &HookError{phase, h.Key, h.Pos, err, r.plan.formatResumeHint()}
			}
		}
	}
	for i, h := range hooks {
		status, err := r.runHook(ctx, phase, h)
		if err == nil && status.State == converge.Failed {
			err = errors.Join(errors.New(status.Message), r.deleteSucceeded(ctx, phase, hooks[:i]))
			if h.DeleteOnFailure {
				err = errors.Join(err, r.deleteCurrent(ctx, phase, h))
			}
		}
		if err != nil {
			return &HookError{phase, h.Key, h.Pos, err, r.plan.formatResumeHint()}
		}
	}
	return nil
}

// runHook starts a hook and waits until it has succeeded or failed.
func (r *hookRunner) runHook(ctx context.Context, phase Phase, h Hook) (last converge.Status, err error) {
	started, deadline := false, time.Now().Add(r.Timeout)
	err = wait.PollUntilContextCancel(ctx, hookPollInterval, true, func(ctx context.Context) (bool, error) {
		status := converge.Status{State: converge.Moving, Message: "deleting its previous run"}
		var err error
		if !started {
			started, err = r.startHook(ctx, phase, h)
		}
		if started && err == nil {
			status, err = r.readStatus(ctx, phase, h)
		}
		if request.IsUnanswered(err) {
			status.Message = err.Error()
		} else if err != nil {
			return false, err
		}
		if status != last {
			last = status
			r.Progress(Progress{Key: h.Key, Status: status})
		}
		ended := status.State == converge.Done || status.State == converge.Failed
		if !ended && time.Now().After(deadline) {
			return false, fmt.Errorf("not finished after %s (%s): %w", r.Timeout, status.Message, context.DeadlineExceeded)
		}
		return ended, nil
	})
	return last, err
}

// startHook creates a hook's object, unless an interrupted apply has done so. It
// returns false while the object of an earlier run is still there.
func (r *hookRunner) startHook(ctx context.Context, phase Phase, h Hook) (bool, error) {
	live, err := request.Get(ctx, r.client, h.Key)
	switch {
	case err != nil:
		return false, err
	case live.IsZero():
	case live.Meta().DeletionTimestamp != "":
		return false, nil
	case r.isCurrent(phase, live) && secret.Is(h.Key): // the run's digest does not cover its values
		err := r.send(ctx, api.Operation{Action: api.ActionApply, Object: h.Object, UID: live.Meta().UID, FieldManager: api.ManagerApply, Force: true})
		return err == nil, err
	case r.isCurrent(phase, live) && !mustRunAgain(phase, live):
		return true, nil
	case live.Meta().UID != h.Replaces && !isHookOf(live, r.plan.Namespace, r.plan.Release):
		return false, errors.New("an object of that name was created outside this release")
	default:
		return false, r.deleteObject(ctx, h, live)
	}
	if err := r.deleteEarlierRuns(ctx, h); err != nil {
		return false, err
	}
	err = r.send(ctx, api.Operation{Action: api.ActionCreate, Object: h.Object, FieldManager: api.ManagerApply})
	return err == nil, err
}

// mustRunAgain reports whether the result of an interrupted run cannot be used. That of a
// pre-delete hook, such as a backup, may be of any age.
func mustRunAgain(phase Phase, live object.Object) bool {
	state := evaluateHook(live).State
	return state == converge.Failed || state == converge.Done && phase == PhasePreDelete && (api.Job.Is(live) || api.Pod.Is(live))
}

func (r *hookRunner) readStatus(ctx context.Context, phase Phase, h Hook) (converge.Status, error) {
	live, err := request.Get(ctx, r.client, h.Key)
	if err != nil {
		return converge.Status{State: converge.Moving}, err
	}
	if !r.isCurrent(phase, live) {
		return converge.Status{}, errors.New("it was deleted before it finished")
	}
	status := evaluateHook(live)
	if status.State != converge.Done && api.Job.Is(live) {
		if explained, err := Look(ctx, r.client, []object.Key{h.Key}); err == nil && len(explained) > 0 {
			status = explained[0].Status // with the trouble of its pods
		}
	}
	return status, nil
}

// evaluateHook is converge.Of, except that a Job or Pod must run to completion
// and other kinds only have to exist.
func evaluateHook(live object.Object) converge.Status {
	if !api.Job.Is(live) && !api.Pod.Is(live) {
		return converge.Status{State: converge.Done}
	}
	s := converge.Of(live, converge.View{})
	switch phase, _, _ := unstructured.NestedString(live.Tree(), "status", "phase"); {
	case phase == "Failed":
		s.State = converge.Failed
	case s.State == converge.Done && phase != "Succeeded" && s.Reason != "Complete":
		s.State = converge.Moving
	}
	return s
}

func (r *hookRunner) deleteSucceeded(ctx context.Context, phase Phase, hooks []Hook) (err error) {
	for _, h := range slices.Backward(hooks) {
		if h.DeleteOnSuccess {
			err = errors.Join(err, r.deleteCurrent(ctx, phase, h))
		}
	}
	return err
}

func (r *hookRunner) deleteCurrent(ctx context.Context, phase Phase, h Hook) error {
	live, err := request.Get(ctx, r.client, h.Key)
	if !r.isCurrent(phase, live) {
		return err
	}
	return r.deleteObject(ctx, h, live)
}

func (r *hookRunner) deleteObject(ctx context.Context, h Hook, live object.Object) error {
	err := r.send(ctx, api.Operation{Action: api.ActionDelete, Object: h.Object, UID: live.Meta().UID, Propagation: "Background"})
	if err != nil && !request.IsWriteConflict(err) {
		return fmt.Errorf("delete hook %s: %w", h.Key, err)
	}
	return nil
}

func (r *hookRunner) send(ctx context.Context, op api.Operation) error {
	_, err := r.client.Transact(ctx, api.Transaction{Operations: []api.Operation{op}})
	return err
}
