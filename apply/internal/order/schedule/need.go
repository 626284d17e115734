package schedule

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// placeNeeds computes the order of the changes. It adds what the old pods keep, and what the
// pre-apply hooks need.
func placeNeeds(ctx context.Context, p inputs, l *layout) (err error) {
	if l.order, err = computeOrder(ctx, p, l.deletions, false); err != nil {
		return err
	}
	p.warnings.Add(l.order.Warnings...)

	items := change.IndexItems(p.Items)
	for _, d := range l.order.Deferred {
		l.deletions.postpone(items[d.Key], whenReady)
		if namespace := items[api.Namespace.Key("", d.Key.Namespace)]; namespace != nil {
			l.deletions.postpone(namespace, whenReady)
		}
	}

	policies, err := listOpenPolicies(ctx, p)
	if err != nil {
		return err
	}
	policies = append(policies, l.order.RolloutPolicies...)
	slices.SortFunc(policies, func(a, b object.Object) int { return manifest.CompareKeys(a.Key(), b.Key()) })
	for _, policy := range policies {
		l.add(items, policy, "keeps the connections of old pods open")
	}

	for _, k := range l.order.Copied {
		if err := placeCopy(ctx, p, l, items, items[k]); err != nil {
			return err
		}
	}

	placePreparation(p, l)
	return nil
}

// add creates an object before all other writes, unless an earlier attempt has done so.
func (l *layout) add(items map[object.Key]*change.Item, doc object.Object, why string) {
	isAdded := slices.ContainsFunc(l.additions, func(w plan.Write) bool { return w.Key == doc.Key() })
	if items[doc.Key()] == nil && !isAdded {
		l.additions = append(l.additions, plan.Write{Key: doc.Key(), Action: plan.Create, Object: doc, Interim: true, Why: why})
	}
}

// computeOrder runs package order. isUnordered asks what happens if all changes are written together.
func computeOrder(ctx context.Context, p inputs, d *deletions, isUnordered bool) (order.Result, error) {
	waves, err := readWaves(p)
	if err != nil || p.Forget {
		return order.Result{}, err
	}

	hooks := listHooks(p, p.Due.Before)
	hasWrites := slices.ContainsFunc(p.Items, func(it *change.Item) bool { return it.Action.IsWrite() })
	isFirstInstall := !slices.ContainsFunc(p.Items, func(it *change.Item) bool { return !it.Live.IsZero() })
	needsOrder := hasWrites && (!isFirstInstall || waves != nil)
	if !needsOrder && len(hooks) == 0 {
		return order.Result{}, nil
	}

	items := d.sortItems()
	in, err := p.BuildOrderInput(ctx, items, false)
	if err != nil {
		return order.Result{}, err
	}
	in.IsUnordered = isUnordered
	in.RevokesAtOnce = p.options.RevokesNow

	for i, it := range items {
		in.Changes[i] = d.describe(in.Changes[i])
		in.Changes[i].Wave = waves[it.Key]
	}
	for _, h := range hooks {
		in.Hooks = append(in.Hooks, h.Object)
	}
	for _, it := range p.Provisioned {
		c := p.BuildChange(it)
		c.IsProvisioned = true
		in.Changes = append(in.Changes, c)
	}
	return order.Compute(in)
}

// describe adds to a change when its object is deleted.
func (p *deletions) describe(c order.Change) order.Change {
	c.IsDeferred = p.isDeferred(c.Key)
	c.MakesWayFor = p.successors[c.Key].key
	return c
}

// placeCopy keeps the live form of a rule for the old pods, if the server accepts a copy.
func placeCopy(ctx context.Context, p inputs, l *layout, items map[object.Key]*change.Item, rule *change.Item) error {
	var service object.Object
	if target := items[order.FindTarget(rule.Live)]; target != nil && target.Action == plan.Update {
		service = target.Live
	}

	doc, err := order.BuildCopy(rule.Live, cmp.Or(rule.Document, rule.Live), service)
	if err != nil {
		return err
	}
	if p.Cluster.Recall(doc.Key()).IsZero() {
		err = p.Validate(ctx, change.NewAddition(rule.Kind, doc))
	}

	if errors.As(err, new(diag.List)) {
		l.order.Interruptions = append(l.order.Interruptions, order.Interruption{
			Key: rule.Key, Reason: order.ReasonRevoked, Hint: "add a second Dependency, and remove the first in a later apply",
			Why: "old pods lose its access during their rollout, because a copy of it is refused: " + diag.From(err)[0].Message,
		})
		return nil
	}

	l.keepsAccess[rule.Key] = true
	l.add(items, doc, "keeps the access of old pods")
	return err
}

// placePreparation meets the needs of the pre-apply hooks.
func placePreparation(p inputs, l *layout) {
	if p.Forget || len(p.Due.Before) == 0 {
		return
	}

	needs := l.order.Preparation
	l.early.Members = slices.Clone(needs.Objects)
	for _, w := range l.order.Widenings {
		if w.IsForHooks {
			l.early.widen(widening{Widening: w})
		}
	}
}

// listOpenPolicies returns the rollout policies of a release whose enforcement begins or ends.
func listOpenPolicies(ctx context.Context, p inputs) ([]object.Object, error) {
	policies := map[object.Key]object.Object{}
	for _, it := range p.Items {
		if policy := cmp.Or(it.FindOutcome(), it.Live); lower.IsDefaultPolicy(policy) {
			policies[it.Key] = policy
		}
	}
	if len(policies) == 0 || p.Target.ServesWritKinds() || !slices.ContainsFunc(p.Items, (*change.Item).MayChangeAccess) {
		return nil, nil
	}

	survey, err := p.SurveyPolicyEnds(ctx)
	if err != nil {
		return nil, err
	}
	var workloads []order.Change
	for _, it := range p.Items {
		// Without the other policies, it is unknown what is closed already.
		if mayHaveTraffic(it) && survey.CanList(api.NetworkPolicy, it.Key.Namespace) {
			workloads = append(workloads, order.Change{Key: it.Key, Live: it.Live, Desired: it.FindOutcome()})
		}
	}

	evaluate := func(objects map[object.Key]object.Object) *access.AdditivePolicies {
		return access.NewAdditivePolicies(access.NewObjects(slices.Collect(maps.Values(objects))), lower.IsPolicy)
	}
	before, after := p.Overlay(survey.Objects)
	return order.ListOpenPolicies(policies, workloads, evaluate(before), evaluate(after))
}

// mayHaveTraffic reports whether an item is a workload that stays, and has or may start pods.
func mayHaveTraffic(it *change.Item) bool {
	if it.Live.IsZero() || it.Action == plan.Delete || !access.IsWorkload(it.Live) {
		return false
	}

	return order.HasReadyPods(it.Live) || manifest.HasKind(it.Key, api.CronJob) || workload.ReadNumber(it.Live, "status", "ready", 0) > 0
}
