package change

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/usage"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/cluster/object"
)

// prune plans what becomes of the objects that the release made and the bundle
// no longer holds.
func (p *pruner) prune(ctx context.Context) error {
	held := maps.Clone(p.Untouched)
	for _, d := range p.Bundle.Documents {
		held[d.Object.Key()] = true
	}

	hooks, err := hook.ListRemoved(ctx, p.HookReader(), hook.PruneInput{
		Release: p.DescribeForHooks(), IsDeletion: p.Forget,
		IsPlanned: func(k object.Key) bool { return held[k] || p.Skipped[k] || p.Record.UIDs[k] != "" },
	})
	if err != nil {
		return err
	}
	left, err := p.planSelectorChanges(ctx)
	if err != nil {
		return err
	}

	var gone []*Item
	for _, i := range slices.Concat(p.Record.Spec.Inventory, hooks, left) {
		k := record.ItemKey(i)
		if held[k] {
			continue
		}
		kind, ok, err := p.Cluster.Kinds.Find(ctx, k)
		if err != nil {
			return err
		}
		if !ok {
			continue // and so its objects are gone
		}
		live, err := p.Cluster.Get(ctx, k)
		if err != nil {
			return err
		}
		if err := p.Record.ReadClaims(ctx, p.Cluster.Client, []object.Key{k}); err != nil {
			return err
		}
		terminating := !live.IsZero() && live.Meta().DeletionTimestamp != ""
		switch holder := p.findRival(k, live); {
		case live.IsZero() || live.Key() != k || terminating && len(manifest.ListOperatorFinalizers(live)) == 0, p.isTakenBack(live):
			p.DropsLeftovers = p.DropsLeftovers || p.IsLeftOver(k)
			continue
		case holder != nil:
			p.Warnings.Add(fmt.Sprintf("%s is not pruned: release %s lists it too", k, holder.Name()))
			continue
		case p.Record.FindHiddenAdopter(live) != "":
			p.Warnings.Add(fmt.Sprintf("%s is not pruned: release %s has adopted it", k, p.Record.FindHiddenAdopter(live)))
			continue
		case !p.mayPrune(live):
			p.Warnings.Add(fmt.Sprintf("%s is not pruned: the release's record lists it, but its annotation %s does not name the release", k, api.AnnotationRelease))
			continue
		case i.UID != live.Meta().UID && !hook.BelongsTo(live, p.Namespace, p.Release):
			p.Warnings.Add(fmt.Sprintf("%s is not pruned: it was recreated outside this release (UID %s, not %s)", k, live.Meta().UID, i.UID))
			continue
		}
		it := &Item{Kind: kind, Live: live, Generated: isGenerated(live), retainedFor: i.RetainedFor}
		it.Key = k
		it.Action = plan.Delete
		it.Why = "no longer in the documents"
		if p.Forget {
			it.Why = "its release is deleted"
		}
		it.LeftBy = p.findFormerOwner(live)
		if it.LeftBy != "" {
			it.Why = "has the old selector of Deployment " + it.LeftBy
		}
		if it.Base, err = p.base(live, manifest.Own(kind, live.Tree())); err != nil {
			return err
		}
		if terminating {
			it.Action = plan.Keep
			it.Terminating = true
			it.Why = converge.DescribeDeletion(live)
		} else if err := p.exemptFromDeletion(ctx, it, i); err != nil {
			return err
		}
		gone = append(gone, it)
	}
	slices.Reverse(gone)
	if err := p.keepUsed(ctx, gone); err != nil {
		return err
	}
	if p.Repairs > 0 {
		gone = slices.DeleteFunc(gone, p.isBeyondRepair)
	}

	p.Items = append(p.Items, gone...)
	return p.keepNonEmpty(ctx)
}

// exemptFromDeletion changes the action of a pruned object that has to stay.
func (p *pruner) exemptFromDeletion(ctx context.Context, it *Item, entry api.InventoryItem) (err error) {
	marker, retainedFor, successor := protect.FindKeepMarker(it.Live), p.findRetention(entry, it.Live), ""
	if p.options.Mover != nil && retainedFor == 0 {
		if successor, err = p.options.Mover.FindSuccessor(ctx, it.Live); err != nil {
			return err
		}
	}

	isKeptData := protect.OutlivesDocument(it.Live) && !p.options.PruneClaims
	switch {
	case order.IsCopy(it.Live):
		it.Why = "keeps the access of old pods"
	case p.Skipped[it.Key]:
		it.Action, it.Why = plan.Keep, "stays as it is, because its document is skipped"
	case successor != "":
		it.Action = plan.Keep
		it.Why = "is kept until " + successor + " takes it over"
		it.NoWait = true
		p.Warnings.Add(it.Key.String() + " " + it.Why)
	case slices.Contains(p.options.Kept, it.Key):
		it.Action = plan.Keep
		it.Why = "is kept, because it may hold data or existed before"
		it.NoWait = true
	case lower.IsRetained(it.Live):
		it.Action = plan.Orphan
		it.Why = "orphaned because its instance does not have deletionPolicy: delete; it stays in the cluster"
	case marker != "":
		name, _, _ := strings.Cut(marker, ": ")
		it.Action, it.Why = plan.Orphan, "orphaned because of "+name+"; it stays in the cluster"
	case p.isReplacedByProvider(it.Live):
		it.Action = plan.Orphan
		it.Why = "holds the data of the old provider; it stays in the cluster"
	case p.options.Orphan && (it.LeftBy == "" || p.Forget) || slices.Contains(p.options.Orphaned, it.Key):
		it.Action, it.Why = plan.Orphan, "orphaned; it stays in the cluster"
	case isKeptData && p.Forget:
		it.Action = plan.Orphan
		it.Why = "stays in the cluster with its data"
	case isKeptData:
		it.Action = plan.Keep
		it.Why = "is no longer in the documents, and is kept with its data"
		it.NoWait = true
	case retainedFor > 0:
		it.Action, it.RetainedFor = plan.Keep, retainedFor
		it.Why = fmt.Sprintf("is kept for rollbacks while revision %d is in the history", retainedFor)
		if !it.Generated {
			it.Why = "was renamed, and " + it.Why
		}
	case it.Key == api.Namespace.Key("", p.Namespace) && !p.Forget:
		it.Action, it.Why = plan.Keep, "is kept until the release is deleted: it holds the release's history"
	}
	return nil
}

// keepNonEmpty keeps the Namespaces and CRDs whose deletion would take other
// objects along.
func (p *pruner) keepNonEmpty(ctx context.Context) error {
	bystanders, err := usage.FindBystanders(ctx, p.Cluster, p.Ref, DescribeForUsage(p.Items))
	for _, it := range p.Items {
		objects := bystanders[it.Key]
		if len(objects) == 0 {
			continue
		}

		until, in := "until it is empty", " in it"
		if manifest.HasKind(it.Key, api.Definition) {
			until, in = "while its kind is used", ""
		}

		it.Action, it.Why = plan.Keep, "is kept "+until+": "+display.ListSome(objects)+in+" would be deleted too"
		if p.Forget { // then nobody looks again
			it.Why = "stays: " + display.ListSome(objects) + in + " would be deleted too; to remove both: kubectl delete " + it.Kind.Resource + " " + it.Key.Name
		}
	}
	return err
}

// findRetention returns the last revision that uses a renamed Secret or a copy of values, or 0 if
// the object can be deleted. Only the Secret itself has the values that a
// rollback to that revision needs.
func (p *pruner) findRetention(entry api.InventoryItem, live object.Object) int64 {
	isCopy := manifest.IsValuesCopy(live)
	if !secret.Is(live.Key()) && !isCopy || p.Forget || lower.HasTemplate(live) {
		return 0
	}
	last := entry.RetainedFor
	if last == 0 && (isCopy || p.isRenamed(live)) {
		last = p.Record.Spec.Revision
	}
	// Expiry waits for new documents, so that the plan after an apply is empty.
	oldest := p.Record.Spec.Revision + 2 - int64(history.CountKept(p.options.KeepRevisions))
	addsCopy := func(it *Item) bool { return it.Action == plan.Create && manifest.IsValuesCopy(it.Document) }
	if last < oldest && (p.Given.Digest != p.Record.Spec.Digest || slices.ContainsFunc(p.Items, addsCopy)) {
		return 0
	}
	return last
}

// isRenamed reports whether the documents gain a Secret beside a removed one
// that shares a key with it, or its name up to the last hyphen.
func (p *pruner) isRenamed(old object.Object) bool {
	keys, _ := old.Tree()["data"].(map[string]any)
	stem := old.Name()[:strings.LastIndex(old.Name(), "-")+1]
	for doc := range manifest.All(p.Recorded) {
		if k := doc.Key(); !secret.Is(k) || manifest.IsValuesCopy(doc) || k.Namespace != old.Namespace() || !p.Record.Previous[k].IsZero() {
			continue
		}
		data, _ := secret.Fold(doc.Tree())["data"].(map[string]any)
		for key := range data {
			if keys[key] != nil || stem != "" && strings.HasPrefix(doc.Name(), stem) {
				return true
			}
		}
	}
	return false
}

// isBeyondRepair reports whether a repair leaves a pruned object alone. Only a generated policy can
// leave the same documents, when its Service is gone.
func (p *pruner) isBeyondRepair(it *Item) bool {
	isRecordedPolicy := lower.IsPolicy(it.Live) && !p.Record.Previous[it.Key].IsZero()
	return it.Action != plan.Delete || !isRecordedPolicy || !p.MayRepair(it.Key)
}

// keepUsed keeps the pruned objects that a pod or a hook will still need.
func (p *pruner) keepUsed(ctx context.Context, pruned []*Item) error {
	if p.Forget {
		return nil // no workload of the release stays
	}

	uses, err := usage.Find(ctx, p.Cluster, DescribeForUsage(slices.Concat(p.Items, pruned)), nil)
	if err != nil {
		return err
	}
	for _, h := range p.Hooks {
		usage.AddHook(uses, h.Object)
	}

	for _, it := range pruned {
		u := uses[it.Key]
		it.isUsed = u.IsEnding
		if it.Action == plan.Delete && u.IsRequired && !u.IsEnding {
			it.Action = plan.Keep
			it.Why = "is kept while " + u.User.String() + " uses it"
		}
	}
	return nil
}

// isReplacedByProvider reports whether o holds data of an instance whose consumer moves to
// another provider.
func (p *pruner) isReplacedByProvider(o object.Object) bool {
	return lower.FindDataOwner(o) != "" && slices.ContainsFunc(p.Items, func(it *Item) bool {
		if it.Document.IsZero() {
			return false
		}
		wasServed := lower.HoldsDataOf(o, it.Live) || lower.HoldsDataOf(o, it.Previous)
		hasMoved := lower.IsExistingBinding(it.Document) || !lower.HoldsDataOf(o, it.Document)
		return wasServed && hasMoved || isResourceOf(o, it.Live) || isResourceOf(o, it.Previous)
	})
}

// isResourceOf reports whether an operator makes the provider of a binding from o.
func isResourceOf(o, binding object.Object) bool {
	login, _ := (&Item{Document: binding}).FindLogin()
	return slices.Contains(login.Resources, o.Key())
}

// FindLogin returns the Login of a Dependency, or of the Secret that it is compiled to.
func (it *Item) FindLogin() (_ plan.Login, consumer object.Key) {
	if it.Document.IsZero() {
		return plan.Login{}, consumer
	}

	needs, pos := lower.ReadLogin(it.Document), it.Origin.Pos
	consumer = lower.ParseConsumer(it.Document.Meta().Annotations[lower.AnnotationConsumer])
	if d := manifest.FindDependency(it.Document); d != nil && d.Spec.Binding != nil {
		needs = lower.NewLogin(d.Spec.Binding)
		pos = it.Origin.Field(binding.SecretPath)
		consumer = access.ConsumerKey(d)
	}

	login := plan.Login{Secret: api.Secret.Key(it.Document.Namespace(), needs.Secret), Pos: pos, Keys: needs.Keys, URLKeys: needs.URLKeys}
	for _, r := range needs.Resources {
		login.Resources = append(login.Resources, r.Key(it.Document.Namespace()))
	}
	return login, consumer
}
