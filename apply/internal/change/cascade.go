package change

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/usage"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// ownedKinds are searched for dependents, owners before what they own.
var ownedKinds = []api.Kind{
	api.Deployment, api.StatefulSet, api.Service, api.EndpointSlice, api.ControllerRevision, api.ReplicaSet, api.Job, api.Pod, api.PersistentVolumeClaim,
}

// findCascades lists what goes with each deleted or replaced object.
func (p *pruner) findCascades(ctx context.Context) error {
	causes := map[string]*Item{} // by the UID of what is removed
	namespaces := map[string]bool{}
	var destroyed []*Item
	for _, it := range p.Items {
		if it.Action == plan.Delete || it.Action == plan.Replace && !it.KeepsPods {
			destroyed, causes[it.Live.Meta().UID], namespaces[it.Key.Namespace] = append(destroyed, it), it, true
		}
		it.Cascade = append(it.Cascade, it.ListScaledAwayClaims()...)
	}
	var errs diag.List
	add := func(it *Item, o object.Object) {
		claim := api.PersistentVolumeClaim.Is(o)
		// Both targets detach the claims of a StatefulSet that they replace.
		if causes[o.Meta().UID] != nil || usage.IsRecordOf(o, p.Ref) || claim && it.Action == plan.Replace && manifest.HasKind(it.Key, api.StatefulSet) {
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
		found, err := p.Cluster.ReadContents(ctx, it.Live)
		if err != nil {
			return err
		}
		for _, o := range found.Objects {
			add(it, o)
		}
	}
	delete(namespaces, "")
	for _, k := range ownedKinds {
		for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
			objects, err := p.Cluster.List(ctx, k, namespace)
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
