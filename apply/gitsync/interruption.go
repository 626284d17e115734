package gitsync

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
)

// The interruptions of a plan depend on which pods are ready, so the passes of one rollout list
// different ones. An approval therefore covers all interruptions of its rollout.

// interruptionPrefix starts every line of describeInterruption, and no other reason.
const interruptionPrefix = "interrupts "

// describeInterruption returns one line with all that a printed plan says.
func describeInterruption(r apply.Risk) string {
	return strings.TrimSuffix(r.Describe()+" ("+strings.Join(r.Details, "; ")+")", " ()")
}

func isInterruption(reason string) bool { return strings.HasPrefix(reason, interruptionPrefix) }

// listPendingChanges describes a plan that waits for approval. Its interruptions come first,
// unless they are among the reasons.
func listPendingChanges(plan *apply.Plan) (lines []string) {
	for _, r := range plan.ListRisks() {
		if r.Kind == apply.RiskInterruption && r.AcceptedBy != "" {
			lines = append(lines, describeInterruption(r))
		}
	}
	return append(lines, plan.ListChanges()...)
}

// digestInterruptions returns the entry of api.SourceRollout.Approved for all interruptions.
func digestInterruptions(scope string) string { return digestReason(scope, interruptionPrefix) }

// hasApprovedInterruptions reports whether an earlier pass of this rollout had approval to interrupt.
func (p *pass) hasApprovedInterruptions(scopes []string) bool {
	r := p.before.Rollout
	if r == nil || r.Failure != "" {
		return false
	}
	return slices.ContainsFunc(scopes, func(scope string) bool { return slices.Contains(r.Approved, digestInterruptions(scope)) })
}
