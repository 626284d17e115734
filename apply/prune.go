package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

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
	var gone []*item
	for _, i := range p.release.spec.Inventory {
		k := itemKey(i)
		if held[k] || p.release.others[k] != nil {
			continue
		}
		kind, ok, err := p.kinds.live(ctx, k)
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
		switch {
		case live.IsZero() || live.Meta().DeletionTimestamp != "":
			continue
		case i.UID != live.Meta().UID:
			p.warnings = append(p.warnings, fmt.Sprintf("%s is left alone: it is not the one this release made (UID %s, not %s)", k, live.Meta().UID, i.UID))
			continue
		}
		it := &item{kind: kind, live: live}
		it.Key, it.Action, it.Why = k, Delete, "no longer in the bundle"
		if it.Base, err = p.base(kind, live); err != nil {
			return err
		}
		switch {
		case live.Meta().Annotations[api.AnnotationPrune] == "keep":
			it.Action, it.Why = Orphan, "stays, as "+api.AnnotationPrune+" says, and is no longer this release's"
		case p.options.Orphan:
			it.Action, it.Why = Orphan, "stays, and is no longer this release's"
		}
		gone = append(gone, it)
	}
	if err := p.keepInhabited(ctx, gone); err != nil {
		return err
	}
	slices.Reverse(gone)
	p.items = append(p.items, gone...)
	return nil
}

// ownContent are the objects that a cluster puts into every namespace.
func ownContent(o object.Object) bool {
	switch o.Kind() {
	case api.EventKind.Kind, api.Lease.Kind:
		return true
	case api.ServiceAccount.Kind:
		return o.Name() == "default"
	case api.ConfigMap.Kind:
		return o.Name() == "kube-root-ca.crt"
	}
	return false
}

// keepInhabited turns the deletion of what other objects are in into keeping
// it, where those are not this release's: of namespaces, and of definitions,
// with which all objects of a kind go. What is controlled by something else
// goes with that.
func (p *planner) keepInhabited(ctx context.Context, gone []*item) error {
	foreign, err := p.strangers(ctx, gone)
	for it, objects := range foreign {
		until, in := "until it is empty", " in it"
		if it.kind.GVK() == api.Definition.GVK() {
			until, in = "while its kind is used", ""
		}
		it.Action, it.Why = Keep, "is kept "+until+": "+some(objects)+in+" would go with it and is not this release's"
		if p.options.Forget { // then nobody looks again
			it.Why = "stays: " + some(objects) + in + " would go with it and is not this release's; to remove both: kubectl delete " + it.kind.Resource + " " + it.Key.Name
		}
	}
	return err
}

// strangers names, for each of items that is deleted, what would go with it and
// is neither this release's nor controlled by something else.
func (p *planner) strangers(ctx context.Context, items []*item) (map[*item][]string, error) {
	going := map[object.Key]bool{}
	var deleted []*item
	for _, it := range items {
		if it.Action == Delete {
			deleted, going[it.Key] = append(deleted, it), true
		}
	}
	foreign := map[*item][]string{}
	err := p.inside(ctx, deleted, func(it *item, o object.Object) {
		if !going[o.Key()] && o.Controller() == nil && !ownContent(o) && !p.ownRecord(o) {
			foreign[it] = append(foreign[it], o.Key().String())
		}
	})
	return foreign, err
}

// inside calls do for every object that is in one of the namespaces, or of a
// kind that one of the definitions makes, among items.
func (p *planner) inside(ctx context.Context, items []*item, do func(it *item, o object.Object)) error {
	namespaces := map[string]*item{}
	for _, it := range items {
		switch it.kind.GVK() {
		case api.Namespace.GVK():
			namespaces[it.Key.Name] = it
		case api.Definition.GVK():
			d, err := api.Decode[api.CustomResourceDefinition](it.live)
			if err != nil {
				return err
			}
			k, ok := d.Defines()
			if !ok {
				continue
			}
			if err := p.each(ctx, k, func(o object.Object) { do(it, o) }); err != nil {
				return err
			}
		}
	}
	if len(namespaces) == 0 {
		return nil
	}
	kinds, err := p.kinds.namespaced(ctx)
	if err != nil {
		return err
	}
	for _, k := range kinds {
		err := p.each(ctx, k, func(o object.Object) {
			if it := namespaces[o.Namespace()]; it != nil {
				do(it, o)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// each calls do for every live object of a kind.
func (p *planner) each(ctx context.Context, k api.Kind, do func(object.Object)) error {
	list, err := p.client.List(ctx, k, api.ListOptions{})
	if apierrors.IsNotFound(err) {
		return nil // the kind has just gone
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", k.Resource, err)
	}
	for _, o := range list.Items {
		do(o)
	}
	return nil
}

// ownRecord says that o is the record of this release.
func (p *planner) ownRecord(o object.Object) bool {
	return o.Group() == api.Group && o.Namespace() == p.options.Namespace &&
		(o.Kind() == api.ReleaseKind.Kind && o.Name() == p.options.Release ||
			o.Kind() == api.RevisionKind.Kind && strings.HasPrefix(o.Name(), p.options.Release+"."))
}

// some names the first of many.
func some(names []string) string {
	const most = 3
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// cascades finds what goes with the objects that are deleted or replaced: what
// they control, all that is in a namespace, and all of a kind.
func (p *planner) cascades(ctx context.Context) error {
	var items []*item
	removed := map[string]*item{}
	own := map[object.Key]bool{}
	for _, it := range p.items {
		if it.Action == Delete || it.Action == Replace {
			items, own[it.Key] = append(items, it), true
			removed[it.live.Meta().UID] = it
		}
	}
	if len(items) == 0 {
		return nil
	}
	add := func(it *item, o object.Object) {
		if !own[o.Key()] {
			own[o.Key()], removed[o.Meta().UID] = true, it
			it.Cascade = append(it.Cascade, o.Key())
		}
	}
	if err := p.inside(ctx, items, add); err != nil {
		return err
	}
	// In this order, an owner comes before what it owns.
	for _, k := range []api.Kind{api.EndpointSlice, api.ControllerRevision, api.ReplicaSet, api.Job, api.Pod} {
		err := p.each(ctx, k, func(o object.Object) {
			if c := o.Controller(); c != nil && removed[c.UID] != nil {
				add(removed[c.UID], o)
			}
		})
		if err != nil {
			return err
		}
	}
	return p.addOwnedClaims(ctx, items, add)
}
