package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// planFates decides, before the dry run, which pruned workloads retire and which make way.
func (p *planner) planFates(ctx context.Context, pruned []*item) error {
	if p.options.Forget {
		return nil
	}

	if slices.ContainsFunc(pruned, func(it *item) bool { return it.Action == Delete && order.IsLongRunning(it.live) }) {
		in, err := p.buildOrderInput(ctx, slices.Concat(p.items, pruned), true)
		if err != nil {
			return err
		}

		items := indexItems(slices.Concat(p.items, pruned))
		fates, warnings := order.ListFates(in)
		p.warnings = append(p.warnings, warnings...)
		for _, fate := range fates {
			it := items[fate.Key]
			it.successor = items[fate.MakesWayFor]
			it.retires = it.successor == nil
			if !it.retires {
				it.Why += "; deleted first, so its pods stop before " + fate.MakesWayFor.String() + " is ready: " + fate.Why
			}
		}
	}

	for _, it := range pruned {
		if it.successor == nil && (it.retires || it.LeftBy != "" || protect.IsPrunedLast(it.live)) {
			it.deferDeletion()
		}
	}
	return nil
}

func indexItems(items []*item) map[object.Key]*item {
	index := make(map[object.Key]*item, len(items))
	for _, it := range items {
		index[it.Key] = it
	}
	return index
}

// planOrder computes the order of the validated items, and marks what the old pods keep.
func (p *planner) planOrder(ctx context.Context) (err error) {
	if p.order, err = p.computeOrder(ctx, false); err != nil {
		return err
	}
	p.warnings = append(p.warnings, p.order.Warnings...)
	p.planDisruptions()

	items := indexItems(p.items)
	for _, d := range p.order.Deferred {
		it := items[d.Key]
		it.deferDeletion()
		it.NeededBy, it.Unbinds = d.NeededBy, d.IsUnbound

		if namespace := items[api.Namespace.Key("", d.Key.Namespace)]; namespace != nil {
			namespace.deferDeletion()
		}
	}
	for k, ports := range p.order.KeptPorts {
		items[k].KeptPorts = ports
		items[k].addReason(fmt.Sprintf("keeps port %s until the old pods have ended", strings.Trim(fmt.Sprint(ports), "[]")))
	}
	for _, k := range p.order.Copied {
		if err := p.planCopy(ctx, items[k], items[order.FindTarget(items[k].live)]); err != nil {
			return err
		}
	}

	p.planPreparation()
	return nil
}

func (p *planner) computeOrder(ctx context.Context, isUnordered bool) (order.Result, error) {
	waves, err := p.readWaves(ctx)
	if err != nil || p.options.Forget {
		return order.Result{}, err
	}

	hooks := (&Plan{Stages: p.stages}).ListHooks(PhasePre)
	hasWrites := slices.ContainsFunc(p.items, func(it *item) bool { return it.Action.isWrite() })
	isFirstInstall := !slices.ContainsFunc(p.items, func(it *item) bool { return !it.live.IsZero() })
	needsOrder := hasWrites && (!isFirstInstall || waves != nil)
	if !needsOrder && len(hooks) == 0 {
		return order.Result{}, nil
	}

	in, err := p.buildOrderInput(ctx, p.items, false)
	if err != nil {
		return order.Result{}, err
	}
	in.IsUnordered = isUnordered
	for i, it := range p.items {
		in.Changes[i].Wave = waves[it]
	}
	for _, h := range hooks {
		in.Hooks = append(in.Hooks, h.Object)
	}

	provisioned, err := p.listProvisionedChanges(ctx)
	if err != nil {
		return order.Result{}, err
	}
	in.Changes = append(in.Changes, provisioned...)
	return order.Compute(in)
}

func (o *ObjectPlan) addReason(text string) { o.Why = strings.TrimPrefix(o.Why+"; "+text, "; ") }

// planCopy validates the copy of a rule. target is the rule's Service if the release has that.
func (p *planner) planCopy(ctx context.Context, rule, target *item) error {
	var service object.Object
	if target != nil && target.Action == Update {
		service = target.live
	}
	doc, err := order.BuildCopy(rule.live, cmp.Or(rule.doc, rule.live), service)
	if err != nil {
		return err
	}

	if p.live.objects[doc.Key()].IsZero() {
		err = p.dryRunItems(ctx, []*item{{Key: doc.Key(), Action: Create, Object: doc, kind: rule.kind}})
	}
	if errors.As(err, new(diag.List)) {
		p.order.Interruptions = append(p.order.Interruptions, order.Interruption{
			Key: rule.Key, Reason: order.ReasonRevoked, Hint: "add a second Dependency, and remove the first in a later apply",
			Why: "old pods lose its access during their rollout, because a copy of it is refused: " + diag.From(err)[0].Message,
		})
		return nil
	}

	rule.KeepsAccess = true
	if !rule.Deferred {
		rule.addReason("the old access lasts until the release is ready")
	}
	return err
}

// planPreparation adds the stage that meets the needs of the pre-apply hooks.
func (p *planner) planPreparation() {
	first := slices.IndexFunc(p.stages, func(s Stage) bool { return s.Phase == PhasePre })
	if first < 0 {
		return
	}

	needs := p.order.Preparation
	p.stages[first].Providers = slices.SortedFunc(slices.Values(needs.Providers), compareKeys)

	s := Stage{Phase: PhasePrepare, Objects: needs.Objects}
	s.extend(p.listKeyExtensions(func(k object.Key) bool { return slices.Contains(needs.Configs, k) })...)
	for _, w := range p.order.Widenings {
		if w.IsForHooks {
			s.extend(Extension{Key: w.Key, Bridge: w.Bridge, AddsPorts: w.AddsPorts})
		}
	}

	if len(s.Objects)+len(s.Extended) > 0 {
		p.stages = slices.Insert(p.stages, 0, s)
	}
}

func (o ObjectPlan) changesField(path string) bool {
	return slices.ContainsFunc(o.Changes, func(c FieldChange) bool { return diff.Contains(path, c.Path) })
}
