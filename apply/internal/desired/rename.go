package desired

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// resolveIdentity decides whether the plan is a rename, and which pod label the release has.
// It updates p.Record, so the later steps plan a rename like an upgrade.
func (p *builder) resolveIdentity(ctx context.Context) error {
	r := p.Record
	old, isAllowed, err := findRenamed(ctx, p.Cluster.Client, r, p.Bundle, p.Options)
	if err != nil {
		return err
	}

	if old != nil && p.IsSibling(old) && !slices.Contains(r.Spec.RenamedFrom, old.Identify()) {
		return diag.List{{
			Code:    "APPLY002",
			Message: fmt.Sprintf("what release %s/%s declares belongs to release %s, which is another environment in writ.yaml", p.Namespace, p.Release, old.Name()),
			Hint:    SiblingHint,
		}}
	}
	if old != nil && isAllowed {
		p.Renamed = old
		return p.inheritRecord(ctx)
	}
	if old != nil && !p.HasMover { // A Mover decides about each object.
		return diag.List{{
			Code:    "APPLY002",
			Message: fmt.Sprintf("this looks like a rename: what release %s/%s declares belongs to release %s", p.Namespace, p.Release, old.Name()),
			Hint:    "pass --adopt to rename the release, which keeps its pods and data; for a second installation, use another namespace; if only the project's directory name differs, set name in writ.yaml",
		}}
	}

	return nil
}

// SiblingHint is the advice for two environments that declare the same object.
const SiblingHint = "give each environment its own namespace in writ.yaml, or its own cluster"

// IsSibling reports whether a release belongs to another environment of the project.
func (p *State) IsSibling(h *record.Holder) bool {
	return slices.Contains(p.Given.Siblings, h.Object.Name())
}

// inheritRecord gives p.Record the protections and the progress of p.Renamed.
func (p *builder) inheritRecord(ctx context.Context) error {
	r, old := p.Record, p.Renamed
	if err := old.LoadPrevious(ctx, p.Cluster.Client); err != nil {
		return err
	}

	if !slices.Contains(r.Spec.RenamedFrom, old.Identify()) {
		r.Spec.RenamedFrom = slices.DeleteFunc(slices.Clone(old.Spec.RenamedFrom), func(former api.FormerRelease) bool { return former.Name == p.Release })
		r.Spec.RenamedFrom = append(r.Spec.RenamedFrom, old.Identify())
	}

	if r.Spec.Revision > 0 {
		return nil
	}

	r.Previous = maps.Clone(old.Previous)
	r.Spec.Installing = r.Spec.Installing || old.Spec.Installing
	r.Spec.Journal.Results = slices.Clone(r.Spec.Journal.Results)
	for _, result := range old.Spec.Journal.Results {
		if result.Phase == "" && record.FindResult(r.Spec.Journal, result.Key, "") == nil {
			record.SetResult(&r.Spec.Journal, result)
		}
	}
	return nil
}

// findRenamed returns the release that r continues under a new name if b is applied, or nil.
// isAllowed reports whether the plan may take over its objects.
func findRenamed(ctx context.Context, c api.Client, r *record.Release, b *render.Bundle, o Options) (_ *record.Holder, isAllowed bool, _ error) {
	if o.Forget || o.IsFromHistory() {
		return nil, false, nil
	}

	listKeys := sync.OnceValue(func() map[object.Key]bool { return predictKeys(b, o) })
	isTaken := func(entry api.InventoryItem) bool { return listKeys()[record.ItemKey(entry)] }

	var found []*record.Holder
	for _, h := range r.Neighbors {
		isOwn := slices.Contains(o.FormerReleases, h.Name())
		isReverted := h.IsRenamedFrom(&r.Holder)

		switch {
		case slices.Contains(r.Spec.RenamedFrom, h.Identify()): // An earlier apply began the rename.
			if len(h.Spec.Inventory) == 0 || slices.ContainsFunc(h.Spec.Inventory, isTaken) {
				return h, true, nil
			}
		case isReverted && h.Spec.Revision == 0 && (isOwn || o.Adopt): // An unfinished rename is given up.
			return h, true, nil
		case r.Spec.Revision > 0 && !isReverted, !slices.ContainsFunc(h.Spec.Inventory, isTaken):
		case isOwn:
			return h, true, nil
		default:
			if err := h.LoadPrevious(ctx, c); err != nil {
				return nil, false, err
			}
			if takesOverRelease(h, listKeys()) {
				found = append(found, h)
			}
		}
	}

	if len(found) != 1 { // A merger of several releases is an ordinary adoption.
		return nil, false, nil
	}
	return found[0], o.Adopt, nil
}

// readRenamed is findRenamed for a caller without a planner.
func readRenamed(ctx context.Context, c api.Client, b *render.Bundle, o Options) (*record.Holder, error) {
	r, err := state.ReadRelease(ctx, c, o.Ref)
	if err != nil {
		return nil, err
	}

	old, _, err := findRenamed(ctx, c, r, b, o)
	return old, err
}

// predictKeys returns the objects and instances of a bundle, with the objects that the target generates.
func predictKeys(b *render.Bundle, o Options) map[object.Key]bool {
	documents := b.Documents
	if !o.Target.ServesWritKinds() {
		documents = slices.Concat(documents, Precompile(b, o.Release).Documents)
	}

	keys := map[object.Key]bool{}
	for _, d := range documents {
		// Every release that uses a shared instance implies it, so that takes nothing from another.
		keys[d.Object.Key()] = d.Object.Meta().Annotations[api.AnnotationImplied] != api.InstanceShared
		if instance, ok := identifyInstance(d.Object); ok {
			keys[instance] = true
		}
	}
	return keys
}

// takesOverRelease tells a rename from a move of some objects. A rename takes all workloads
// or at least half of the instances. If the release has neither, it takes all objects.
func takesOverRelease(h *record.Holder, taken map[object.Key]bool) bool {
	var workloads []api.InventoryItem
	instances := map[object.Key]bool{}
	takenInstances := map[object.Key]bool{}

	for _, entry := range h.Spec.Inventory {
		k := record.ItemKey(entry)
		if instance, ok := identifyInstance(h.Previous[k]); ok {
			instances[instance] = true
			if taken[instance] {
				takenInstances[instance] = true
			}
		} else if manifest.HasKind(k, api.Deployment) || manifest.HasKind(k, api.StatefulSet) || manifest.HasKind(k, api.DaemonSet) || manifest.HasKind(k, api.CronJob) {
			workloads = append(workloads, entry)
		}
	}

	isLeft := func(entry api.InventoryItem) bool { return !taken[record.ItemKey(entry)] }
	switch {
	case len(instances) > 0 && 2*len(takenInstances) >= len(instances):
		return true
	case len(workloads) > 0:
		return !slices.ContainsFunc(workloads, isLeft)
	}
	return !slices.ContainsFunc(h.Spec.Inventory, isLeft)
}

// identifyInstance returns a key for the instance that a document declares, uses or is
// part of. The key has no kind, so that using an instance does not count as taking its
// ServiceInstance. doc may be zero.
func identifyInstance(doc object.Object) (_ object.Key, ok bool) {
	if doc.IsZero() {
		return object.Key{}, false
	}
	if lower.IsOfInstance(doc) {
		return object.Key{Namespace: doc.Namespace(), Name: doc.Meta().Annotations[api.AnnotationInstance]}, true
	}

	instance := access.ReadInstanceKey(doc)
	return object.Key{Namespace: instance.Namespace, Name: instance.Name}, instance.Name != ""
}
