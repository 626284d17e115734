package apply

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// planProvisioned adds the workloads of provisioned instances to a plan: those that
// it restarts, and those that it waits for. On Kubernetes they are documents.
func (p *planner) planProvisioned(ctx context.Context, plan *Plan) error {
	p.addServersToWaves(plan)

	own := p.listOwnInstances()
	// A retry and a rollback still answer for the instances that the last apply updated.
	var pending []object.Key
	if p.options.Rollback > 0 || p.recorded.Digest == p.release.Spec.Digest {
		pending = p.release.Spec.Awaiting
	}
	for _, k := range slices.Concat(own, pending) {
		o, err := p.readListed(ctx, k)
		if err != nil {
			return err
		}
		if !o.IsZero() {
			plan.Provisioned = append(plan.Provisioned, k)
		}
	}
	for _, result := range p.provisioned {
		it, err := p.buildProvisionedItem(ctx, result)
		if err != nil {
			return err
		}
		if r := it.planRollout(); r.changesPods() {
			r.Provisioned = true
			plan.Rollouts = append(plan.Rollouts, r)
		}
		// An instance of another release that is down already must not fail this one.
		if !it.live.IsZero() && !slices.Contains(plan.Provisioned, it.Key) && converge.Of(it.live, converge.View{}).State != converge.Done {
			p.warnings = append(p.warnings, "the provisioned "+it.Key.String()+" is not ready now, so the apply does not wait for it")
			continue
		}
		plan.Provisioned = append(plan.Provisioned, it.Key)
	}
	slices.SortFunc(plan.Provisioned, compareKeys)
	plan.Provisioned = slices.Compact(plan.Provisioned)
	p.awaited = slices.DeleteFunc(slices.Clone(plan.Provisioned), func(k object.Key) bool { return slices.Contains(own, k) })
	return nil
}

// buildProvisionedItem compares a workload that the dry run wrote for an instance with the live one.
func (p *planner) buildProvisionedItem(ctx context.Context, result object.Object) (it *item, err error) {
	it = &item{result: result, Key: result.Key(), Action: Create}
	it.kind, _ = api.Lookup(it.Key.Group, it.Key.Kind)
	if it.live, err = p.readListed(ctx, it.Key); err != nil {
		return nil, err
	}

	if !it.live.IsZero() {
		it.Action, it.Changes = Update, p.changes(it, it.becomes())
	}
	return it, nil
}

// readListed finds an object of a built-in kind with listVisible. It returns the zero Object if there is none.
func (p *planner) readListed(ctx context.Context, k object.Key) (object.Object, error) {
	kind, isKnown := api.Lookup(k.Group, k.Kind)
	if !isKnown {
		return object.Object{}, nil
	}

	objects, err := p.listVisible(ctx, kind, k.Namespace)
	if i := slices.IndexFunc(objects, func(o object.Object) bool { return o.Key() == k }); i >= 0 {
		return objects[i], nil
	}
	return object.Object{}, err
}

// listOwnInstances returns the workloads of the instances that the release declares or uses.
func (p *planner) listOwnInstances() (keys []object.Key) {
	for _, it := range p.items {
		keys = append(keys, selectServers(readClosure(it.result), it.Key.Namespace)...)
	}
	return keys
}

// addServersToWaves lets a wave that waits for a ServiceInstance wait for its workloads.
func (p *planner) addServersToWaves(plan *Plan) {
	for _, it := range p.items {
		if !hasKind(it.Key, api.ServiceInstanceKind) {
			continue
		}

		for i, stage := range plan.Stages {
			if stage.Phase == PhaseWave && slices.Contains(stage.listAwaited(), it.Key) {
				plan.Stages[i].Servers = append(stage.Servers, selectServers(readClosure(it.result), it.Key.Namespace)...)
			}
		}
	}
}

func selectServers(objects []api.ProvisionedObject, namespace string) (keys []object.Key) {
	for _, o := range objects {
		if k := o.Key(namespace); hasKind(k, api.Deployment) || hasKind(k, api.StatefulSet) {
			keys = append(keys, k)
		}
	}
	return keys
}

// changesClass reports whether the plan updates a ServiceClass or a Blueprint.
func (p *Plan) changesClass() bool {
	return slices.ContainsFunc(p.Objects, func(o ObjectPlan) bool {
		return o.Action == Update && (hasKind(o.Key, api.ServiceClassKind) || hasKind(o.Key, api.BlueprintKind))
	})
}
