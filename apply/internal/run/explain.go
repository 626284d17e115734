package run

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/canaryplan"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// explainer writes the error of a Run that has stopped. It is the only place that does so.
type explainer struct {
	*session
	halt
	// index is the position of the step in the plan.
	index int
}

// explain says why the Run has stopped, what it has applied, and how to continue.
func (e explainer) explain() error {
	step := e.result.Step
	switch running, isCanary := e.action.(*canaryStep); {
	case e.result.Status == Superseded, step.Kind == "":
		return e.err
	case isAboutHooks(step) && !errors.As(e.err, new(*journal.StaleError)):
		return e.explainHook()
	case isCanary && running.subject != nil:
		return e.explainCanary(running)
	case e.plan.HasWaves() && !e.result.IsCommitted && step.Phase != plan.PhasePrepare && !isCanary:
		return e.explainWave()
	case e.plan.HasCanaries() && !e.result.IsCommitted && step.Phase == plan.PhaseApply && !e.holds.areGone:
		first := e.plan.FindStep(plan.StepCanary, plan.PhaseCanary).Canaries[0]
		return e.describeCanaryStop(&trial{Canary: first, state: canary.State{Message: "the end of its canary"}}, e.holds.areEnded)
	}
	return e.explainCause()
}

// explainCause describes the halt by itself.
func (e explainer) explainCause() error {
	if e.err != nil {
		return e.explainError()
	}

	step := e.result.Step
	remains := "; the changes remain applied"
	if e.result.Rollback.HasSucceeded() || !e.result.IsCommitted && !e.isIdle() {
		remains = ""
	}

	switch {
	case step.Phase == plan.PhasePrepare && e.cause != nil:
		return e.cause
	case step.Phase == plan.PhaseWave && step.Kind != plan.StepAwaitKinds:
		return diag.List{e.describePending(fmt.Sprintf("wave %d is not ready", *step.Wave))}
	case e.result.Status == Failed:
		return diag.List{e.describePending("will not be ready" + remains)}
	case e.awaitsOnlyDeletions():
		return diag.List{e.describePending(fmt.Sprintf("the deletions are not complete after %s; they continue in the cluster", e.options.Timeout))}
	}
	return diag.List{e.describePending(fmt.Sprintf("not ready after %s%s", e.options.Timeout, remains))}
}

func (e explainer) explainError() error {
	if stale, ok := errors.AsType[*journal.StaleError](e.err); ok {
		return stale.Describe(e.describeApplied())
	}
	if partial, ok := errors.AsType[*journal.PartialError](e.err); ok {
		message := fmt.Sprintf("%d of %d operations were applied and are not rolled back", partial.Done, partial.Operations)
		notes := slices.Concat(listWrites("applied", partial.Applied), listWrites("not applied", partial.Remaining))
		return e.addPartial(diag.From(partial.Err), diag.Diagnostic{Message: message, Notes: notes, Hint: e.options.ResumeHint})
	}

	if e.result.Status == Interrupted && e.result.IsCommitted && !e.plan.IsDeletion {
		return diag.List{{
			Code:    "INTERRUPTED",
			Message: fmt.Sprintf("stopped waiting; the change at revision %d remains applied, and the rollout continues", e.journal.Revision()),
			Hint:    fmt.Sprintf("see 'writ get all -n %s%s'; apply again to finish it, or %s reverts it", e.plan.Namespace, e.plan.Target.FormatFlag(), e.plan.FormatCommand("rollback")),
		}}
	}
	return e.err
}

// maxListedWrites is how many writes of a partial commit a note names.
const maxListedWrites = 20

func listWrites(title string, writes []plan.Write) []diag.Note {
	var names []string
	for _, w := range writes {
		names = append(names, fmt.Sprintf("%s %s", w.Action, w.Key))
	}
	if len(names) == 0 {
		return nil
	}
	return []diag.Note{{Text: title + ": " + phrase.JoinFirst(names, maxListedWrites)}}
}

// describeApplied says what has happened before a commit was refused.
func (e explainer) describeApplied() string {
	switch {
	case e.result.Step.Phase == plan.PhasePrepare:
	case e.plan.HasWaves() || e.plan.HasCanaries() || e.result.IsCommitted:
		return "the apply stopped"
	case len(e.plan.ListHooks(plan.PhasePre)) > 0:
		return "the pre-apply hooks ran, but the release was not applied"
	}
	return "nothing was applied"
}

// addPartial appends a note on the changes that no revision records, unless a rollback has undone them.
func (e explainer) addPartial(list diag.List, note diag.Diagnostic) diag.List {
	if e.result.Rollback.HasSucceeded() {
		return list
	}
	note.Code = "PARTIAL"
	return append(slices.Clone(list), note)
}

// describePending returns a diagnostic with a note for each pending object and each failing request.
func (h halt) describePending(message string) diag.Diagnostic {
	d := diag.Diagnostic{Code: "WAIT", Message: message}
	for _, p := range h.pending {
		d.Notes = append(d.Notes, diag.Note{Text: p.Describe()})
	}
	for _, failure := range h.unread {
		d.Notes = append(d.Notes, diag.Note{Text: failure})
	}
	return d
}

func (e explainer) explainWave() error {
	list := diag.From(e.explainCause())
	if e.result.Status == Interrupted && !errors.As(e.err, new(*journal.PartialError)) {
		list = diag.List{{Code: "INTERRUPTED", Message: "interrupted between waves"}}
	}

	var applied, remaining []string
	for i, s := range e.plan.Steps {
		switch {
		case s.Wave == nil || s.Kind != plan.StepWrite && s.Kind != plan.StepCommit:
		case i < e.index:
			applied = append(applied, strconv.Itoa(*s.Wave))
		default:
			remaining = append(remaining, strconv.Itoa(*s.Wave))
		}
	}

	var rest []string
	if len(remaining) > 0 {
		rest = append(rest, formatWaves(remaining))
	}
	if e.plan.Count(plan.Delete) > 0 {
		rest = append(rest, "the deletions")
	}
	e.result.Waves = fmt.Sprintf("applied: %s; not applied: %s", formatWaves(applied), strings.Join(rest, " and "))

	note := diag.Diagnostic{Code: "WAVE", Message: e.result.Waves, Hint: e.formatWaveHint()}
	if e.result.IsPartial {
		return e.addPartial(list, note)
	}
	return append(slices.Clone(list), note)
}

func formatWaves(numbers []string) string {
	switch len(numbers) {
	case 0:
		return "no wave"
	case 1:
		return "wave " + numbers[0]
	}
	return "waves " + strings.Join(numbers, ", ")
}

func (e explainer) formatWaveHint() string {
	resume := e.options.ResumeHint
	if e.result.Status != Failed {
		return resume
	}

	for _, p := range e.pending {
		if k := p.Key; p.Status.Reason != wait.ReasonVanished && manifest.IsJobOrPod(k) {
			return fmt.Sprintf("a failed %s runs again only if you change it or delete it with 'kubectl delete %s %s -n %s --ignore-not-found'; then %s",
				k.Kind, strings.ToLower(k.Kind), k.Name, k.Namespace, resume)
		}
	}
	return "fix the cause; then " + resume
}

// explainHook describes a step that runs hooks, stops them or waits for what they call.
func (e explainer) explainHook() error {
	phase := e.result.Step.Phase
	d := diag.Diagnostic{Code: "HOOK"}
	adjective := string(phase)
	cause := fmt.Sprint(cmp.Or(e.err, e.cause))
	resume := e.options.ResumeHint

	var subject plan.Hook
	switch a := e.action.(type) {
	case *hookStep:
		subject = a.blamed
	case *stopHookStep:
		if e.err != nil {
			return e.err
		}
		subject.Key = a.Key
		adjective = "abandoned"
		phase = plan.PhasePre // it may be of any phase
		if e.plan.IsDeletion {
			phase = plan.PhasePreDelete
		}
		resume += fmt.Sprintf("; if its node is down, run 'kubectl delete pod %s -n %s --force'", a.pod, a.Key.Namespace)
	case *awaitStep:
		subject = e.plan.ListHooks(phase)[0]
		if e.err == nil {
			cause = "not started, because what it depends on is not ready"
			d.Notes = e.describePending("").Notes
		}
	default:
		return e.explainError()
	}
	if e.result.Status == Interrupted {
		cause = "interrupted, and the hook may still be running"
	}

	applied, hint := e.describeHookState(phase, resume)
	_, isRunning := e.action.(*hookStep)
	if k := subject.Key; isRunning && e.result.Status == Pending && manifest.IsJobOrPod(k) && e.result.Rollback == nil {
		logs := fmt.Sprintf("writ logs %s/%s -n %s%s", strings.ToLower(k.Kind), k.Name, k.Namespace, e.plan.Target.FormatFlag())
		hint = fmt.Sprintf("the hook keeps running: see '%s'; %s", logs, hint)
	}
	if isRunning && e.result.Status == Failed && hint == resume {
		hint = "fix the cause; then " + resume
	}
	if e.options.FormatRetryHint != nil {
		hint = e.options.FormatRetryHint(subject.Key)
	}

	e.result.Hook = subject.Key
	d.Pos = subject.Pos
	d.Object = subject.Key.String()
	d.Hint = hint
	d.Message = fmt.Sprintf("%s hook: %s; %s", adjective, cause, applied)
	return diag.List{d}
}

// describeHookState says what is applied when a hook of a phase has not passed, and how to continue.
func (e explainer) describeHookState(phase plan.Phase, resume string) (applied, hint string) {
	const deleteAgain = "delete again to retry; " + hook.SkipHint
	switch back := e.result.Rollback; {
	case back != nil && back.Result != nil && back.Result.IsCommitted:
		return "a rollback followed", "fix the cause and apply again"
	case phase == plan.PhasePost:
		return "the changes remain applied", resume
	case phase == plan.PhasePreDelete:
		return "nothing was deleted", deleteAgain
	case phase == plan.PhasePostDelete:
		return "the release's record and what the hooks need are not deleted yet", deleteAgain
	}

	var changed []string
	for _, w := range e.plan.FindStep(plan.StepWrite, plan.PhasePrepare).Writes {
		if w.Action == plan.Update {
			changed = append(changed, w.Key.String())
		}
	}

	applied, hint = "the release was not applied", resume
	if len(changed) > 0 {
		applied = "only what the hooks need was applied, including the changes to " + display.ListSome(changed)
	}
	if len(changed) > 0 && e.result.Status != Interrupted {
		hint = "if one of these changes is the cause, correct or revert it; then " + hint
	}
	if len(e.plan.ListRolloutPolicies()) > 0 {
		applied += "; its rollout policies were applied, which keep connections open until an apply or a rollback completes"
	}
	return applied, hint
}

func (e explainer) explainCanary(s *canaryStep) error {
	t := s.subject
	e.result.CanaryFailure = t.result.Failure
	if errors.Is(e.err, errTakenOver) {
		return diag.List{{Code: "STALE", Pos: t.Pos, Object: t.Key.String(), Message: e.err.Error(), Hint: "see " + e.plan.FormatCommand("history")}}
	}

	list := e.describeCanaryStop(t, !s.isHeld)
	if len(s.kept) > 0 && !s.isHeld {
		reason := "some may hold data"
		if s.stopping.Name != "" {
			reason = s.stopping.String() + " is still stopping"
		}

		i := slices.IndexFunc(list, func(d diag.Diagnostic) bool { return d.Code == canaryplan.Code })
		list[i].Notes = []diag.Note{{Text: fmt.Sprintf("kept until the next apply, because %s: %s", reason, listKeys(s.kept))}}
	}
	return list
}

// describeCanaryStop describes a canary whose new pods are removed, or else still run beside the old.
func (e explainer) describeCanaryStop(t *trial, isRemoved bool) (list diag.List) {
	rollback := e.plan.FormatCommand("rollback")
	failure := t.result.Failure
	if (failure == "" || !isRemoved) && e.result.Status != Interrupted {
		list = slices.Clone(diag.From(cmp.Or(e.explainError(), e.cause)))
	}

	d := diag.Diagnostic{Code: canaryplan.Code, Pos: t.Pos, Object: t.Key.String(), Hint: e.suggestFix(t)}
	switch {
	case !isRemoved:
		d.Message = fmt.Sprintf("is held at %s; the old pods keep serving beside the new pods", cmp.Or(t.state.Message, "its canary"))
		d.Hint = "apply again to continue, or remove the new pods with " + rollback
		return append(list, d)
	case failure == "":
		d.Message = "the canary was interrupted, and its new pods were removed; the old pods keep serving"
		d.Hint = "apply again to repeat it"
	case t.result.Cause == canary.CauseReleased:
		d.Message = fmt.Sprintf("the canary was stopped: %s; the old version is restored", failure)
	default:
		d.Message = fmt.Sprintf("the canary was stopped: %s; the old pods keep serving", failure)
	}

	list = append(list, d)
	if e.result.IsPartial {
		return e.addPartial(list, diag.Diagnostic{Message: "the stages before the canary remain applied", Hint: rollback + " reverts them"})
	}
	return list
}

// suggestFix returns the hint for a failed canary.
func (e explainer) suggestFix(t *trial) string {
	cause, isKubernetes := t.result.Cause, !e.plan.Target.ServesWritKinds()
	const needsData = "the new pods need requests, and a successful scrape that has the series; "

	switch {
	case cause == canary.CauseEdit, cause == canary.CauseReleased:
		return "apply again, and do not edit the Deployment until its canary ends"
	case cause == canary.CauseEarlierAlert:
		return "apply again when the alert has resolved; if the old version is what is broken, use --skip-canaries"
	case cause == canary.CausePendingAlert:
		return "fix the cause, or raise the canary's timeout above the alert's 'for', and apply again"
	case cause == canary.CauseUnmonitored && isKubernetes:
		return "set kubernetes.prometheus.labels in writ.yaml to the labels by which Prometheus selects rules and PodMonitors; if it is only slow, raise the canary's timeout"
	case cause == canary.CauseNoData && isKubernetes:
		return needsData + "Prometheus shows failed scrapes at /targets"
	case cause == canary.CauseNoData:
		return needsData + "'writ get alerts' shows failed scrapes"
	case cause != canary.CauseCheck:
		return "fix the cause, or raise the canary's timeout, and apply again"
	case isKubernetes: // it deletes a pod's log with the pod
		return "fix the cause and apply again"
	}
	return fmt.Sprintf("see 'writ logs deployment/%s -n %s --since 1h', fix the cause and apply again", t.Key.Name, t.Key.Namespace)
}
