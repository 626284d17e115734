package gitsync

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// proposal is a candidate with its plan, and the state that the plan starts from.
// Its methods make no requests.
type proposal struct {
	candidate *candidate
	target    apply.Target
	// base is the Source's status before the pass.
	base *api.SourceStatus
	// plan and release are nil if planning was skipped, and may be if it failed.
	plan    *apply.Plan
	release *api.Release
	// changes is plan without what earlier passes have accepted.
	changes *apply.Plan
}

// repeatsApplied reports whether the candidate has the documents that a status records as
// applied. Digests omit the values of Secrets, which another commit or spec may have changed.
func (p *proposal) repeatsApplied(s *api.SourceStatus, generation int64) bool {
	if s.PartialRevision != "" || !p.candidate.matchesApplied(s) {
		return false
	}

	hasSameOrigin := s.AppliedRevision == p.candidate.commit.String() && s.ObservedGeneration == generation
	return hasSameOrigin || !slices.ContainsFunc(p.plan.Objects, changesSecret)
}

// recreatesForCanary reports whether a canary would create a missing object of the live
// revision. It would have untested content, and be deleted if the canary fails.
func (p *proposal) recreatesForCanary() bool {
	isListed := func(w apply.Write) bool {
		return slices.ContainsFunc(p.release.Spec.Inventory, func(i api.InventoryItem) bool { return buildItemKey(i) == w.Key })
	}
	return slices.ContainsFunc(p.plan.Steps, func(s apply.Step) bool { return len(s.Canaries) > 0 && slices.ContainsFunc(s.Writes, isListed) })
}

// omitAccepted returns the plan without the deletions that an earlier pass accepted
// and deferred. Those need no second approval, and are not drift.
func (p *proposal) omitAccepted() *apply.Plan {
	pruning := listPruning(p.release)
	if len(pruning) == 0 {
		return p.plan
	}
	rest := *p.plan
	rest.Objects = slices.DeleteFunc(slices.Clone(rest.Objects), func(o apply.ObjectPlan) bool {
		return o.Action == apply.Delete && slices.Contains(pruning, o.Key)
	})
	return &rest
}

// omitCorrections turns the updates of the plan into no change, so that a rollout can
// complete while drift is only reported. It reports whether that leaves no correction.
func (p *proposal) omitCorrections() bool {
	if slices.ContainsFunc(p.changes.Objects, func(o apply.ObjectPlan) bool { return isWrite(o) && o.Action != apply.Update }) {
		return false
	}
	p.plan = p.plan.WithoutUpdates()
	p.changes = p.omitAccepted()
	return true
}

// describeRetry returns a reason for approval if the plan repeats a failed rollout.
func (p *proposal) describeRetry() string {
	if c := p.release.Spec.Canary; c != nil && c.Failure != "" && c.Digest == p.plan.Digest && p.plan.HasCanaries() {
		return "retries the failed canary of " + c.Failure
	}
	rollout := p.base.Rollout
	if rollout == nil || rollout.Failure == "" || !p.candidate.matchesRollout(rollout) {
		return ""
	}
	return fmt.Sprintf("retries what revision %d rolled back: %s", p.release.Spec.Revision, rollout.Failure)
}

// locateObjects returns objects of the plan with their places in the repository.
func (p *proposal) locateObjects(objects []apply.Progress) (list diag.List) {
	if len(objects) == 0 {
		return nil
	}
	positions := map[object.Key]diag.Position{}
	for _, o := range p.plan.Objects {
		positions[o.Key] = o.Pos
	}
	for _, o := range objects {
		list = append(list, diag.Diagnostic{Pos: positions[o.Key], Object: o.Key.String()})
	}
	return diag.From(p.candidate.rendering.Locate(list))
}

// listPruning returns the objects whose deletion an earlier apply has accepted and deferred.
func listPruning(r *api.Release) (keys []object.Key) {
	for _, entry := range r.Spec.Inventory {
		if entry.Pruning {
			keys = append(keys, buildItemKey(entry))
		}
	}
	return keys
}

func addsRevision(plan *apply.Plan) bool { return plan.Record != nil && !plan.Record.Amends }

func changesSecret(o apply.ObjectPlan) bool {
	return secret.Is(o.Key) && (o.Action == apply.Update || o.Action == apply.Replace)
}

func isWrite(o apply.ObjectPlan) bool {
	return slices.Contains([]apply.Action{apply.Create, apply.Update, apply.Replace, apply.Delete}, o.Action)
}

// isKept reports whether a later plan may delete the object without a new commit.
func isKept(o apply.ObjectPlan) bool { return o.Action == apply.Keep && o.RetainedFor == 0 }
