package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// handover is a release from which objects may be taken over.
type handover struct {
	// object is the Release, zero when there is none; spec is its content.
	object object.Object
	spec   api.ReleaseSpec
	// previous are the documents as applied before, Secrets' values blank, and
	// damage says why there are none. loadPrevious sets both.
	previous map[object.Key]object.Object
	damage   error
}

func (h *handover) name() string { return h.object.Namespace() + "/" + h.object.Name() }

// loadPrevious reads the documents of the release's current revision, once.
func (h *handover) loadPrevious(ctx context.Context, c api.Client) error {
	if h.previous != nil || h.spec.Revision == 0 {
		return nil
	}
	docs, err := loadDocuments(ctx, c, h.object.Namespace(), h.object.Name(), h.spec.Documents)
	if errors.Is(err, errNoDocuments) {
		h.damage = err // the inventory and managedFields are enough to go on
	} else if err != nil {
		return fmt.Errorf("read release %s: %w", h.name(), err)
	}
	h.previous = make(map[object.Key]object.Object, len(docs))
	for _, d := range docs {
		h.previous[d.Key()] = d
	}
	return nil
}

// isIncomplete reports whether the last apply stopped halfway.
func (h *handover) isIncomplete() bool {
	return h.spec.PendingHooks == string(PhasePre) || !h.object.IsZero() && h.object.Meta().Annotations[api.AnnotationIncomplete] != ""
}

// without is the Release when the plan has taken its objects over.
func (h *handover) without(plan *Plan) (*Record, error) {
	taken := map[object.Key]bool{}
	for _, o := range plan.Objects {
		taken[o.Key] = o.From == h.name()
	}
	spec := h.spec
	spec.Inputs = recordedInputs(spec.Application)
	spec.Inventory = slices.DeleteFunc(slices.Clone(spec.Inventory), func(i api.InventoryItem) bool { return taken[itemKey(i)] })
	o, err := encodeRelease(h.object, h.object.Namespace(), h.object.Name(), spec)
	if err != nil {
		return nil, err
	}
	return &Record{UID: h.object.Meta().UID, ResourceVersion: h.object.Meta().ResourceVersion, Object: o}, nil
}

// release is what the cluster knows of a release, and of the others.
type release struct {
	handover
	// uids are those of the inventory.
	uids map[object.Key]string
	// others has, by object, the other releases that list it. See findHolder.
	others  map[object.Key][]*handover
	backend backend
	// warnings name the other releases that cannot be read.
	warnings []string
	// revision is the cluster's when this was read.
	revision uint64
}

// readRelease reads all releases and picks the named one. For namespaces, see listNearbyReleases.
func readRelease(ctx context.Context, c api.Client, o Options, namespaces ...string) (*release, error) {
	list, err := c.List(ctx, api.ReleaseKind, api.ListOptions{})
	if apierrors.IsForbidden(err) {
		list, err = listNearbyReleases(ctx, c, o, namespaces)
	}
	if err != nil {
		return nil, fmt.Errorf("read releases: %w", err)
	}
	r := &release{
		uids:   map[object.Key]string{},
		others: map[object.Key][]*handover{}, revision: list.Revision, backend: o.Target.backend(),
	}
	for _, item := range list.Items {
		isOwn, annotations := item.Name() == o.Release && item.Namespace() == o.Namespace, item.Meta().Annotations
		switch damage := annotations[record.AnnotationDamaged]; {
		case isOwn && (damage != "" || annotations[api.AnnotationIncomplete] != ""):
			// On Kubernetes, only Get fails for the one and finds the UIDs of the other.
			if item, err = c.Get(ctx, item.Key()); err != nil {
				return nil, fmt.Errorf("read releases: %w", err)
			}
		case damage != "":
			r.warnings = append(r.warnings, fmt.Sprintf("release %s/%s is ignored: %s", item.Namespace(), item.Name(), damage))
		}
		decoded, err := api.Decode[api.Release](item)
		if err != nil {
			return nil, err
		}
		if isOwn {
			r.object, r.spec = item, decoded.Spec
			continue
		}
		h := &handover{object: item, spec: decoded.Spec}
		for _, i := range decoded.Spec.Inventory {
			r.others[itemKey(i)] = append(r.others[itemKey(i)], h)
		}
	}
	for _, i := range r.spec.Inventory {
		r.uids[itemKey(i)] = i.UID
	}
	return r, nil
}

// listNearbyReleases lists the releases in a release's namespace and, where that is
// allowed, in those of its objects and in the given ones. Objects of the rest look like
// another tool's.
func listNearbyReleases(ctx context.Context, c api.Client, o Options, namespaces []string) (*api.List, error) {
	list, err := c.List(ctx, api.ReleaseKind, api.ListOptions{Namespace: o.Namespace})
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(list.Items, func(r object.Object) bool { return r.Name() == o.Release }); i >= 0 {
		own, err := api.Decode[api.Release](list.Items[i])
		if err != nil {
			return nil, err
		}
		for _, item := range own.Spec.Inventory {
			namespaces = append(namespaces, item.Namespace)
		}
	}
	listed := map[string]bool{"": true, o.Namespace: true}
	for _, namespace := range namespaces {
		if listed[namespace] {
			continue
		}
		listed[namespace] = true
		more, err := listVisible(ctx, c, api.ReleaseKind, namespace)
		if err != nil {
			return nil, err
		}
		list.Items = append(list.Items, more...)
	}
	return list, nil
}

// holds reports whether a live object is in the release's inventory: this very
// one, and not one of the same name.
func (r *release) holds(live object.Object) bool {
	uid, ok := r.uids[live.Key()]
	if ok && uid == "" && !r.backend.isTransactional() && r.isIncomplete() {
		return record.PredatesMarks(live) // an earlier version created it and stopped
	}
	return ok && uid == live.Meta().UID
}

func itemKey(i api.InventoryItem) object.Key {
	return object.Key{Group: i.Group, Kind: i.Kind, Namespace: i.Namespace, Name: i.Name}
}

// buildRecord makes the Release object that tells of the plan's application, or nil
// when the present one tells it already. The time is set when it happens.
func (p *planner) buildRecord(plan *Plan) (_ *Record, err error) {
	r, b, o := p.release, p.recorded, p.options
	if o.repairs > 0 {
		return p.buildRepairRecord(plan)
	}

	spec := api.ReleaseSpec{Application: api.Application{
		Revision: r.spec.Revision + 1, Digest: b.Digest, AppliedBy: o.By, Source: o.Source,
		Inputs: b.PublicInputs(), Rollback: o.Rollback, Summary: plan.Counts(),
	}, AlertOrigins: p.alertOrigins}
	var kept []api.InventoryItem
	for _, p := range plan.Objects {
		if p.Action == Delete || p.Action == Orphan {
			continue
		}
		item := p.buildInventoryItem()
		if p.Action == Keep {
			kept = append(kept, item)
			continue
		}
		spec.Inventory = append(spec.Inventory, item)
	}
	slices.Reverse(kept) // a plan has them in the order of deletion
	spec.Inventory = append(spec.Inventory, kept...)
	if _, post := plan.findHookPhases(); len(plan.ListHooks(post)) > 0 {
		spec.PendingHooks, spec.Installing = string(post), p.installing
	}
	if !r.object.IsZero() && !plan.Asks() && !r.isIncomplete() && r.damage == nil && r.tells(spec, p.finished) {
		return nil, nil
	}
	spec.Awaiting = p.awaited
	if (!plan.Empty() || p.dropsLeftovers) && p.repeatsRevision() {
		spec.Application = r.spec.Application
	}
	if spec.Documents, err = p.pack(); err != nil {
		return nil, err
	}
	return r.buildUpdate(o.Namespace, o.Release, spec)
}

// buildInventoryItem returns an object's entry. The commit adds the UID of a new one.
func (o ObjectPlan) buildInventoryItem() api.InventoryItem {
	item := api.InventoryItem{Group: o.Key.Group, Kind: o.Key.Kind, Namespace: o.Key.Namespace, Name: o.Key.Name, RetainedFor: o.RetainedFor}
	if o.Base != nil && o.Action != Replace {
		item.UID = o.Base.UID
	}
	if o.Pos.IsValid() {
		item.Origin = o.Pos.String()
	}
	return item
}

// buildUpdate returns the record that gives the release a new spec.
func (r *release) buildUpdate(namespace, name string, spec api.ReleaseSpec) (rec *Record, err error) {
	rec = &Record{Amends: spec.Revision == r.spec.Revision}
	if !r.object.IsZero() {
		rec.UID, rec.ResourceVersion = r.object.Meta().UID, r.object.Meta().ResourceVersion
	}
	rec.Object, err = encodeRelease(r.object, namespace, name, spec)
	return rec, err
}

// tells reports whether the present Release says all that spec says. Of which
// sources the same documents are is no news.
func (r *release) tells(spec api.ReleaseSpec, finished []object.Key) bool {
	inventory := slices.DeleteFunc(slices.Clone(r.spec.Inventory), func(i api.InventoryItem) bool { return slices.Contains(finished, itemKey(i)) })
	return r.spec.Digest == spec.Digest &&
		r.spec.PendingHooks == spec.PendingHooks &&
		slices.Equal(inventory, spec.Inventory) &&
		maps.Equal(r.spec.AlertOrigins, spec.AlertOrigins) &&
		maps.Equal(r.spec.Inputs, spec.Inputs)
}

// Counts returns the summary of p that is stored in the release's history.
func (p *Plan) Counts() api.PlanSummary {
	return api.PlanSummary{
		Created: p.Count(Create), Changed: p.Count(Update), Replaced: p.Count(Replace), Deleted: p.Count(Delete), Orphaned: p.Count(Orphan),
		Opened: len(p.Opened), Closed: len(p.Closed),
	}
}

// encodeRelease makes a Release with the given content. Labels and the like of
// the present one stay.
func encodeRelease(present object.Object, namespace, name string, spec api.ReleaseSpec) (object.Object, error) {
	typed := &api.Release{Spec: spec}
	if !present.IsZero() {
		old, err := api.Decode[api.Release](present)
		if err != nil {
			return object.Object{}, err
		}
		typed.Labels, typed.Annotations = old.Labels, old.Annotations
	}
	typed.ObjectMeta.Namespace, typed.ObjectMeta.Name = namespace, name
	return api.Encode(api.ReleaseKind, typed)
}

func revisionName(release string, revision int64) string {
	return fmt.Sprintf("%s.%d", release, revision)
}
