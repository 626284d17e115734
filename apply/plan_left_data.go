package apply

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// planLeftData sets plan.LeftData. others are the result of listOtherHolders. The deletion of a
// release leaves no application that could miss its data, and an automatic rollback returns to the old data.
func (p *planner) planLeftData(ctx context.Context, plan *Plan, others []object.Object) error {
	if p.options.Forget || p.options.Undoes != nil || p.options.repairs > 0 || plan.Empty() {
		return nil
	}

	before, after := p.listVersions(others)
	left := compareData(before, after, p.given)

	for _, h := range p.listFormerReleases() {
		if err := h.LoadPrevious(ctx, p.client); err != nil {
			return err
		}

		_, after := p.listVersions(nil) // others may include the former release
		documents := slices.SortedFunc(maps.Values(h.Previous), func(a, b object.Object) int { return compareKeys(a.Key(), b.Key()) })
		left = append(left, compareData(documents, after, p.given)...)
	}

	for _, d := range left {
		if !slices.ContainsFunc(plan.LeftData, func(listed LeftData) bool { return listed.Store == d.Store }) {
			plan.LeftData = append(plan.LeftData, d)
		}
	}
	return nil
}

// listVersions returns the objects that the application has before and after the plan.
func (p *planner) listVersions(others []object.Object) (before, after []object.Object) {
	before = slices.Clone(others)
	after = slices.Clone(others)
	for _, it := range p.items {
		isPruned := it.Action == Delete || it.Action == Orphan || it.Action == Keep
		if isPruned && p.isLeftOver(it.Key) {
			continue // the apply that took it from the documents had the consent
		}

		if old := cmp.Or(it.live, it.previous); !old.IsZero() && !p.isRevived(it) {
			before = append(before, old)
		}
		awaitsNewOwner := it.Action == Keep && it.NoWait
		if next := cmp.Or(it.result, it.Object, it.live); !next.IsZero() && (!isPruned || awaitsNewOwner) {
			after = append(after, next)
		}
	}
	return before, after
}

// isRevived reports whether the plan brings back a use or a workload that the last revision has
// pruned, and that still awaits its deletion. The application has moved on from it.
func (p *planner) isRevived(it *item) bool {
	if !p.isLeftOver(it.Key) || (!replacesPods(it.kind) && custody.DescribeProvider(it.live) == "") {
		return false
	}
	return slices.ContainsFunc(p.release.Spec.Inventory, func(i api.InventoryItem) bool { return record.ItemKey(i) == it.Key })
}

// listFormerReleases returns the other releases that the plan may continue. Sync knows them.
// For any other first apply, they are the releases that it adopts from. A namesake in another
// namespace is another installation.
func (p *planner) listFormerReleases() []*record.Holder {
	former := map[object.Key]*record.Holder{}
	if p.release.Object.IsZero() {
		maps.Copy(former, p.others)
	}

	for _, holders := range p.release.Others {
		for _, h := range holders {
			if slices.Contains(p.options.FormerReleases, h.Name()) {
				former[h.Object.Key()] = h
			}
		}
	}
	return slices.SortedFunc(maps.Values(former), func(a, b *record.Holder) int { return cmp.Compare(a.Name(), b.Name()) })
}
