package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// awaitStep passes when a goal is reached.
type awaitStep struct {
	client api.Client
	goal   wait.Goal
	// timeout is that of the step. Without one, the objects are read instead of watched.
	timeout  time.Duration
	progress func(Progress)
	// observe, if set, gets every result.
	observe func(context.Context, wait.Result)
	watcher *wait.Watcher
	last    status
}

func (s *awaitStep) advance(ctx context.Context) (status, error) {
	result, err := s.check(ctx)
	if err != nil {
		return s.last, cmp.Or(ctx.Err(), err)
	}
	if s.observe != nil {
		s.observe(ctx, result)
	}

	if failed := selectProgress(result, Progress.hasFailed); len(failed) > 0 {
		return status{verdict: api.VerdictFailed, pending: failed, unread: result.Unread}, nil
	}
	pending := selectProgress(result, Progress.isPending)
	if len(pending) == 0 {
		return passed, nil
	}

	unknown := waitFor(0, pending...)
	unknown.unread = result.Unread
	if s.watcher != nil {
		unknown.changed = s.watcher.Changed()
	}
	if !result.Recheck.IsZero() {
		unknown.pause = max(time.Until(result.Recheck), time.Millisecond)
	}
	s.last = unknown
	return unknown, nil
}

func (s *awaitStep) check(ctx context.Context) (_ wait.Result, err error) {
	if s.timeout == 0 {
		return wait.Look(ctx, s.client, s.goal)
	}

	if s.watcher == nil {
		s.goal.Deadline = time.Now().Add(s.timeout)
		s.watcher, err = wait.Watch(ctx, s.client, s.goal, func(p wait.Progress) {
			if p.Status.Reason == wait.ReasonNodesBehind && p.Status.State != converge.Done {
				p.Status.Reason = "" // an ordinary step, which the message explains
			}
			s.progress(convertProgress(p))
		})
		if err != nil {
			return wait.Result{}, err
		}
	}
	return s.watcher.Check(ctx)
}

func (s *awaitStep) close() {
	if s.watcher != nil {
		s.watcher.Close()
		s.watcher = nil
	}
}

// await returns a step that also notes what later steps need of the statuses.
func (r *session) await(goal wait.Goal, timeout time.Duration) *awaitStep {
	goal.Settle = r.options.Settle
	goal.AllowsSelfSigned = r.options.AllowsSelfSigned
	unblock := newUnblocker(r)

	observe := func(ctx context.Context, result wait.Result) {
		for _, s := range result.Statuses {
			p := convertProgress(s)
			unblock.observe(ctx, p)

			if !p.isUnverified() {
				r.result.Unverified = slices.DeleteFunc(r.result.Unverified, func(known Progress) bool { return known.Key == p.Key })
			}

			switch {
			case p.isUnverified() && !slices.ContainsFunc(r.result.Unverified, func(known Progress) bool { return known.Key == p.Key }):
				r.result.Unverified = append(r.result.Unverified, p)
			case manifest.HasKind(p.Key, api.Job):
				r.jobs[p.Key] = p.Status
			case p.Status.Reason == wait.ReasonNodesBehind && !p.isPending():
				r.audience.lags = true
			}
		}
	}
	return &awaitStep{client: r.client, goal: goal, timeout: timeout, progress: r.options.Progress, observe: observe}
}

func selectProgress(result wait.Result, matches func(Progress) bool) (selected []Progress) {
	for _, p := range result.Statuses {
		if matches(convertProgress(p)) {
			selected = append(selected, convertProgress(p))
		}
	}
	return selected
}

// buildGoal returns what a step waits for.
func (r *session) buildGoal(s plan.Step) wait.Goal {
	g := NewGoal(r.client, s.Ready)
	g.NeedsCurrentInstances = r.plan.ChangesClass()
	g.Expiring = s.Jobs
	g.GoneUIDs = map[object.Key]string{}

	// On Kubernetes, Events may be stored with revisions of their own, and have whole seconds.
	if r.plan.Target.ServesWritKinds() {
		g.Since = r.plan.Revision
	} else {
		g.NotBefore = time.Now().Add(-min(time.Since(r.plan.Created), time.Minute)).Truncate(time.Second)
	}

	isForRelease := s.Kind == plan.StepAwaitReady && (s.Phase == plan.PhaseWait || s.Phase == plan.PhasePrune)
	blocks := !r.isResumable() && !r.options.NoWait
	retained := r.plan.FindStep(plan.StepCommit, plan.PhaseApply).Retained
	for _, o := range r.plan.Objects {
		if o.Action == plan.Delete || o.Terminating {
			g.GoneUIDs[o.Key] = o.Base.UID

			// Without blocking, only the deletions that the next plan remembers can be waited for.
			isRemembered := o.Terminating || slices.Contains(retained, o.Key)
			if slices.Contains(s.Gone, o.Key) && (blocks || isRemembered || !isForRelease) {
				g.Gone = append(g.Gone, o.Key)
			}
		}
		if isForRelease && blocks && r.awaitsNodes() && manifest.HasKind(o.Key, api.DependencyKind) && changesSpec(o) {
			g.Spreading = append(g.Spreading, o.Key)
		}
	}

	if isForRelease { // they must not hold back a wave
		g.Approvals = r.plan.MissingApprovals
	}
	return g
}

// NewGoal returns the goal that some objects are ready.
func NewGoal(c api.Client, ready []object.Key) wait.Goal {
	served := state.NewKinds(c, nil)
	return wait.Goal{Done: ready, FindKind: served.FindServed, ListKinds: served.List}
}

// Look checks each object once, and returns the status of those that are missing or not ready.
func Look(ctx context.Context, c api.Client, objects []object.Key) ([]Progress, error) {
	result, err := wait.Look(ctx, c, NewGoal(c, objects))
	return selectProgress(result, Progress.isPending), err
}

// errScope is the cause of a Run that has found a new kind to have another scope than its plan
// assumed. The next plan knows the kind.
var errScope = errors.New("its kind has turned out to have no namespaces")

// kindsStep passes once the cluster serves the kinds of some objects.
type kindsStep struct {
	*session
	keys  []object.Key
	pause time.Duration
}

func (s *kindsStep) advance(ctx context.Context) (status, error) {
	served := state.NewKinds(s.client, nil)
	var pending []Progress
	for _, k := range s.keys {
		kind, isServed, err := served.FindServed(ctx, k)
		switch {
		case err != nil && !errors.As(err, new(*api.IncompleteDiscoveryError)):
			return status{}, err
		case !isServed:
			pending = append(pending, newProgress(k, converge.Moving, "the cluster does not serve its kind yet"))
			s.options.Progress(pending[len(pending)-1])
		case !kind.Namespaced:
			return status{}, fmt.Errorf("%s: %w", k, errScope)
		}
	}

	if len(pending) == 0 {
		return passed, nil
	}
	s.pause = growPause(s.pause)
	return waitFor(s.pause, pending...), nil
}

// unblocker deletes the pods that keep a StatefulSet from its new template.
// Kubernetes waits for such a pod to become ready before it replaces it.
type unblocker struct {
	client   api.Client
	progress func(Progress)
	// tried has the UIDs of the pods so far.
	tried map[string]bool
	// handled has the statuses so far, each of which names a pod.
	handled map[converge.Status]bool
}

func newUnblocker(r *session) unblocker {
	return unblocker{r.client, r.options.Progress, map[string]bool{}, map[converge.Status]bool{}}
}

// observe acts on the status of an object that is waited for. If it fails, the
// status still names the pod to delete.
func (u unblocker) observe(ctx context.Context, p Progress) {
	if p.Status.Reason != converge.ReasonOutdatedPod || u.handled[p.Status] {
		return
	}
	u.handled[p.Status] = true

	set, err := request.Get(ctx, u.client, p.Key)
	if err != nil || set.IsZero() {
		return
	}
	pods, _ := request.ListVisible(ctx, u.client, api.Pod, p.Key.Namespace)
	for _, pod := range converge.ListBlockingPods(set, converge.View{Objects: pods}) {
		u.deletePod(ctx, pod)
	}
}

func (u unblocker) deletePod(ctx context.Context, pod object.Object) {
	uid := pod.Meta().UID
	if u.tried[uid] {
		return
	}
	u.tried[uid] = true
	status := converge.Status{State: converge.Done, Reason: "Deleted", Message: "deleted, because it blocked the rollout"}
	if err := u.client.Delete(ctx, pod.Key(), uid); request.IsWriteConflict(err) {
		return // its controller was faster
	} else if err != nil {
		status = converge.Status{State: converge.Stuck, Message: fmt.Sprintf("cannot be deleted: %v", err)}
	}
	u.progress(Progress{Key: pod.Key(), Status: status})
}

func convertProgress(p wait.Progress) Progress {
	return Progress{Key: p.Key, Status: p.Status, Event: p.Event}
}
