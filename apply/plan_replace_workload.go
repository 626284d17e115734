package apply

import (
	"cmp"
	"context"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A Deployment with a new selector is replaced without its ReplicaSets. It takes back
// those that it still selects. The others enter the inventory with the replacement, and
// retire like any pruned workload.

// planSelectorChanges returns the entries for the ReplicaSets that replacements leave behind.
func (p *planner) planSelectorChanges(ctx context.Context) (left []api.InventoryItem, err error) {
	for _, it := range p.items {
		if !it.changesSelector() {
			continue
		}

		sets, err := p.planSelectorChange(ctx, it)
		if err != nil {
			return nil, err
		}
		for _, set := range sets {
			if !p.release.Holds(set) {
				left = append(left, ObjectPlan{Key: set.Key(), Base: newBase(set)}.buildInventoryItem())
			}
		}
	}
	return left, nil
}

func (it *item) changesSelector() bool {
	return it.Action == Update && api.Deployment.Is(it.live) &&
		!equality.Semantic.DeepEqual(api.WorkloadSelector(it.live), api.WorkloadSelector(it.Object))
}

// planSelectorChange returns the ReplicaSets of a Deployment that can keep its pods.
func (p *planner) planSelectorChange(ctx context.Context, it *item) (sets []object.Object, err error) {
	all, err := p.listVisible(ctx, api.ReplicaSet, it.Key.Namespace)
	if err != nil {
		return nil, err
	}
	for _, set := range all {
		if owner := set.Controller(); owner != nil && owner.UID == it.Base.UID {
			sets = append(sets, set)
		}
	}

	// A ReplicaSet has its Deployment's annotations, which may forbid pruning it.
	isUnprunable := func(set object.Object) bool { return protect.FindKeepMarker(set) != "" || !p.mayPrune(set) }
	if !slices.ContainsFunc(sets, order.HasReadyPods) || slices.ContainsFunc(sets, isUnprunable) {
		return nil, nil
	}

	in, err := p.buildOrderInput(ctx, p.items, true)
	if err != nil {
		return nil, err
	}
	if why := order.ExplainReplacement(in, it.Key); why != "" {
		it.Disruption = podsStopFirst + ", because " + why
		return nil, nil
	}
	it.KeepsPods = true
	return sets, nil
}

// The values of ObjectPlan.Disruption.
const (
	podsStopFirst = "its pods stop before the new pods are ready"
	canarySkipped = "its canary is skipped"
)

// findFormerOwner returns the name of the Deployment that made a pruned ReplicaSet, or "".
func (p *planner) findFormerOwner(live object.Object) string {
	if !api.ReplicaSet.Is(live) || !p.release.Previous[live.Key()].IsZero() {
		return ""
	}

	name, hasHash := strings.CutSuffix(live.Name(), "-"+live.Meta().Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	if !hasHash {
		return ""
	}
	return name
}

// isTakenBack reports whether the Deployment that left a ReplicaSet behind selects it.
func (p *planner) isTakenBack(live object.Object) bool {
	owner := api.Deployment.Key(live.Namespace(), p.findFormerOwner(live))
	return owner.Name != "" && slices.ContainsFunc(p.items, func(it *item) bool {
		return it.Key == owner && order.Matches(api.WorkloadSelector(it.doc), live)
	})
}

// planDisruptions marks the replacements that interrupt a service or skip a canary.
func (p *planner) planDisruptions() {
	for _, it := range p.items {
		if it.Action != Replace || !order.IsLongRunning(it.live) {
			continue
		}

		_, running := workload.ReadPods(it.live)
		serves := slices.ContainsFunc(p.order.Interruptions, func(i order.Interruption) bool { return i.Key == it.Key && i.Reason == order.ReasonReplaced })
		skipsCanary := running > 0 && it.declaresCanary() && !p.options.SkipCanaries && p.options.Rollback == 0
		switch {
		case serves && !it.KeepsPods && p.options.Undoes == nil:
			it.Disruption = cmp.Or(it.Disruption, podsStopFirst)
		case skipsCanary:
			it.Disruption = canarySkipped
		default:
			it.Disruption = ""
		}
	}
}

// recordLeftBehind adds to an inventory the ReplicaSets that are left behind, where
// isDue says so.
func (p *Plan) recordLeftBehind(spec *api.ReleaseSpec, isDue func(set ObjectPlan) bool) {
	for _, o := range p.Objects {
		isListed := func(entry api.InventoryItem) bool { return record.ItemKey(entry) == o.Key }
		if o.LeftBy != "" && o.Action == Delete && isDue(o) && !slices.ContainsFunc(spec.Inventory, isListed) {
			spec.Inventory = append(spec.Inventory, o.buildInventoryItem())
		}
	}
}
