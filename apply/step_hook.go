package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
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
	// NoRetry reports a hook that has failed for the same documents instead of
	// running it again, as long as its object exists.
	NoRetry bool
}

const (
	hookPollInterval = 250 * time.Millisecond
	// minHookTTL, in seconds, keeps a finished Job until its result has been read.
	minHookTTL = 300
)

// hookStep runs one hook. The result of a Job or Pod goes into the journal before its
// object is deleted, so a hook that has passed does not run again for the same revision.
type hookStep struct {
	*Run
	Hook
	phase    Phase
	settings HookOptions
	// peers are all hooks of the phase, in order.
	peers []*hookStep

	isStarted bool
	last      converge.Status
}

func (r *Run) buildHookSteps(phase Phase) (hooks []*hookStep) {
	settings := *cmp.Or(r.options.Hooks, &HookOptions{})
	settings.Timeout = cmp.Or(settings.Timeout, defaultTimeout)

	for _, h := range r.Plan.ListHooks(phase) {
		hooks = append(hooks, &hookStep{Run: r, Hook: h, phase: phase, settings: settings})
	}
	for _, h := range hooks {
		h.peers = hooks
	}
	return hooks
}

// listHookSteps returns the steps that run the hooks of hookPhase in a phase of the Run.
func (r *Run) listHookSteps(phase, hookPhase Phase) (steps []step) {
	hooks := r.buildHookSteps(hookPhase)
	if len(hooks) == 0 {
		return nil
	}

	timeout := hooks[0].settings.Timeout
	for _, s := range r.Plan.Stages {
		if s.Phase == hookPhase && len(s.Providers) > 0 {
			steps = append(steps, step{phase: phase, hook: hooks[0], action: r.await(r.Plan.buildGoal(s.Providers), timeout), timeout: timeout})
		}
	}

	for _, h := range hooks {
		steps = append(steps, step{phase: phase, hook: h, action: h, timeout: timeout})
	}
	steps = append(steps, step{phase: phase, action: once(func(ctx context.Context) error { return deleteSucceeded(ctx, hooks) })})
	if phase == PhasePost {
		steps = append(steps, step{phase: phase, action: once(r.endHooks)})
	}
	return steps
}

// validateHooks finds a hook that cannot be created before anything is applied.
func (r *Run) validateHooks() error {
	pre, post := r.Plan.findHookPhases()
	for _, h := range append(r.buildHookSteps(pre), r.buildHookSteps(post)...) {
		if _, err := h.buildObject(); err != nil {
			return err
		}
	}
	return nil
}

// registerHooks lists the pre-apply hooks before they exist, so that a later plan can
// prune them even if they never become part of a revision.
func (r *Run) registerHooks(j *api.ReleaseJournal) {
	for _, h := range r.buildHookSteps(PhasePre) {
		if h.findVerdict(*j) == api.VerdictUnknown {
			h.setVerdict(j, api.VerdictUnknown)
		}
	}
}

func (r *Run) endHooks(ctx context.Context) error {
	return r.journal.edit(ctx, func(spec *api.ReleaseSpec) {
		for _, h := range r.Plan.ListHooks(PhasePost) {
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
	if current != h.last && h.settings.Progress != nil {
		h.settings.Progress(Progress{Key: h.Key, Status: current})
	}
	h.last = current

	switch current.State {
	case converge.Done:
		return passed, h.recordVerdict(ctx, api.VerdictPassed)
	case converge.Failed:
		h.isStarted = false
		return fail(errors.Join(errors.New(current.Message), h.handleFailure(ctx))), nil
	}
	return retryAfter(hookPollInterval, &hookTimeoutError{timeout: h.settings.Timeout, status: current.Message}), nil
}

// recallResult returns what earlier Runs have found.
func (h *hookStep) recallResult(ctx context.Context) (status, error) {
	current, err := h.journal.read(ctx)
	if err != nil {
		return status{}, err
	}
	if h.hasPassed(current.Spec.Journal) {
		return passed, nil
	}

	// The failure of a later hook may have deleted this one, which must not start over.
	for _, peer := range h.peers[slices.Index(h.peers, h):] {
		if !h.settings.NoRetry {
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
			return fail(peer.buildError(errors.New(result.Message))), nil
		}
	}
	return status{verdict: api.VerdictUnknown}, nil
}

// buildError attributes a failure to this hook, unless it is that of another.
func (h *hookStep) buildError(cause error) error {
	if errors.As(cause, new(*HookError)) {
		return cause
	}
	if errors.As(cause, new(*WaitError)) {
		cause = fmt.Errorf("not started, because what it depends on is not ready: %w", cause)
	}
	return &HookError{
		Phase: h.phase, Key: h.Key, Pos: h.Pos, Err: cause, changed: display.ListSome(h.Plan.listPreparedUpdates()),
		target: h.Plan.Target, resumeHint: h.Plan.formatResumeHint(), hasRolloutPolicies: h.addsRolloutPolicies(),
	}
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

	return h.journal.edit(ctx, func(spec *api.ReleaseSpec) {
		h.setVerdict(&spec.Journal, v)
		if v == api.VerdictPassed && h.phase == PhasePost && !h.DeleteOnSuccess {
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
