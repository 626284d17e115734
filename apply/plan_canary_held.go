package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
)

// A held Deployment has the template of its new pods, so its changes do not say what a
// plan does to the old ones.

// hasHeldDeployment does not go by the record, which the end of an abandoned canary leaves as it is.
func (p *planner) hasHeldDeployment() bool {
	for k := range p.release.UIDs {
		if canary.ReadState(p.live.objects[k]) != nil {
			return true
		}
	}
	return false
}

// describeHolds compares the documents of held Deployments with their old pods.
func (p *planner) describeHolds(ctx context.Context) error {
	for _, it := range p.items {
		held := canary.ReadState(it.live)
		if held == nil {
			continue
		}
		if !p.options.Poll && IsCanaryAbandoned(it.live, time.Now()) {
			p.warnings = append(p.warnings, fmt.Sprintf("the new pods of %s serve, but no apply is checking them", it.Key))
		}
		if it.Action != Update {
			continue
		}

		sets, _ := canary.ListSets(ctx, p.client, it.live) // without them the plan counts all pods
		stable := held.FindStable(sets)
		if stable == nil {
			continue
		}
		changes, err := canary.CompareTemplate(stable, it.result)
		if err != nil {
			return err
		}
		it.describeHold(changes)
	}
	return nil
}

// describeHold takes the changes from the template of the old pods to the planned one.
func (it *item) describeHold(changes []diff.Change) {
	if len(changes) == 0 {
		it.Why = "the pods of its canary are removed, and the old ones stay"
		it.endsCanary = true
		return
	}
	it.changeSinceHold = changes[0].Path

	var hidden []string
	for _, c := range changes {
		if !slices.ContainsFunc(it.Changes, func(listed FieldChange) bool { return diff.Contains(listed.Path, c.Path) }) {
			hidden = append(hidden, c.Path)
		}
	}
	if len(hidden) > 0 {
		it.Why = "its pods are replaced; its canary has already changed " + some(hidden)
	}
}

// warnAboutPromotions names the held Deployments whose new pods go untested from here on.
func (p *planner) warnAboutPromotions() {
	for _, it := range p.items {
		if it.changeSinceHold != "" && !it.declaresCanary() && p.options.Rollback == 0 {
			p.warnings = append(p.warnings, fmt.Sprintf("the canary of %s has not passed, and this plan replaces the old pods without one, because %s is removed", it.Key, api.AnnotationCanary))
		}
	}
}
