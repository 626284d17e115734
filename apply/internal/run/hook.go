package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
)

const (
	hookPollInterval = 250 * time.Millisecond
	// minHookTTL, in seconds, keeps a finished Job until its result has been read.
	minHookTTL = 300
)

// hookStep runs one hook. The result of a Job or Pod goes into the journal before its
// object is deleted, so a hook that has passed does not run again for the same revision.
type hookStep struct {
	*session
	plan.Hook
	phase plan.Phase
	// peers are all hooks of the phase, in order.
	peers []*hookStep

	// blamed is the hook that the last status is about: this one, or a later one that has failed.
	blamed    plan.Hook
	isStarted bool
	last      converge.Status
}

func (r *session) buildHookSteps(phase plan.Phase) (hooks []*hookStep) {
	for _, h := range r.plan.ListHooks(phase) {
		hooks = append(hooks, &hookStep{session: r, Hook: h, blamed: h, phase: phase})
	}
	for _, h := range hooks {
		h.peers = hooks
	}
	return hooks
}

// listHookTasks runs the hooks of a step one at a time, and then deletes those that ask for it.
func (r *Run) listHookTasks(s plan.Step) (tasks []task) {
	hooks := r.buildHookSteps(s.Phase)
	for _, h := range hooks {
		tasks = append(tasks, task{h, r.options.Timeout})
	}

	tasks = append(tasks, task{action: once(func(ctx context.Context) error { return deleteSucceeded(ctx, hooks) })})
	if s.Phase == plan.PhasePost || s.Phase == plan.PhasePostDelete {
		tasks = append(tasks, task{action: once(r.endHooks)})
	}
	return tasks
}

// registerHooks lists the pre-apply hooks before they exist, so that a later plan can
// prune them even if they never become part of a revision.
func (r *session) registerHooks(j *api.ReleaseJournal) {
	for _, h := range r.buildHookSteps(plan.PhasePre) {
		if h.findVerdict(*j) == api.VerdictUnknown {
			h.setVerdict(j, api.VerdictUnknown)
		}
	}
}

func (r *Run) endHooks(ctx context.Context) error {
	return r.journal.Edit(ctx, func(spec *api.ReleaseSpec) {
		for _, h := range r.plan.ListHooks(plan.PhasePost) {
			hook.MarkFinished(spec, h.Key)
		}
		record.EndHooks(spec)
	})
}

func (h *hookStep) advance(ctx context.Context) (status, error) {
	if h.last.State == "" {
		if known, err := h.recallResult(ctx); err != nil || known.verdict != api.VerdictUnknown {
			return known, err
		}
	}

	current, err := h.observe(ctx)
	if request.IsUnanswered(err) && ctx.Err() == nil {
		current = converge.Status{State: converge.Moving, Message: err.Error()}
	} else if err != nil {
		return status{}, cmp.Or(ctx.Err(), err)
	}
	progress := Progress{Key: h.Key, Status: current, IsHook: true}
	if current != h.last {
		h.options.Progress(progress)
	}
	h.last = current

	switch current.State {
	case converge.Done:
		return passed, h.recordVerdict(ctx, api.VerdictPassed)
	case converge.Failed:
		h.isStarted = false
		return fail(errors.Join(errors.New(current.Message), h.handleFailure(ctx)), progress), nil
	}
	unknown := waitFor(hookPollInterval, progress)
	unknown.cause = fmt.Errorf("timed out after %s (%s)", h.options.Timeout, current.Message)
	return unknown, nil
}

// recallResult returns what earlier Runs have found.
func (h *hookStep) recallResult(ctx context.Context) (status, error) {
	current, err := h.journal.Read(ctx)
	if err != nil {
		return status{}, err
	}
	if h.hasPassed(current.Spec.Journal) {
		return passed, nil
	}

	// The failure of a later hook may have deleted this one, which must not start over.
	for _, peer := range h.peers[slices.Index(h.peers, h):] {
		if !h.isResumable() {
			break
		}
		live, err := request.Get(ctx, h.client, peer.Key)
		if err != nil {
			return status{}, err
		}
		if !peer.isCurrent(live) || peer.hasPassed(current.Spec.Journal) {
			continue
		}

		result, err := peer.confirmResult(ctx, live)
		if err != nil {
			return status{}, err
		}
		if result.State == converge.Failed {
			h.blamed = peer.Hook
			return fail(errors.New(result.Message), Progress{Key: peer.Key, Status: result, IsHook: true}), nil
		}
	}
	return status{verdict: api.VerdictUnknown}, nil
}

// observe starts the hook if it has to, and reads its status.
func (h *hookStep) observe(ctx context.Context) (_ converge.Status, err error) {
	if !h.isStarted {
		h.isStarted, err = h.startHook(ctx)
	}
	if !h.isStarted {
		return converge.Status{State: converge.Moving, Message: "deleting its previous run"}, err
	}
	return h.readStatus(ctx)
}

// hasPassed reports whether the journal shows that the hook need not run again.
func (h *hookStep) hasPassed(j api.ReleaseJournal) bool {
	var peers []hook.Attempt
	for _, peer := range h.peers {
		peers = append(peers, hook.Attempt{Key: peer.Key, DeleteOnSuccess: peer.DeleteOnSuccess, Verdict: peer.findVerdict(j)})
	}
	return hook.HasPassed(hook.Phase(h.phase), peers[slices.Index(h.peers, h)], peers)
}

func (h *hookStep) findVerdict(j api.ReleaseJournal) api.Verdict {
	if result := record.FindResult(j, h.Key, string(h.phase)); result != nil && result.Run == h.identifyRun().String() {
		return result.Verdict
	}
	return api.VerdictUnknown
}

func (h *hookStep) setVerdict(j *api.ReleaseJournal, v api.Verdict) {
	record.SetResult(j, api.JobResult{Key: h.Key, Phase: string(h.phase), Run: h.identifyRun().String(), Verdict: v})
}

func (h *hookStep) recordVerdict(ctx context.Context, v api.Verdict) error {
	if !hook.IsRecorded(hook.Phase(h.phase), h.Key) {
		return nil
	}

	return h.journal.Edit(ctx, func(spec *api.ReleaseSpec) {
		h.setVerdict(&spec.Journal, v)
		if v == api.VerdictPassed && h.phase == plan.PhasePost && !h.DeleteOnSuccess {
			hook.MarkFinished(spec, h.Key)
		}

		for _, earlier := range h.listEarlier() {
			if v == api.VerdictFailed && earlier.DeleteOnSuccess { // a retry runs it again, as in Helm
				earlier.setVerdict(&spec.Journal, api.VerdictUnknown)
			}
		}
	})
}

func (h *hookStep) listEarlier() []*hookStep { return h.peers[:slices.Index(h.peers, h)] }

func (h *hookStep) handleFailure(ctx context.Context) error {
	if err := h.recordVerdict(ctx, api.VerdictFailed); err != nil {
		return err
	}

	err := deleteSucceeded(ctx, h.listEarlier())
	if h.DeleteOnFailure {
		err = errors.Join(err, h.deleteCurrent(ctx))
	}
	return err
}

func deleteSucceeded(ctx context.Context, hooks []*hookStep) (err error) {
	for _, h := range slices.Backward(hooks) {
		if h.DeleteOnSuccess {
			err = errors.Join(err, h.deleteCurrent(ctx))
		}
	}
	return err
}
