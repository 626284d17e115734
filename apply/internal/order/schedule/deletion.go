package schedule

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/usage"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// deletions says when each pruned object goes. Most go with the commit, some before it, and some
// only once the release is ready.
type deletions struct {
	inputs
	pruned []*change.Item
	// deferred has the reason of each deletion that waits until the release is ready.
	deferred map[object.Key]string
	// successors has, for each deletion that comes first, the object that it makes way for.
	successors map[object.Key]successor
	// retiring are the workloads that serve until the release is ready.
	retiring map[object.Key]bool
	// finalizing are the objects with finalizers, which must be gone before the deferred deletions.
	// Those that map to false are not waited for.
	finalizing map[object.Key]bool
}

// successor is an object that cannot be written until another is deleted.
type successor struct {
	key object.Key
	why string
}

const whenReady = "deleted once the release is ready"

// placeDeletions sets l.deletions from what the documents and the running pods show.
func placeDeletions(ctx context.Context, in inputs, l *layout) error {
	p := &deletions{
		inputs: in, deferred: map[object.Key]string{}, successors: map[object.Key]successor{},
		retiring: map[object.Key]bool{}, finalizing: map[object.Key]bool{},
	}
	l.deletions = p

	for _, it := range p.Items {
		if it.Action == plan.Delete {
			p.pruned = append(p.pruned, it)
		}
		if it.Blocks.Name != "" {
			p.successors[it.Key] = successor{it.Blocks, "deleted first, to make way for " + it.Blocks.String()}
		}
	}

	if !p.Forget && len(p.pruned) > 0 { // in a deletion, no workload of the release stays
		if err := p.findFates(ctx); err != nil {
			return err
		}
		if err := p.deferUsed(ctx); err != nil {
			return err
		}
	}
	p.deferOperators()
	p.deferForHooks()
	return nil
}

func (p *deletions) isDeferred(k object.Key) bool { return p.deferred[k] != "" }

// postpone defers the deletion of an item, unless it stays, is deferred already or must go first.
func (p *deletions) postpone(it *change.Item, why string) {
	_, isFirst := p.successors[it.Key]
	if it.Action == plan.Delete && !p.isDeferred(it.Key) && !isFirst {
		p.deferred[it.Key] = why
		delete(p.finalizing, it.Key)
	}
}

// findFates decides which pruned workloads retire and which make way.
func (p *deletions) findFates(ctx context.Context) error {
	if slices.ContainsFunc(p.pruned, func(it *change.Item) bool { return order.IsLongRunning(it.Live) }) {
		in, err := p.BuildOrderInput(ctx, p.Items, true)
		if err != nil {
			return err
		}
		in.RevokesAtOnce = p.options.RevokesNow

		fates, warnings := order.ListFates(in)
		p.warnings.Add(warnings...)
		for _, fate := range fates {
			if next := fate.MakesWayFor; next.Name != "" {
				p.successors[fate.Key] = successor{next, fmt.Sprintf("deleted first, so its pods stop before %s is ready: %s", next, fate.Why)}
			}
			p.retiring[fate.Key] = p.successors[fate.Key].why == ""
		}
	}

	for _, it := range p.pruned {
		if p.retiring[it.Key] || it.LeftBy != "" || protect.IsPrunedLast(it.Live) {
			p.postpone(it, whenReady)
		}
	}
	return nil
}

// deferUsed defers the deletion of what the previous version needs until the new one is ready.
func (p *deletions) deferUsed(ctx context.Context) error {
	objects := change.DescribeForUsage(p.Items)
	for _, o := range objects {
		o.Retires = p.retiring[o.Key]
	}
	uses, err := usage.Find(ctx, p.Cluster, objects, nil)
	if err != nil {
		return err
	}

	rollsOut := p.Record.IsIncomplete() || slices.ContainsFunc(p.Items, func(it *change.Item) bool {
		isWorkload := slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return manifest.HasKind(it.Key, k) })
		return isWorkload && it.Action != plan.Unchanged && !it.Document.IsZero()
	})
	if rollsOut {
		p.deferInstances()
	}

	holdsDeferred := map[object.Key]bool{}
	for _, it := range p.pruned { // namespaces come after their contents
		// A rollback cannot bring data back, even if no pod uses it now.
		isData := manifest.HoldsVolume(it.Key) || lower.FindDataOwner(it.Live) != ""
		why := ""
		if u := uses[it.Key]; u.IsEnding {
			why = "deleted after the rollout of " + u.User.String()
		} else if isData && rollsOut || holdsDeferred[it.Key] || p.staysDeferred(it) {
			why = whenReady
		}

		if why != "" && it.Blocks.Name != "" && usage.IsUsable(it.Key) {
			return it.Rejection // it can neither go first nor stay
		}
		if why != "" {
			p.postpone(it, why)
		}
		if p.isDeferred(it.Key) {
			holdsDeferred[api.Namespace.Key("", it.Key.Namespace)] = true
		}
	}
	return nil
}

// deferInstances defers the declarations with which Writ's server deletes claims, and the
// classes, which cannot go before them.
func (p *deletions) deferInstances() {
	isAnyDeferred := false
	for _, it := range p.pruned {
		if p.deletesInstanceData(it.Live) {
			p.postpone(it, whenReady)
			isAnyDeferred = true
		}
	}

	for _, it := range p.pruned {
		if isAnyDeferred && (manifest.HasKind(it.Key, api.ServiceClassKind) || manifest.HasKind(it.Key, api.BlueprintKind)) {
			p.postpone(it, whenReady)
		}
	}
}

// deletesInstanceData reports whether a pruned object declares an instance that takes claims with it.
func (p *deletions) deletesInstanceData(live object.Object) bool {
	d := access.ReadDeclaration(live)
	if d == nil {
		return false
	}

	isDeleted := func(o api.ProvisionedObject) bool { return o.Kind == api.PersistentVolumeClaim.Kind && !o.Retained }
	keepsInstance := func(it *change.Item) bool { return access.ReadInstanceKey(it.Document) == d.Key() }
	return slices.ContainsFunc(manifest.ReadClosure(live), isDeleted) && !slices.ContainsFunc(p.Items, keepsInstance)
}

// staysDeferred reports whether a deletion that an earlier apply has deferred must still wait.
func (p *deletions) staysDeferred(it *change.Item) bool {
	if p.options.RevokesNow && order.IsRule(it.Live) && order.FindConsumer(it.Live).Name != "" {
		return false // package order keeps the access that is still declared
	}
	return p.IsLeftOver(it.Key) && !it.IsRetainedSecret() && len(manifest.ListOperatorFinalizers(it.Live)) == 0
}

// deferOperators makes objects with finalizers go before their namespace and CRD. If the
// plan also deletes a workload, they go before everything: that may be their operator,
// which needs its rights and configuration too.
func (p *deletions) deferOperators() {
	var first []string
	deletesWorkload := false
	for _, it := range p.Items {
		isDeletedAtOnce := it.Action == plan.Delete && !p.isDeferred(it.Key)
		if it.Terminating || isDeletedAtOnce && len(manifest.ListOperatorFinalizers(it.Live)) > 0 {
			p.finalizing[it.Key] = true
			first = append(first, it.Key.String())
		} else if it.Action == plan.Delete && manifest.ReplacesPods(it.Kind) {
			deletesWorkload = true
		}
	}
	if len(first) == 0 {
		return
	}

	waits := p.Forget || p.Given.Digest == p.Record.Spec.Digest
	for _, it := range p.pruned {
		_, isFirst := p.successors[it.Key]
		isContainer := manifest.HasKind(it.Key, api.Namespace) || manifest.HasKind(it.Key, api.Definition)
		if !p.finalizing[it.Key] && !isFirst && (deletesWorkload || isContainer) {
			waits = true
			p.postpone(it, "deleted after "+display.ListSome(first))
		}
	}

	for _, it := range p.Items {
		if it.Terminating { // an earlier deletion that is stuck does not fail unrelated changes
			p.finalizing[it.Key] = waits
		}
	}
}

// deferForHooks keeps what the delete hooks need.
func (p *deletions) deferForHooks() {
	if !p.Forget {
		return
	}

	for _, it := range p.pruned {
		isNeeded := slices.ContainsFunc(p.Due.Due, func(d hook.Document) bool { return isNeededByDeleteHook(it, d) })
		if isNeeded && !p.finalizing[it.Key] {
			p.postpone(it, "deleted after the hooks")
		}
	}
}

// isNeededByDeleteHook reports whether a pruned object must stay until a delete hook is gone.
// Every hook needs the namespaces. A post-delete hook also needs the objects that it reads,
// its Dependencies, the policies that restrict it and all RBAC objects.
func isNeededByDeleteHook(it *change.Item, d hook.Document) bool {
	if api.Namespace.Is(it.Live) {
		return true
	}
	if !slices.Contains(d.After, annotation.Delete) {
		return false
	}

	isPolicy := api.NetworkPolicy.Is(it.Live) || lower.IsPolicy(it.Live)
	isRBAC := it.Key.Group == api.Role.Group
	return order.Reads(d.Object, it.Key) || change.GivesAccessTo(it.Live, d.Object.Key()) || isPolicy || isRBAC
}

// sortItems returns the items in the order of their writes: a deletion that makes way directly
// precedes its successor.
func (p *deletions) sortItems() (sorted []*change.Item) {
	predecessors := map[object.Key][]*change.Item{}
	for _, it := range p.pruned {
		if next, isFirst := p.successors[it.Key]; isFirst {
			predecessors[next.key] = append(predecessors[next.key], it)
		}
	}

	for _, it := range p.Items {
		if _, isFirst := p.successors[it.Key]; !isFirst {
			sorted = append(append(sorted, predecessors[it.Key]...), it)
		}
	}
	return sorted
}
