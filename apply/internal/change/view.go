package change

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// The later stages see the changes through these views.

// BuildOrderInput describes items for package order. checksOverlap also reads what decides
// whether two versions can run together.
func (p *Set) BuildOrderInput(ctx context.Context, items []*Item, checksOverlap bool) (order.Input, error) {
	in := order.Input{IsKubernetes: !p.Target.ServesWritKinds()}
	isRead := map[object.Key]bool{}

	for _, it := range items {
		change := p.BuildChange(it)
		change.FindRouters(p.Facts)
		in.Changes = append(in.Changes, change)

		for _, kind := range listSurroundingKinds(change, checksOverlap) {
			if scope := kind.Key(it.Key.Namespace, ""); !isRead[scope] {
				isRead[scope] = true
				objects, err := p.Cluster.List(ctx, kind, it.Key.Namespace)
				if err != nil {
					return in, err
				}
				in.Surroundings = append(in.Surroundings, objects...)
			}
		}
	}

	in.MissingServices = p.listMissingBackends(ctx, in.Changes)
	if in.IsKubernetes {
		for doc := range manifest.All(p.Given) {
			if api.DependencyKind.Is(doc) {
				in.Declarations = append(in.Declarations, doc)
			}
		}
	}
	return in, nil
}

// listMissingBackends returns the Services that written routes name, and that neither the
// cluster nor the plan has.
func (p *Set) listMissingBackends(ctx context.Context, changes []order.Change) (missing []object.Key) {
	isPlanned := map[object.Key]bool{}
	for _, c := range changes {
		isPlanned[c.Key] = true
	}
	for _, it := range p.Provisioned {
		isPlanned[it.Key] = true
	}

	for _, c := range changes {
		if !c.IsWritten {
			continue
		}
		for _, backend := range reference.ListRouteBackends(c.Desired) {
			if isPlanned[backend.Target] || backend.IsOfController() {
				continue
			}
			if live, err := p.Cluster.Get(ctx, backend.Target); err == nil && live.IsZero() { // an error leaves it unknown
				missing = append(missing, backend.Target)
			}
		}
	}
	return missing
}

// listSurroundingKinds returns what must be read in the namespace of a change.
func listSurroundingKinds(c order.Change, checksOverlap bool) (kinds []api.Kind) {
	if !order.IsLongRunning(c.Live) {
		return nil
	}

	if order.IsRolling(c.Live) {
		kinds = append(kinds, api.Pod)
	}
	if c.IsWritten {
		kinds = append(kinds, api.Service)
	}
	if c.IsWritten && checksOverlap {
		kinds = append(kinds, api.PersistentVolumeClaim, api.ResourceQuota, api.LimitRange)
	}
	return kinds
}

// BuildChange describes an item for package order.
func (p *Set) BuildChange(it *Item) order.Change {
	r := p.Record
	c := order.Change{
		Key: it.Key, Live: it.Live, Desired: it.Live, Recorded: cmp.Or(it.Previous, r.Previous[it.Key]),
		IsWritten: it.Action.IsWrite(), IsReplaced: it.Action == plan.Replace && !it.OnlyGrows(),
		KeepsPods: it.KeepsPods && !it.OnlyGrows(), LeftBy: it.LeftBy, MakesWayFor: it.Blocks, CheckedBy: it.CheckedBy,
	}
	c.IsFromAttempt = r.IsIncomplete() && c.Recorded.IsZero() || slices.Contains(r.Spec.Journal.Written, it.Key)

	switch {
	case it.Action == plan.Delete:
		c.Desired = object.Object{}
		c.IsLeftOver = p.IsLeftOver(it.Key) || c.IsFromAttempt && c.Recorded.IsZero()
	case c.IsWritten:
		c.Desired = cmp.Or(it.Result, it.Object)
	}

	if !it.Live.IsZero() && it.Action != plan.Delete {
		resumesRollout := r.IsIncomplete() && manifest.ReplacesPods(it.Kind) && !hasSameTemplate(it.Document, c.Recorded)
		c.ReplacesPods = c.IsReplaced || resumesRollout || it.Action == plan.Update && !it.Result.IsZero() && it.ReplacesPods()
	}
	return c
}

// hasSameTemplate compares the pod templates of two documents, either of which may be zero.
func hasSameTemplate(a, b object.Object) bool {
	if a.IsZero() || b.IsZero() {
		return a.IsZero() == b.IsZero()
	}
	if bytes.Equal(a.JSON(), b.JSON()) {
		return true
	}

	first, _ := api.PodTemplate(a)
	second, _ := api.PodTemplate(b)
	return manifest.Equal(first, second)
}

// ListPolicyEnds returns the namespaces that the release's generated policies connect.
func (p *Set) ListPolicyEnds() []string {
	ends := map[string]bool{}
	for _, it := range p.Items {
		for _, o := range []object.Object{it.Live, it.Result} {
			if !lower.IsPolicy(o) {
				continue
			}
			for _, namespace := range append(lower.ListAdmittedNamespaces(o), o.Namespace(), lower.FindBackendNamespace(o)) {
				ends[namespace] = true
			}
		}
	}

	delete(ends, "")
	return slices.Sorted(maps.Keys(ends))
}

// Overlay returns the objects before and after the changes, in surroundings of live objects. The
// rollout policies are left out, so that a resumed apply compares the same states as its first attempt.
func (p *Set) Overlay(live []object.Object) (before, after map[object.Key]object.Object) {
	before = map[object.Key]object.Object{}
	for _, o := range live {
		before[o.Key()] = o
	}
	for _, it := range p.Items {
		if !it.Live.IsZero() {
			before[it.Key] = it.Live
		}
	}
	maps.DeleteFunc(before, func(_ object.Key, o object.Object) bool { return lower.IsRolloutPolicy(o) })

	after = maps.Clone(before)
	for _, it := range p.Items {
		if it.Action == plan.Delete {
			delete(after, it.Key)
		} else if it.Action != plan.Unchanged && !it.Result.IsZero() {
			after[it.Key] = it.Result
		}
	}
	return before, after
}

// PlanProbe returns the test of the network plugin if the release enforces for the first time, and otherwise nil.
func (p *Set) PlanProbe() *plan.Probe {
	i := slices.IndexFunc(p.Items, func(it *Item) bool { return lower.IsDefaultPolicy(it.Document) })
	if i < 0 || slices.ContainsFunc(slices.Collect(maps.Values(p.Record.Previous)), lower.IsDefaultPolicy) {
		return nil
	}
	return &plan.Probe{
		Namespace: p.Items[i].Key.Namespace, Image: p.Given.Kubernetes.GetProbeImage(), IsOpenShift: p.Facts.IsOpenShift(), LacksNodes: !p.Facts.MayRunPods(),
	}
}
