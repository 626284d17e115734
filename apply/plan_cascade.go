package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
)

// contents are the objects that go with a deleted Namespace or CRD.
type contents struct {
	objects []object.Object
	// unknown says why there may be more.
	unknown string
}

// readContents lists what is in a namespace, or of the kind of a CRD.
func (p *planner) readContents(ctx context.Context, it *item) (*contents, error) {
	if it.contents != nil {
		return it.contents, nil
	}
	found, namespace := new(contents), ""
	var kinds []api.Kind
	var err error
	switch {
	case hasKind(it.Key, api.Namespace):
		if kinds, err = p.kinds.namespaced(ctx); err != nil {
			return nil, err
		}
		if namespace = it.Key.Name; p.kinds.incomplete != nil {
			found.unknown = p.kinds.incomplete.Error()
		}
	case hasKind(it.Key, api.Definition):
		crd, err := api.Decode[api.CustomResourceDefinition](it.live)
		if err != nil {
			return nil, err
		}
		if k, ok := crd.FindServed(""); ok {
			kinds = append(kinds, k)
		} else {
			found.unknown = "none of its versions is served"
		}
	}
	for _, k := range kinds {
		list, err := p.client.List(ctx, k, api.ListOptions{Namespace: namespace})
		switch {
		case apierrors.IsNotFound(err): // the kind has just gone
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil:
			found.unknown = fmt.Sprintf("list %s: %v", k.Resource, err)
		default:
			found.objects = append(found.objects, list.Items...)
		}
	}
	it.contents = found
	return found, nil
}

// findBystanders names, for each deleted Namespace or CRD, the objects that would
// go with it although the plan does not delete them.
func (p *planner) findBystanders(ctx context.Context) (map[*item][]string, error) {
	deleted := map[object.Key]bool{}
	for _, it := range p.items {
		deleted[it.Key] = it.Action == Delete || it.Finalizing
	}
	bystanders := map[*item][]string{}
	for _, it := range p.items {
		if it.Action != Delete || !hasKind(it.Key, api.Namespace) && !hasKind(it.Key, api.Definition) {
			continue
		}
		found, err := p.readContents(ctx, it)
		if err != nil {
			return nil, err
		}
		for _, o := range found.objects {
			describesNamespace := hasKind(it.Key, api.Namespace) && api.ObservationKind.Is(o)
			isExpendable := protect.FindKeepMarker(o) == "" && (describesNamespace || p.isDerived(o, deleted))
			if !deleted[o.Key()] && !isExpendable {
				bystanders[it] = append(bystanders[it], o.Key().String())
			}
		}
		for _, other := range p.items {
			crd := api.Definition.Key("", other.kind.Resource+"."+other.Key.Group)
			if other.Action == Create && (it.Key == crd || it.Key == api.Namespace.Key("", other.Key.Namespace)) {
				bystanders[it] = append(bystanders[it], other.Key.String())
			}
		}
		if found.unknown != "" {
			bystanders[it] = slices.Insert(bystanders[it], 0, "unknown objects ("+found.unknown+")")
		}
	}
	return bystanders, nil
}

// isDerived reports whether o exists only because of other objects.
func (p *planner) isDerived(o object.Object, deleted map[object.Key]bool) bool {
	k := o.Key()
	switch {
	case o.Controller() != nil, hasKind(k, api.Lease):
		return true
	case k.Group == "" && k.Kind == "Endpoints": // it has no owner reference
		return deleted[api.Service.Key(k.Namespace, k.Name)]
	}
	return reference.IsInEveryNamespace(k) || p.isOwnRecord(o)
}

func (p *planner) isOwnRecord(o object.Object) bool {
	return o.Namespace() == p.options.Namespace && record.FindRelease(o) == p.options.Release
}

// ownedKinds are searched for dependents, owners before what they own.
var ownedKinds = []api.Kind{
	api.Deployment, api.StatefulSet, api.Service, api.EndpointSlice, api.ControllerRevision, api.ReplicaSet, api.Job, api.Pod, api.PersistentVolumeClaim,
}

// findCascades lists what goes with each deleted or replaced object.
func (p *planner) findCascades(ctx context.Context) error {
	causes := map[string]*item{} // by the UID of what is removed
	namespaces := map[string]bool{}
	var destroyed []*item
	for _, it := range p.items {
		if it.Action == Delete || it.Action == Replace && !it.KeepsPods {
			destroyed, causes[it.live.Meta().UID], namespaces[it.Key.Namespace] = append(destroyed, it), it, true
		}
		it.Cascade = append(it.Cascade, it.listScaledAwayClaims()...)
	}
	var errs diag.List
	add := func(it *item, o object.Object) {
		claim := api.PersistentVolumeClaim.Is(o)
		// Both targets detach the claims of a StatefulSet that they replace.
		if causes[o.Meta().UID] != nil || p.isOwnRecord(o) || claim && it.Action == Replace && hasKind(it.Key, api.StatefulSet) {
			return
		}
		causes[o.Meta().UID], it.Cascade = it, append(it.Cascade, o.Key())
		if marker := protect.FindKeepMarker(o); claim && marker != "" {
			errs = append(errs, diag.Diagnostic{
				Code: "DELETES", Object: o.Key().String(), Message: fmt.Sprintf("is marked %s, but would be deleted with its owner %s", marker, it.Key),
				Hint: "remove the annotation, or first make the owner retain its claims",
			})
		}
	}
	for _, it := range destroyed {
		found, err := p.readContents(ctx, it)
		if err != nil {
			return err
		}
		for _, o := range found.objects {
			add(it, o)
		}
	}
	delete(namespaces, "")
	for _, k := range ownedKinds {
		for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
			objects, err := request.ListVisible(ctx, p.client, k, namespace)
			if err != nil {
				return err
			}
			for _, o := range objects {
				owners := o.Meta().OwnerReferences
				if len(owners) > 0 && !slices.ContainsFunc(owners, func(r object.OwnerReference) bool { return causes[r.UID] == nil }) {
					add(causes[owners[0].UID], o)
				}
			}
		}
	}
	return errs.Err()
}
