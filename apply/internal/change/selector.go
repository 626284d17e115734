package change

import (
	"context"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A Deployment with a new selector is replaced without its ReplicaSets. It takes back
// those that it still selects. The others enter the inventory with the replacement, and
// retire like any pruned workload.

// planSelectorChanges returns the entries for the ReplicaSets that replacements leave behind.
func (p *pruner) planSelectorChanges(ctx context.Context) (left []api.InventoryItem, err error) {
	for _, it := range p.Items {
		if !it.changesSelector() {
			continue
		}

		sets, err := p.planSelectorChange(ctx, it)
		if err != nil {
			return nil, err
		}
		for _, set := range sets {
			if !p.Record.Holds(set) {
				left = append(left, plan.ObjectPlan{Key: set.Key(), Base: plan.NewBase(set)}.BuildInventoryItem())
			}
		}
	}
	return left, nil
}

func (it *Item) changesSelector() bool {
	return it.Action == plan.Update && api.Deployment.Is(it.Live) &&
		!equality.Semantic.DeepEqual(api.WorkloadSelector(it.Live), api.WorkloadSelector(it.Object))
}

// planSelectorChange returns the ReplicaSets of a Deployment that can keep its pods.
func (p *pruner) planSelectorChange(ctx context.Context, it *Item) (sets []object.Object, err error) {
	all, err := p.Cluster.List(ctx, api.ReplicaSet, it.Key.Namespace)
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

	in, err := p.BuildOrderInput(ctx, p.Items, true)
	if err != nil {
		return nil, err
	}
	if why := order.ExplainReplacement(in, it.Key); why != "" {
		it.Disruption = plan.PodsStopFirst + ", because " + why
		return nil, nil
	}
	it.KeepsPods = true
	return sets, it.carryPodSettings()
}

// findFormerOwner returns the name of the Deployment that made a pruned ReplicaSet, or "".
func (p *pruner) findFormerOwner(live object.Object) string {
	if !api.ReplicaSet.Is(live) || !p.Record.Previous[live.Key()].IsZero() {
		return ""
	}

	name, hasHash := strings.CutSuffix(live.Name(), "-"+live.Meta().Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	if !hasHash {
		return ""
	}
	return name
}

// isTakenBack reports whether the Deployment that left a ReplicaSet behind selects it.
func (p *pruner) isTakenBack(live object.Object) bool {
	owner := api.Deployment.Key(live.Namespace(), p.findFormerOwner(live))
	return owner.Name != "" && slices.ContainsFunc(p.Items, func(it *Item) bool {
		return it.Key == owner && order.Matches(api.WorkloadSelector(it.Document), live)
	})
}
