package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/holding"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The order of deletions. Most go with the commit, some before it, and some only
// once the release is ready.

func (it *item) deferDeletion() {
	if it.Action == Delete && !it.Deferred {
		it.Deferred, it.Finalizing = true, false
		it.Why += "; deleted once the release is ready"
	}
}

// deferUsed defers the deletion of what the previous version needs until the new one is
// ready, and keeps the objects that other pods still need.
func (p *planner) deferUsed(ctx context.Context, doomed []*item) error {
	if p.options.Forget {
		return nil // no workload of the release stays
	}
	uses, err := findUses(ctx, p.client, doomed, p.items, nil)
	if err != nil {
		return err
	}

	for _, h := range p.hooks { // its next run needs them
		recordUses(uses, h.Object, nil)
	}
	rollsOut := p.release.IsIncomplete() || slices.ContainsFunc(p.items, func(it *item) bool {
		return it.Action != Unchanged && slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return hasKind(it.Key, k) })
	})
	if rollsOut {
		p.deferInstances(doomed)
	}

	holdsDeferred := map[object.Key]bool{}
	for _, it := range doomed { // namespaces come after their contents
		// A rollback cannot bring data back, even if no pod uses it now.
		isData := hasKind(it.Key, api.PersistentVolumeClaim) || hasKind(it.Key, api.PersistentVolume) || lower.FindDataOwner(it.live) != ""
		switch u := uses[it.Key]; {
		case it.Action != Delete, it.successor != nil:
		case u.ending && it.Deferred:
		case u.ending:
			it.Deferred, it.Why = true, it.Why+"; deleted after the rollout of "+u.user.String()
		case u.required:
			it.Deferred = false
			it.Action, it.Why = Keep, "is kept while "+u.user.String()+" uses it"
		case isData && rollsOut, holdsDeferred[it.Key], p.staysDeferred(it):
			it.deferDeletion()
		}
		if it.Deferred {
			holdsDeferred[api.Namespace.Key("", it.Key.Namespace)] = true
		}
	}
	return nil
}

// deferInstances defers the declarations with which Writ's server deletes claims, and the
// classes, which cannot go before them.
func (p *planner) deferInstances(doomed []*item) {
	isAnyDeferred := false
	for _, it := range doomed {
		if it.Action == Delete && p.deletesInstanceData(it.live) {
			it.deferDeletion()
			isAnyDeferred = true
		}
	}

	for _, it := range doomed {
		if isAnyDeferred && (hasKind(it.Key, api.ServiceClassKind) || hasKind(it.Key, api.BlueprintKind)) {
			it.deferDeletion()
		}
	}
}

// deletesInstanceData reports whether a pruned object declares an instance that takes claims with it.
func (p *planner) deletesInstanceData(live object.Object) bool {
	d := access.ReadDeclaration(live)
	if d == nil {
		return false
	}

	isDeleted := func(o api.ProvisionedObject) bool { return o.Kind == api.PersistentVolumeClaim.Kind && !o.Retained }
	keepsInstance := func(it *item) bool { return access.ReadInstanceKey(it.doc) == d.Key() }
	return slices.ContainsFunc(readClosure(live), isDeleted) && !slices.ContainsFunc(p.items, keepsInstance)
}

// staysDeferred reports whether a deletion that an earlier apply has deferred must still wait.
func (p *planner) staysDeferred(it *item) bool {
	if p.options.RevokeNow && order.IsRule(it.live) && order.FindConsumer(it.live).Name != "" {
		return false // package order keeps the access that is still declared
	}
	return p.isLeftOver(it.Key) && it.retainedFor == 0 && len(listOperatorFinalizers(it.live)) == 0
}

// isLeftOver reports whether an earlier apply has left an object of the inventory for later.
func (p *planner) isLeftOver(k object.Key) bool {
	r := p.release
	return r.Previous != nil && r.Previous[k].IsZero() && r.Damage == nil && !r.IsIncomplete()
}

// builtInFinalizers are removed by Kubernetes itself.
var builtInFinalizers = []string{
	"kubernetes.io/pvc-protection", "kubernetes.io/pv-protection", "foregroundDeletion", "orphan",
	"customresourcecleanup.apiextensions.k8s.io", "batch.kubernetes.io/job-tracking", "service.kubernetes.io/load-balancer-cleanup",
}

// listOperatorFinalizers returns the finalizers that may need a workload to remove them.
// Those of claims and volumes are left out, since they wait for pods instead.
func listOperatorFinalizers(o object.Object) []string {
	if api.Namespace.Is(o) || api.Definition.Is(o) || api.PersistentVolumeClaim.Is(o) || api.PersistentVolume.Is(o) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.Meta().Finalizers), func(f string) bool {
		return slices.Contains(builtInFinalizers, f) || strings.HasPrefix(f, api.Group+"/")
	})
}

// deferOperators makes objects with finalizers go before their namespace and CRD. If the
// plan also deletes a workload, they go before everything: that may be their operator,
// which needs its rights and configuration too.
func (p *planner) deferOperators() {
	var first []string
	deletesWorkload := false
	for _, it := range p.items {
		if it.Finalizing = it.Finalizing || it.Action == Delete && !it.Deferred && len(listOperatorFinalizers(it.live)) > 0; it.Finalizing {
			first = append(first, it.Key.String())
		} else if it.Action == Delete && replacesPods(it.kind) {
			deletesWorkload = true
		}
	}
	if len(first) == 0 {
		return
	}
	waits := p.options.Forget || p.recorded.Digest == p.release.Spec.Digest
	for _, it := range p.items {
		if it.Action == Delete && !it.Finalizing && it.successor == nil && (deletesWorkload || hasKind(it.Key, api.Namespace) || hasKind(it.Key, api.Definition)) {
			if waits = true; !it.Deferred {
				it.Deferred, it.Why = true, it.Why+"; deleted after "+display.ListSome(first)
			}
		}
	}
	for _, it := range p.items { // an earlier deletion that is stuck does not fail unrelated changes
		it.NoWait = it.NoWait || it.Finalizing && it.Action == Keep && !waits
	}
}

// moveDeletionsFirst handles the rejections in err that are about something which a
// pruned object holds, such as a node port. It reports whether it moved any deletion.
func (p *planner) moveDeletionsFirst(err error, items []*item) (moved bool) {
	for _, c := range causesOf(err) {
		if c.operation < 0 || c.operation >= len(items) || items[c.operation].Object.IsZero() {
			continue
		}
		rejected := items[c.operation]
		at := slices.Index(p.items, rejected)
		for i := at + 1; at >= 0 && i < len(p.items); i++ {
			if it := p.items[i]; it.Action == Delete && (!it.Deferred || !isUsable(it.Key)) && holding.Explains(it.live, rejected.Key, c.message) {
				it.Deferred, it.Why = false, "no longer in the documents; deleted first, to make way for "+rejected.Key.String()
				it.successor = rejected
				p.items, moved = slices.Insert(slices.Delete(p.items, i, i+1), at, it), true
				break
			}
		}
	}
	return moved
}
