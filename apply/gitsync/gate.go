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

// hold returns what has to be approved before the plan is applied, or nil. An approval
// is for these documents and these reasons, and is used once.
func (p *pass) hold() *api.SourcePending {
	reasons := append(reasons(p.changes, p.source.Spec.Gates), p.listUpgradeReasons()...)
	if retry := p.describeRetry(); retry != "" {
		reasons = slices.Insert(reasons, 0, retry)
	}
	if p.revertsRollback() {
		reasons = slices.Insert(reasons, 0, "reverts "+p.describeManualChange())
	}

	scopes := p.listApprovalScopes()
	mayInterrupt := p.hasApprovedInterruptions(scopes)
	if mayInterrupt {
		p.approved = []string{digestInterruptions(scopes[0])}
	}

	given, status := p.source.Annotations[api.AnnotationApprove], &p.source.Status
	if len(reasons) == 0 {
		// The annotation stays, and must not match the same plan after a revert.
		status.ApprovalHandled = cmp.Or(given, status.ApprovalHandled)
		return nil
	}
	var uids []string
	for _, o := range p.plan.Objects {
		if o.Action == apply.Replace || o.DataLoss != "" { // an approval does not extend to the object's successor
			uids = append(uids, o.Base.UID)
		}
	}
	computeApproval := func(scope string) string {
		return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%s %q%s%s", scope, reasons, strings.Join(uids, ""), status.ApprovalHandled)))
	}

	interrupts := slices.ContainsFunc(reasons, isInterruption)
	others := slices.DeleteFunc(slices.Clone(reasons), isInterruption)
	isCovered := func(scope string) bool {
		if given == computeApproval(scope) {
			return true
		}
		if interrupts && !mayInterrupt {
			return false
		}
		return len(others) == 0 || p.isApproved(p.digestReasons(scope, others, uids))
	}
	if !slices.ContainsFunc(scopes, isCovered) {
		return &api.SourcePending{Revision: p.commit.String(), Approval: computeApproval(scopes[0]), Reasons: phrase.KeepFirst(reasons, maxLines), Changes: phrase.KeepFirst(listPendingChanges(p.changes), maxLines)}
	}

	if interrupts {
		p.approved = []string{digestInterruptions(scopes[0])}
	}
	if p.plan.HasWaves() || p.plan.HasCanaries() || interrupts || mayInterrupt {
		digests := append(p.approved, p.digestReasons(scopes[0], others, uids)...)
		p.approved = digests[:min(len(digests), maxApproved)]
	}
	return nil
}

// listApprovalScopes returns what an approval may be tied to, the widest first. The
// documents' digest omits the values of Secrets, and a hash of those would let readers of
// the status test guesses. So a plan that writes a Secret is approved for its commit only.
func (p *pass) listApprovalScopes() []string {
	documents := fmt.Sprintf("%q %q", p.made.release, p.plan.Digest)
	if p.made.settings != noSettings {
		documents += p.made.settings
	}
	commit := documents + p.commit.ID
	if writesSecret(p.plan) {
		return []string{commit}
	}
	return []string{documents, commit} // an earlier stage may have written the Secrets
}

func writesSecret(plan *apply.Plan) bool {
	return slices.ContainsFunc(plan.Objects, func(o apply.ObjectPlan) bool { return secret.Is(o.Key) && isWrite(o) && o.Action != apply.Delete }) ||
		slices.ContainsFunc(plan.Stages, func(s apply.Stage) bool {
			return slices.ContainsFunc(s.Hooks, func(h apply.Hook) bool { return secret.Is(h.Key) })
		})
}

// consentTo accepts all risks of a plan, once hold has let it pass.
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
