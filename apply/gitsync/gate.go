package gitsync

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
)

// gate has all inputs of the decision whether a plan needs approval.
type gate struct {
	proposal
	gates api.SourceGates
	// given is the approval in the Source's annotation, and handled the last one that was used up.
	given, handled string
}

// verdict is the result of evaluateGate.
type verdict struct {
	// pending is what has to be approved before the plan is applied, or nil.
	pending *api.SourcePending
	// approved is for api.SourceRollout.Approved, and handled for api.SourceStatus.ApprovalHandled.
	approved []string
	handled  string
}

// evaluateGate decides whether a plan may be applied. An approval is for these documents
// and these reasons, and is used once.
func evaluateGate(g gate) verdict {
	reasons := append(reasons(g.changes, g.gates), g.listUpgradeReasons()...)
	if retry := g.describeRetry(); retry != "" {
		reasons = slices.Insert(reasons, 0, retry)
	}
	if g.revertsRollback() {
		reasons = slices.Insert(reasons, 0, "reverts "+g.describeManualChange())
	}

	v := verdict{handled: g.handled}
	scopes := g.listApprovalScopes()
	mayInterrupt := slices.ContainsFunc(scopes, func(scope string) bool {
		return slices.Contains(g.listApproved(), digestInterruptions(scope))
	})
	if mayInterrupt {
		v.approved = []string{digestInterruptions(scopes[0])}
	}

	if len(reasons) == 0 {
		// The annotation stays, and must not match the same plan after a revert.
		v.handled = cmp.Or(g.given, g.handled)
		return v
	}

	var uids []string
	for _, o := range g.plan.Objects {
		if o.Action == apply.Replace || o.DataLoss != "" { // an approval does not extend to the object's successor
			uids = append(uids, o.Base.UID)
		}
	}
	computeApproval := func(scope string) string {
		return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%s %q%s%s", scope, reasons, strings.Join(uids, ""), g.handled)))
	}

	interrupts := slices.ContainsFunc(reasons, isInterruption)
	others := slices.DeleteFunc(slices.Clone(reasons), isInterruption)
	isCovered := func(scope string) bool {
		if g.given == computeApproval(scope) {
			return true
		}
		if interrupts && !mayInterrupt {
			return false
		}
		return len(others) == 0 || g.isApproved(g.digestReasons(scope, others, uids))
	}
	if !slices.ContainsFunc(scopes, isCovered) {
		v.pending = &api.SourcePending{
			Revision: g.candidate.commit.String(), Approval: computeApproval(scopes[0]),
			Reasons: phrase.KeepFirst(reasons, maxLines), Changes: phrase.KeepFirst(listPendingChanges(g.changes), maxLines),
		}
		return v
	}

	if interrupts {
		v.approved = []string{digestInterruptions(scopes[0])}
	}
	if g.plan.HasWaves() || g.plan.HasCanaries() || interrupts || mayInterrupt {
		digests := append(v.approved, g.digestReasons(scopes[0], others, uids)...)
		v.approved = digests[:min(len(digests), maxApproved)]
	}
	return v
}

// maxApproved bounds api.SourceRollout.Approved. A larger plan may need approval again.
const maxApproved = 1000

// digestReasons identifies each thing that an approval covers. The plan of a later wave
// has only some of them, and another count of objects.
func (g *gate) digestReasons(scope string, reasons, uids []string) (digests []string) {
	for _, text := range slices.Concat(reasons, uids) {
		if text != describeDeleteCount(g.changes) {
			digests = append(digests, digestReason(scope, text))
		}
	}
	return digests
}

func digestReason(scope, text string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%s %q", scope, text)))
}

// listApproved returns the digests for which earlier passes of this rollout had approval.
func (g *gate) listApproved() []string {
	if r := g.base.Rollout; r != nil && r.Failure == "" {
		return r.Approved
	}
	return nil
}

// isApproved reports whether an earlier pass of this rollout had approval for all digests.
func (g *gate) isApproved(digests []string) bool {
	approved := g.listApproved()
	return len(approved) > 0 && g.release.Spec.PendingHooks == string(apply.PhasePre) &&
		!slices.ContainsFunc(digests, func(d string) bool { return !slices.Contains(approved, d) })
}

// listApprovalScopes returns what an approval may be tied to, the widest first. The
// documents' digest omits the values of Secrets, and a hash of those would let readers of
// the status test guesses. So a plan that writes a Secret is approved for its commit only.
func (g *gate) listApprovalScopes() []string {
	documents := fmt.Sprintf("%q %q", g.candidate.summary.release, g.plan.Digest)
	if g.candidate.summary.settings != noSettings {
		documents += g.candidate.summary.settings
	}
	commit := documents + g.candidate.commit.ID
	if writesSecret(g.plan) {
		return []string{commit}
	}
	return []string{documents, commit} // an earlier stage may have written the Secrets
}

func writesSecret(plan *apply.Plan) bool {
	return slices.ContainsFunc(plan.Objects, func(o apply.ObjectPlan) bool { return secret.Is(o.Key) && isWrite(o) && o.Action != apply.Delete }) ||
		slices.ContainsFunc(plan.Steps, func(s apply.Step) bool {
			return slices.ContainsFunc(s.Hooks, func(h apply.Hook) bool { return secret.Is(h.Key) })
		})
}

// consentTo accepts all risks of a plan, once the gate has let it pass.
func consentTo(plan *apply.Plan) []string { return apply.NameRisks(plan.ListRisks()) }

// reasons lists what a plan does that the gates let nobody do unasked.
func reasons(plan *apply.Plan, gates api.SourceGates) (all []string) {
	deletesTooMany := gates.MaxDeletes != nil && plan.CountDestroyed() > int(*gates.MaxDeletes)
	for _, r := range plan.ListOpenRisks(nil) {
		switch r.Kind {
		case apply.RiskMassDeletion:
			deletesTooMany = true
		case apply.RiskInterruption:
			all = append(all, describeInterruption(r))
		default:
			all = append(all, r.Text)
		}
	}

	if deletesTooMany {
		all = append(all, describeDeleteCount(plan))
		all = append(all, listDestroyed(plan)...)
	}
	if gates.OpenAccess == "approve" {
		for _, a := range plan.Opened {
			all = append(all, fmt.Sprintf("opens access: %s may reach %s", a.FormatConsumer(), a.FormatTarget()))
		}
	}
	return all
}

func listDestroyed(plan *apply.Plan) (lines []string) {
	for _, o := range plan.Objects {
		if o.Action == apply.Delete || o.Action == apply.Replace {
			lines = append(lines, fmt.Sprintf("%ss %s", o.Action, o.Key))
		}
	}

	slices.Sort(lines)
	return lines
}

func describeDeleteCount(plan *apply.Plan) string {
	return fmt.Sprintf("deletes %d of %d objects", plan.Count(apply.Delete)+plan.Count(apply.Replace), plan.Held)
}

// maxLines is how many lines of a kind a status holds.
const maxLines = 20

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

// listUpgradeReasons names the restarts of a plan that differs from the applied revision
// although the commit and the spec are the same. Only Writ or its tools can have changed.
func (g *gate) listUpgradeReasons() (reasons []string) {
	s := g.base
	isIntact := s.PartialRevision == "" && g.release.Spec.Digest == s.Digest && !g.isRollingBackByHand()
	if !addsRevision(g.plan) || !isIntact || !g.candidate.hasAppliedOrigin(s) {
		return nil
	}

	restarts := listRestarts(g.plan)
	if s.Digest == g.candidate.summary.digest { // only what is compiled for the target can differ
		restarts = listUnexplainedRestarts(g.plan)
	}
	for _, r := range restarts {
		reasons = append(reasons, fmt.Sprintf("restarts %s without a new commit: Writ now renders %s differently", r.Key, r.Path))
	}
	return reasons
}

func listRestarts(plan *apply.Plan) []apply.Rollout {
	return slices.DeleteFunc(slices.Clone(plan.Rollouts), func(r apply.Rollout) bool { return r.Path == "" || r.Stops == 0 })
}

// listUnexplainedRestarts omits the restarts that revert a change in the cluster.
func listUnexplainedRestarts(plan *apply.Plan) []apply.Rollout {
	return slices.DeleteFunc(listRestarts(plan), func(r apply.Rollout) bool {
		return slices.ContainsFunc(plan.Drift, func(d apply.Drift) bool { return d.Key == r.Key && d.Path == r.Path })
	})
}
