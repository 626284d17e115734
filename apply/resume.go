package apply

import (
	"errors"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/wait"
)

// warnIfIncomplete says what the plan does about an apply that stopped halfway.
func (p *planner) warnIfIncomplete() {
	const text = "the last apply of this release stopped halfway; "
	switch o := p.options; {
	case !p.release.IsIncomplete(), o.Forget, o.Poll:
	case o.Rollback > 0:
		p.warnings = append(p.warnings, fmt.Sprintf(text+"this rollback restores revision %d", o.Rollback))
	case p.hasHeldDeployment():
		p.warnings = append(p.warnings, "the last apply of this release is held at a canary; this one takes over")
	default:
		p.warnings = append(p.warnings, text+"this one takes over")
	}
}

// hasHeldDeployment does not go by the record, which the end of an abandoned canary leaves as it is.
func (p *planner) hasHeldDeployment() bool {
	for k := range p.release.UIDs {
		if canary.ReadState(p.live.objects[k]) != nil {
			return true
		}
	}
	return false
}

// warnIfCanaryIsUndone is for a user who rolls back to get rid of a failed canary.
func (p *planner) warnIfCanaryIsUndone() {
	spec := p.release.Spec
	hasFailed := spec.Canary != nil && spec.Canary.Failure != ""
	goesFurtherBack := p.options.Rollback > 0 && p.options.Rollback < spec.Revision && !p.options.completes
	followsRollback := hasFailed && spec.Rollback > 0 && !spec.AppliedAt.Before(&spec.Canary.FailedAt)

	if hasFailed && goesFurtherBack && !followsRollback {
		p.warnOnce(fmt.Sprintf("the failed canary added no revision, so this rollback undoes revision %d", spec.Revision))
	}
}

// formatResumeHint says how to continue the plan after it has stopped. A rollback has to
// name its revision, because by default it would undo the one that stopped.
func (p *Plan) formatResumeHint() string {
	if p.resumeHint != "" {
		return p.resumeHint
	} else if p.Rollback > 0 {
		return "run " + p.formatCommand("rollback", fmt.Sprint(p.Rollback)) + " to resume"
	} else if p.fromFile { // its own writes have made it stale
		return "plan again, and apply the new plan to resume"
	}
	return record.ResumeHint
}

// formatCommand returns a quoted command about a release.
func formatCommand(verb string, o Options, args ...string) string {
	words := append([]string{"writ", verb, o.Release}, args...)
	return fmt.Sprintf("'%s -n %s%s'", strings.Join(words, " "), o.Namespace, o.Target.FormatFlag())
}

func (p *Plan) formatCommand(verb string, args ...string) string {
	return formatCommand(verb, Options{Release: p.Release, Namespace: p.Namespace, Target: p.Target}, args...)
}

// formatWaveHint says how to continue after the error of a wave.
func (p *Plan) formatWaveHint(err error) string {
	waiting, ok := errors.AsType[*WaitError](err)
	if !ok || !errors.Is(err, ErrFailed) {
		return p.formatResumeHint()
	}
	for _, x := range waiting.Pending {
		if k := x.Key; x.hasFailed() && x.Status.Reason != wait.ReasonVanished && isJobOrPod(k) {
			return fmt.Sprintf("a failed %s runs again only if you change it or delete it with 'kubectl delete %s %s -n %s --ignore-not-found'; then %s",
				k.Kind, strings.ToLower(k.Kind), k.Name, k.Namespace, p.formatResumeHint())
		}
	}
	return "fix the cause; then " + p.formatResumeHint()
}
