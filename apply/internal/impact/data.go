package impact

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// planUnusedClaims sets p.result.UnusedClaims. It follows planInstances.
func (p *assessor) planUnusedClaims(ctx context.Context) error {
	var unused []object.Key
	isUsed := map[object.Key]bool{}
	for _, it := range p.Items {
		if manifest.HasKind(it.Key, api.PersistentVolumeClaim) && (it.Action == plan.Keep || it.Action == plan.Orphan) && !it.Terminating {
			unused = append(unused, it.Key)
		}
		if manifest.HasKind(it.Key, api.StatefulSet) && it.Action.IsWrite() {
			unused = append(unused, workload.ListTemplateClaims(it.Live)...)
		}
	}
	for _, c := range p.result.Closures {
		for _, o := range c.Released {
			if o.Kind == api.PersistentVolumeClaim.Kind && o.Retained {
				unused = append(unused, o.Key(c.FindHolder().Namespace))
			}
		}
	}
	if len(unused) == 0 {
		return nil
	}

	for _, it := range p.Items {
		remains := it.Action != plan.Delete
		for _, k := range workload.ListClaims(cmp.Or(it.Result, it.Live)) {
			isUsed[k] = isUsed[k] || remains
		}
		for _, k := range it.Cascade {
			isUsed[k] = true // it is deleted, which is a risk
		}
		if !it.Document.IsZero() {
			isUsed[it.Key] = true
		}
	}

	slices.SortFunc(unused, manifest.CompareKeys)
	for _, k := range slices.Compact(unused) {
		if isUsed[k] {
			continue
		}

		live, err := p.Cluster.FindListed(ctx, k)
		if err != nil {
			return err
		}
		if !live.IsZero() {
			p.result.UnusedClaims = append(p.result.UnusedClaims, k)
		}
	}
	return nil
}

// warnOfTerminatingClaims reports the claims that the current revision may have deleted,
// and that are not gone. The inventory no longer has them.
func (p *assessor) warnOfTerminatingClaims(ctx context.Context) error {
	if p.Record.Spec.Summary.Deleted == 0 {
		return nil
	}

	for _, namespace := range p.ListNamespaces() {
		claims, err := p.Cluster.List(ctx, api.PersistentVolumeClaim, namespace)
		if err != nil {
			return err
		}

		for _, claim := range claims {
			if claim.Meta().DeletionTimestamp != "" {
				p.result.Warnings.Add(claim.Key().String() + " " + converge.DescribeDeletion(claim))
			}
		}
	}
	return nil
}

// planLeftData sets plan.LeftData. others are the result of listOtherHolders. The deletion of a
// release leaves no application that could miss its data, and an automatic rollback returns to the old data.
func (p *assessor) planLeftData(ctx context.Context, others []object.Object) error {
	if p.Forget || p.Undoes != nil || p.Repairs > 0 || (&plan.Plan{Objects: p.ListObjects(), Steps: p.input.Schedule.Steps}).Empty() {
		return nil
	}

	before, after := p.listVersions(others)
	left := compareData(before, after, p.listEarly(), p.Given)

	for _, h := range p.listFormerReleases() {
		if err := h.LoadPrevious(ctx, p.Cluster.Client); err != nil {
			return err
		}

		_, after := p.listVersions(nil) // others may include the former release
		documents := slices.SortedFunc(maps.Values(h.Previous), func(a, b object.Object) int { return manifest.CompareKeys(a.Key(), b.Key()) })
		left = append(left, compareData(documents, after, nil, p.Given)...)
	}

	for _, d := range left {
		if !slices.ContainsFunc(p.result.LeftData, func(listed plan.LeftData) bool { return listed.Store == d.Store }) {
			p.result.LeftData = append(p.result.LeftData, d)
		}
	}
	return nil
}

// listVersions returns the objects that the application has before and after the plan.
func (p *assessor) listVersions(others []object.Object) (before, after []object.Object) {
	before = slices.Clone(others)
	after = slices.Clone(others)
	for _, it := range p.Items {
		isPruned := it.Action == plan.Delete || it.Action == plan.Orphan || it.Action == plan.Keep
		if isPruned && p.IsLeftOver(it.Key) {
			continue // the apply that took it from the documents had the consent
		}

		if old := cmp.Or(it.Live, it.Previous); !old.IsZero() && (isPruned || !p.isRevived(it)) {
			before = append(before, old)
		}
		awaitsNewOwner := it.Action == plan.Keep && it.NoWait
		if next := cmp.Or(it.Result, it.Object, it.Live); !next.IsZero() && (!isPruned || awaitsNewOwner) {
			after = append(after, next)
		}
	}

	// Hooks are no items, and may be consumers.
	for _, h := range p.Hooks {
		if k := h.Object.Key(); manifest.IsJobOrPod(k) {
			after = append(after, h.Object)
			if old := p.Record.Previous[k]; !old.IsZero() {
				before = append(before, old)
			}
		}
	}
	return before, after
}

// listEarly returns the objects that an unfinished apply has added ahead of its revision.
func (p *assessor) listEarly() (early []object.Object) {
	for _, it := range p.Items {
		if it.Previous.IsZero() && !it.Live.IsZero() && slices.Contains(p.Record.Spec.Journal.Written, it.Key) {
			early = append(early, it.Live)
		}
	}
	return early
}

// isRevived reports whether a document brings back a use or a workload that awaits its deletion.
// The application has moved on from it, even if the apply that did so has stopped between two waves.
func (p *assessor) isRevived(it *change.Item) bool {
	isLeftOver := p.IsLeftOver(it.Key)
	if !isLeftOver && !p.Record.IsIncomplete() {
		return false
	}
	if !manifest.ReplacesPods(it.Kind) && custody.DescribeProvider(cmp.Or(it.Live, it.Previous)) == "" {
		return false
	}

	return slices.ContainsFunc(p.Record.Spec.Inventory, func(i api.InventoryItem) bool {
		return record.ItemKey(i) == it.Key && (isLeftOver || i.Pruning)
	})
}

// listFormerReleases returns the other releases that the plan may continue. Sync knows them.
// For any other first apply, they are the releases that it adopts from. A namesake in another
// namespace is another installation.
func (p *assessor) listFormerReleases() []*record.Holder {
	former := map[object.Key]*record.Holder{}
	if p.Record.Object.IsZero() {
		maps.Copy(former, p.Others)
	}

	for _, holders := range p.Record.Others {
		for _, h := range holders {
			if slices.Contains(p.FormerReleases, h.Name()) {
				former[h.Object.Key()] = h
			}
		}
	}
	return slices.SortedFunc(maps.Values(former), func(a, b *record.Holder) int { return cmp.Compare(a.Name(), b.Name()) })
}

// CompareData returns the data that a change of documents leaves behind. There is none if either
// bundle is nil. It does not contact a cluster.
func CompareData(before, after *render.Bundle) []plan.LeftData {
	if before == nil || after == nil {
		return nil
	}
	return compareData(slices.Collect(manifest.All(before)), slices.Collect(manifest.All(after)), nil, after)
}

// compareData takes its advice from next, which has the documents of after before compiling.
func compareData(before, after, early []object.Object, next *render.Bundle) (left []plan.LeftData) {
	for _, d := range custody.Compare(before, after, early) {
		var moves []string
		for _, use := range d.Successors {
			moves = append(moves, fmt.Sprintf("Dependency %s uses %s", use.Dependency.Name, use.Store))
		}
		left = append(left, plan.LeftData{
			Store: d.Store.String(), Key: d.Store.Key(), Source: d.Store.Source, Why: display.ListSome(moves) + " instead", Hint: adviseOnMove(d, next),
		})
	}

	for _, r := range custody.CompareMounts(before, after) {
		left = append(left, plan.LeftData{
			Store: r.Old.DescribeStorage(), Key: r.Old.Claim, Source: r.Old.Workload,
			Why:  fmt.Sprintf("%s has %s at %s instead", r.New.Workload, r.New.DescribeStorage(), r.New.Path),
			Hint: "keep the old names, or mount that claim; otherwise copy the data first",
		})
	}
	return slices.Compact(left)
}

// adviseOnMove returns the line that keeps an instance, if only its name is to change.
func adviseOnMove(d custody.Departure, next *render.Bundle) string {
	old, successor := d.Store.Instance, d.Successors[0].Store.Instance
	dependency, isDeclared := next.Find(d.Successors[0].Dependency)
	if !d.IsRenamed || !isDeclared {
		return "copy the data first; for a database, use 'writ dump' and 'writ load' (docs/databases.md)"
	}
	if successor.Tenancy == api.InstanceNamed {
		return fmt.Sprintf("name the instance %q instead of %q", old.Name, successor.Name)
	}

	kept := *old
	kept.Spec.Params = successor.Spec.Params
	kept.Spec.DeletionPolicy = successor.Spec.DeletionPolicy
	return fmt.Sprintf("write use: %q in the dependency, in place of its class and the instance's settings, and add %s", old.Name, render.FormatInstance(&kept, dependency.Origin.Pos.File))
}
