package apply

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// buildOrderInput describes items for package order. checksOverlap also reads what decides
// whether two versions can run together.
func (p *planner) buildOrderInput(ctx context.Context, items []*item, checksOverlap bool) (order.Input, error) {
	in := order.Input{IsKubernetes: !p.backend.servesWritKinds(), RevokesAtOnce: p.options.RevokeNow}
	isRead := map[object.Key]bool{}

	for _, it := range items {
		change := p.buildChange(it)
		in.Changes = append(in.Changes, change)

		for _, kind := range listSurroundingKinds(change, checksOverlap) {
			if scope := kind.Key(it.Key.Namespace, ""); !isRead[scope] {
				isRead[scope] = true
				objects, err := p.listVisible(ctx, kind, it.Key.Namespace)
				if err != nil {
					return in, err
				}
				in.Surroundings = append(in.Surroundings, objects...)
			}
		}
	}

	in.MissingServices = p.listMissingBackends(ctx, in.Changes)
	if in.IsKubernetes && p.given != nil {
		for doc := range documentsOf(p.given) {
			if api.DependencyKind.Is(doc) {
				in.Declarations = append(in.Declarations, doc)
			}
		}
	}
	return in, nil
}

// listMissingBackends returns the Services that written routes name, and that neither the
// cluster nor the plan has.
func (p *planner) listMissingBackends(ctx context.Context, changes []order.Change) (missing []object.Key) {
	isPlanned := map[object.Key]bool{}
	for _, c := range changes {
		isPlanned[c.Key] = true
	}
	for _, o := range p.provisioned {
		isPlanned[o.Key()] = true
	}

	for _, c := range changes {
		if !c.IsWritten {
			continue
		}
		for _, backend := range reference.ListRouteBackends(c.Desired) {
			if isPlanned[backend.Target] || backend.IsOfController() {
				continue
			}
			if live, err := p.live.get(ctx, backend.Target); err == nil && live.IsZero() { // an error leaves it unknown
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

func (p *planner) buildChange(it *item) order.Change {
	r := p.release
	c := order.Change{
		Key: it.Key, Live: it.live, Desired: it.live, Recorded: cmp.Or(it.previous, r.Previous[it.Key]),
		IsWritten: it.Action.isWrite(), IsReplaced: it.Action == Replace && !it.onlyGrows(),
		KeepsPods: it.KeepsPods && !it.onlyGrows(), LeftBy: it.LeftBy, IsDeferred: it.Deferred, CheckedBy: it.CheckedBy,
	}
	c.IsFromAttempt = r.IsIncomplete() && c.Recorded.IsZero() || slices.Contains(r.Spec.Journal.Written, it.Key)

	switch {
	case it.Action == Delete:
		c.Desired = object.Object{}
		c.IsLeftOver = p.isLeftOver(it.Key) || c.IsFromAttempt && c.Recorded.IsZero()
	case c.IsWritten:
		c.Desired = cmp.Or(it.result, it.Object)
	}
	if it.successor != nil {
		c.MakesWayFor = it.successor.Key
	}

	if !it.live.IsZero() && it.Action != Delete {
		resumesRollout := r.IsIncomplete() && replacesPods(it.kind) && !hasSameTemplate(it.doc, c.Recorded)
		c.ReplacesPods = c.IsReplaced || resumesRollout || it.Action == Update && !it.result.IsZero() && restarts(it) != ""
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
	return sameJSON(first, second)
}

// listProvisionedChanges describes the workloads that the server writes for instances.
func (p *planner) listProvisionedChanges(ctx context.Context) (changes []order.Change, _ error) {
	for _, result := range p.provisioned {
		it, err := p.buildProvisionedItem(ctx, result)
		if err != nil {
			return nil, err
		}

		change := p.buildChange(it)
		change.IsProvisioned = true
		changes = append(changes, change)
	}
	return changes, nil
}

// listVisible lists a kind in a namespace, once for each plan.
func (p *planner) listVisible(ctx context.Context, kind api.Kind, namespace string) (_ []object.Object, err error) {
	scope := kind.Key(namespace, "")
	if _, isListed := p.listed[scope]; !isListed {
		p.listed[scope], err = request.ListVisible(ctx, p.client, kind, namespace)
	}
	return p.listed[scope], err
}

// givesAccessTo reports whether doc is a Dependency of a workload, or was generated from one.
func givesAccessTo(doc object.Object, workload object.Key) bool {
	return workload.Name != "" && order.FindConsumer(doc) == workload
}
