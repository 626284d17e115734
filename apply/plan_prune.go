package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// prune plans what becomes of the objects that the release made and the bundle
// no longer holds.
func (p *planner) prune(ctx context.Context) error {
	held := map[object.Key]bool{}
	for _, d := range p.bundle.Documents {
		held[d.Object.Key()] = true
	}

	hooks, err := hook.ListRemoved(ctx, hookReader{p}, hook.PruneInput{
		Release: p.buildHookRelease(), IsDeletion: p.options.Forget,
		IsPlanned: func(k object.Key) bool { return held[k] || p.skipped[k] || p.release.UIDs[k] != "" },
	})
	if err != nil {
		return err
	}
	left, err := p.planSelectorChanges(ctx)
	if err != nil {
		return err
	}

	var gone []*item
	for _, i := range slices.Concat(p.release.Spec.Inventory, hooks, left) {
		k := record.ItemKey(i)
		if held[k] {
			continue
		}
		kind, ok, err := p.kinds.of(ctx, k)
		if err != nil {
			return err
		}
		if !ok {
			continue // and so its objects are gone
		}
		live, err := p.live.get(ctx, k)
		if err != nil {
			return err
		}
		if err := p.release.ReadClaims(ctx, p.client, []object.Key{k}); err != nil {
			return err
		}
		terminating := !live.IsZero() && live.Meta().DeletionTimestamp != ""
		switch holder := p.findRival(k, live); {
		case live.IsZero() || live.Key() != k || terminating && len(listOperatorFinalizers(live)) == 0, p.isTakenBack(live):
			p.dropsLeftovers = p.dropsLeftovers || p.isLeftOver(k)
			continue
		case holder != nil:
			p.warnings = append(p.warnings, fmt.Sprintf("%s is not pruned: release %s lists it too", k, holder.Name()))
			continue
		case p.release.FindHiddenAdopter(live) != "":
			p.warnings = append(p.warnings, fmt.Sprintf("%s is not pruned: release %s has adopted it", k, p.release.FindHiddenAdopter(live)))
			continue
		case !p.mayPrune(live):
			p.warnings = append(p.warnings, fmt.Sprintf("%s is not pruned: the release's record lists it, but its annotation %s does not name the release", k, api.AnnotationRelease))
			continue
		case i.UID != live.Meta().UID && !hook.BelongsTo(live, p.options.Namespace, p.options.Release):
			p.warnings = append(p.warnings, fmt.Sprintf("%s is not pruned: it was recreated outside this release (UID %s, not %s)", k, live.Meta().UID, i.UID))
			continue
		}
		it := &item{kind: kind, live: live, retainedFor: i.RetainedFor}
		it.Key, it.Action, it.Why = k, Delete, "no longer in the documents"
		if p.options.Forget {
			it.Why = "its release is deleted"
		}
		it.LeftBy = p.findFormerOwner(live)
		if it.LeftBy != "" {
			it.Why = "has the old selector of Deployment " + it.LeftBy
		}
		if it.Base, err = p.base(live, own(kind, live.Tree())); err != nil {
			return err
		}
		if terminating {
			it.Action, it.Finalizing, it.Why = Keep, true, converge.DescribeDeletion(live)
		} else if err := p.exemptFromDeletion(ctx, it, i); err != nil {
			return err
		}
		gone = append(gone, it)
	}
	slices.Reverse(gone)
	if err := p.planFates(ctx, gone); err != nil {
		return err
	}
	if err := p.deferUsed(ctx, gone); err != nil {
		return err
	}
	p.addPruned(gone)
	if err := p.keepNonEmpty(ctx); err != nil {
		return err
	}
	p.deferOperators()
	return nil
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

// exemptFromDeletion changes the action of a pruned object that has to stay.
func (p *planner) exemptFromDeletion(ctx context.Context, it *item, entry api.InventoryItem) (err error) {
	marker, retainedFor, successor := protect.FindKeepMarker(it.live), p.findRetention(entry, it.live), ""
	if p.options.Mover != nil && retainedFor == 0 {
		if successor, err = p.options.Mover.FindSuccessor(ctx, it.live); err != nil {
			return err
		}
	}

	isKeptData := protect.OutlivesDocument(it.live) && !p.options.PruneClaims
	switch {
	case order.IsCopy(it.live):
		it.Why = "keeps the access of old pods"
	case p.skipped[it.Key]:
		it.Action, it.Why = Keep, "stays as it is, because its document is skipped"
	case successor != "":
		it.Action, it.Why, it.NoWait = Keep, "is kept until "+successor+" takes it over", true
		p.warnings = append(p.warnings, it.Key.String()+" "+it.Why)
	case slices.Contains(p.options.keep, it.Key):
		it.Action, it.Why, it.NoWait = Keep, "is kept, because it may hold data or existed before", true
	case lower.IsRetained(it.live):
		it.Action = Orphan
		it.Why = "orphaned because its instance does not have deletionPolicy: delete; it stays in the cluster"
	case marker != "":
		name, _, _ := strings.Cut(marker, ": ")
		it.Action, it.Why = Orphan, "orphaned because of "+name+"; it stays in the cluster"
	case p.isReplacedByProvider(it.live):
		it.Action = Orphan
		it.Why = "holds the data of the old provider; it stays in the cluster"
	case p.options.Orphan && (it.LeftBy == "" || p.options.Forget) || slices.Contains(p.options.orphan, it.Key):
		it.Action, it.Why = Orphan, "orphaned; it stays in the cluster"
	case isKeptData && p.options.Forget:
		it.Action = Orphan
		it.Why = "stays in the cluster with its data"
	case isKeptData:
		it.Action = Keep
		it.Why = "is no longer in the documents, and is kept with its data"
		it.NoWait = true
	case retainedFor > 0:
		it.Action, it.RetainedFor = Keep, retainedFor
		it.Why = fmt.Sprintf("was renamed, and is kept for rollbacks while revision %d is in the history", retainedFor)
	case it.Key == api.Namespace.Key("", p.options.Namespace) && !p.options.Forget:
		it.Action, it.Why = Keep, "is kept until the release is deleted: it holds the release's history"
	}
	return nil
}

// keepNonEmpty keeps the Namespaces and CRDs whose deletion would take other
// objects along.
func (p *planner) keepNonEmpty(ctx context.Context) error {
	bystanders, err := p.findBystanders(ctx)
	for it, objects := range bystanders {
		until, in := "until it is empty", " in it"
		if hasKind(it.Key, api.Definition) {
			until, in = "while its kind is used", ""
		}
		it.Deferred = false
		it.Action, it.Why = Keep, "is kept "+until+": "+display.ListSome(objects)+in+" would be deleted too"
		if p.options.Forget { // then nobody looks again
			it.Why = "stays: " + display.ListSome(objects) + in + " would be deleted too; to remove both: kubectl delete " + it.kind.Resource + " " + it.Key.Name
		}
	}
	return err
}
