package apply

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/serving"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
)

// A pruned workload that serves retires: it is deleted once the release is ready, with
// what its pods need. If its successor cannot start beside it, it is deleted first.

// planRetirements defers the deletions of what serves.
func (p *planner) planRetirements(ctx context.Context, pruned []*item) error {
	if p.options.Forget {
		return nil
	}

	p.deferOldTargets(pruned)
	for _, it := range pruned {
		if it.Action != Delete {
			continue
		}
		if err := p.planRetirement(ctx, it); err != nil {
			return err
		}

		if it.successor == nil && (it.retires || it.LeftBy != "" || protect.IsPrunedLast(it.live)) {
			it.deferDeletion()
		}
	}

	for _, it := range pruned {
		if !it.retires {
			continue
		}

		deferNeeds(it, pruned)
		for _, next := range p.items {
			if p.maySucceed(next, it) && !next.doc.IsZero() {
				p.warnIfUnawaited(next, it.Key.String()+" is deleted")
			}
		}
	}
	return nil
}

func (it *item) deferDeletion() {
	if it.Action == Delete && !it.Deferred {
		it.Deferred = true
		it.Why += "; deleted once the release is ready"
	}
}

// planRetirement decides whether a pruned workload retires or makes way.
func (p *planner) planRetirement(ctx context.Context, it *item) (err error) {
	if _, n := pods(it.live); n == 0 || !serving.IsLongRunning(it.live) {
		return nil
	}
	if it.services, err = p.findServices(ctx, it.live); err != nil {
		return err
	}
	if !p.keepsServing(it) {
		return nil
	}

	blocked, why, err := p.findBlocked(ctx, it)
	if blocked == nil {
		it.retires = true
		return err
	}

	it.successor = blocked
	it.Why += "; deleted first, so its pods stop before " + blocked.Key.String() + " is ready: " + why
	return nil
}

// keepsServing reports whether a pruned workload is needed until the release is ready.
func (p *planner) keepsServing(old *item) bool {
	if p.release.IsIncomplete() && p.release.Previous[old.Key].IsZero() && old.LeftBy == "" && !hasReadyPods(old.live) {
		return false // it is of an apply that has failed
	}
	if old.LeftBy != "" || p.isLeftOver(old.Key) || protect.IsPrunedLast(old.live) {
		return true
	}

	for _, service := range old.services {
		if _, isOwn := p.release.UIDs[service]; !isOwn || p.oldTargets[service] != nil {
			return true
		}
	}
	return slices.ContainsFunc(p.items, func(it *item) bool {
		return slices.Contains(old.services, it.Key) || p.maySucceed(it, old)
	})
}

// maySucceed reports whether a document may be the new form of a workload.
func (p *planner) maySucceed(it, old *item) bool {
	if old.Action != Delete {
		return it == old
	}

	isNew := it.Action == Create || p.release.Previous[it.Key].IsZero()
	return isNew && serving.IsLongRunning(it.doc) && (it.Key.Namespace == old.Key.Namespace || it.Key.Name == old.Key.Name)
}

func hasReadyPods(live object.Object) bool {
	if api.Pod.Is(live) {
		return converge.Of(live, converge.View{}).State == converge.Done
	}
	return number(live, "status", "readyReplicas", 0)+number(live, "status", "numberReady", 0) > 0
}

// listVisible lists a kind in a namespace, once for each plan.
func (p *planner) listVisible(ctx context.Context, kind api.Kind, namespace string) (_ []object.Object, err error) {
	scope := kind.Key(namespace, "")
	if _, isListed := p.listed[scope]; !isListed {
		p.listed[scope], err = request.ListVisible(ctx, p.client, kind, namespace)
	}
	return p.listed[scope], err
}

// findServices returns the live Services that select a workload's pods.
func (p *planner) findServices(ctx context.Context, workload object.Object) (keys []object.Key, err error) {
	services, err := p.listVisible(ctx, api.Service, workload.Namespace())
	for _, service := range services {
		if serving.Selects(service, workload) {
			keys = append(keys, service.Key())
		}
	}
	return keys, err
}

// findBlocked returns a workload whose new pods cannot start beside those of old, and why.
func (p *planner) findBlocked(ctx context.Context, old *item) (blocked *item, why string, err error) {
	claims, err := p.listVisible(ctx, api.PersistentVolumeClaim, old.Key.Namespace)
	if err != nil {
		return nil, "", err
	}

	for _, it := range p.items {
		if !it.Action.isWrite() || !serving.IsLongRunning(it.doc) {
			continue
		}
		if p.maySucceed(it, old) && p.forbidsOverlap(old, it) {
			return it, "the strategy is Recreate", nil
		}

		// Two workloads that have this in common already can run together.
		why := serving.ExplainConflict(old.live, it.doc, claims)
		if why != "" && (it == old || why != serving.ExplainConflict(old.live, it.live, claims) || !hasReadyPods(it.live)) {
			return it, why, nil
		}
	}
	return p.findOverQuota(ctx, old)
}

// forbidsOverlap applies the strategy Recreate. That of a new workload counts only if it
// takes over a Service, since it may be unrelated.
func (p *planner) forbidsOverlap(old, next *item) bool {
	if old == next {
		return serving.IsRecreated(next.doc)
	}

	isTakenOver := func(it *item) bool { return slices.Contains(old.services, it.Key) && serving.Selects(it.doc, next.doc) }
	return serving.IsRecreated(old.live) || serving.IsRecreated(next.doc) && slices.ContainsFunc(p.items, isTakenOver)
}

// findOverQuota returns a workload whose pods exceed a quota that those of old count for.
func (p *planner) findOverQuota(ctx context.Context, old *item) (blocked *item, why string, err error) {
	quotas, err := p.listVisible(ctx, api.ResourceQuota, old.Key.Namespace)
	if err != nil || len(quotas) == 0 {
		return nil, "", err
	}
	ranges, err := p.listLimitRanges(ctx, old.Key.Namespace)
	if err != nil {
		return nil, "", err
	}

	for _, live := range quotas {
		q, err := p.predictQuota(live)
		if err != nil {
			return nil, "", err
		}
		if len(measurePods(q, old.live, ranges)) == 0 {
			continue
		}

		account := quota.Open(q, q.Status.Used)
		for _, it := range p.items {
			if it.Key.Namespace != q.Namespace || !serving.IsLongRunning(it.doc) || !it.Action.isWrite() {
				continue
			}

			var freed corev1.ResourceList
			if it != old && !it.KeepsPods {
				freed = measurePods(q, it.live, ranges)
			}
			if account.Charge(freed, measurePods(q, it.Object, ranges)) != nil {
				return it, "ResourceQuota " + q.Name + " is too small for both", nil
			}
		}
	}
	return nil, "", nil
}

// predictQuota returns a live quota with the limits that it has after the plan.
func (p *planner) predictQuota(live object.Object) (*corev1.ResourceQuota, error) {
	q, err := api.Decode[corev1.ResourceQuota](live)
	i := slices.IndexFunc(p.items, func(it *item) bool { return it.Key == live.Key() })
	if err != nil || i < 0 {
		return q, err
	}

	planned, err := api.Decode[corev1.ResourceQuota](p.items[i].doc)
	if err != nil {
		return nil, err
	}
	return &corev1.ResourceQuota{ObjectMeta: q.ObjectMeta, Spec: planned.Spec, Status: q.Status}, nil
}

func (p *planner) listLimitRanges(ctx context.Context, namespace string) (ranges []*corev1.LimitRange, err error) {
	objects, err := p.listVisible(ctx, api.LimitRange, namespace)
	for _, o := range objects {
		limits, err := api.Decode[corev1.LimitRange](o)
		if err != nil {
			return nil, err
		}
		ranges = append(ranges, limits)
	}
	return ranges, err
}

// measurePods returns what a workload's pods take of a quota.
func measurePods(q *corev1.ResourceQuota, workload object.Object, ranges []*corev1.LimitRange) corev1.ResourceList {
	spec, n := pods(workload)
	if n == 0 {
		return nil
	}

	spec = spec.DeepCopy()
	quota.Complete(spec, ranges)
	return quota.TakePods(q, spec, n)
}

// deferNeeds keeps the Services, Offers, Dependencies and policies of a retiring workload.
// The access of any other consumer ends as usual.
func deferNeeds(old *item, pruned []*item) {
	services := slices.Clone(old.services)
	for _, it := range pruned {
		isAboutConsumer := it.live.Meta().Annotations[lower.AnnotationConsumer] != ""
		isOwnPolicy := old.LeftBy == "" && !isAboutConsumer && serving.Selects(it.live, old.live)
		if isOwnPolicy || givesAccessTo(it.live, old.Key) {
			it.deferDeletion()
			services = append(services, serving.FindTarget(it.live))
		}
	}

	for _, service := range pruned {
		if slices.Contains(services, service.Key) {
			deferService(service, pruned)
		}
	}
}

// deferService keeps a pruned Service with its Offer.
func deferService(service *item, pruned []*item) {
	service.deferDeletion()
	offer := api.OfferKind.Key(service.Key.Namespace, service.Key.Name)
	if i := slices.IndexFunc(pruned, func(it *item) bool { return it.Key == offer }); i >= 0 {
		pruned[i].deferDeletion()
	}
}

// addPruned adds items to the plan: last, or before the object that they make way for.
func (p *planner) addPruned(pruned []*item) {
	for _, it := range pruned {
		at := len(p.items)
		if it.successor != nil {
			at = slices.Index(p.items, it.successor)
		}
		p.items = slices.Insert(p.items, at, it)
	}
}
