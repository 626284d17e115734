package gitsync

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply"
)

// listUpgradeReasons names the restarts of a plan that differs from the applied revision
// although the commit and the spec are the same. Only Writ or its tools can have changed.
func (p *pass) listUpgradeReasons() (reasons []string) {
	s := p.before
	addsRevision := p.plan.Record != nil && !p.plan.Record.Amends
	isIntact := s.PartialRevision == "" && p.release.Spec.Digest == s.Digest && !p.isRollingBackByHand()
	if !addsRevision || !isIntact || !p.candidate.hasAppliedOrigin(s) {
		return nil
	}

	restarts := listRestarts(p.plan)
	if s.Digest == p.made.digest { // only what is compiled for the target can differ
		restarts = listUnexplainedRestarts(p.plan)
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
