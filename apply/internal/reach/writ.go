package reach

import (
	"context"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// compareDeclaredAccess compares the connections that Writ's cluster allows before
// and after the plan. It reads only what the user may read.
func (p assessor) compareDeclaredAccess(ctx context.Context) (opened, closed []plan.Access, err error) {
	touched := map[string]bool{}
	for _, it := range p.Items {
		if it.MayChangeAccess() {
			touched[api.FindScope(it.Key)] = true
		}
	}
	if len(touched) == 0 {
		return nil, nil, nil
	}

	r, err := p.readNeighborhood(ctx, touched)
	missesCallers := false
	if r == nil && err == nil {
		r, missesCallers, err = p.readAllDependencies(ctx, touched)
	}
	if err != nil {
		return nil, nil, err
	}

	c := p.buildComparison(r.Objects)
	if missesCallers {
		c.hidesDependencies = func(namespace string) bool { return !r.CanList(api.DependencyKind, namespace) }
	}
	return c.compareDeclared(func(service object.Key) bool { return !r.CanList(api.OfferKind, service.Namespace) })
}

// listEnds returns the namespaces of the Dependencies that have an end in a touched
// scope. No other Dependency can change.
func (c *comparison) listEnds(touched map[string]bool) (ends []string) {
	isTouched := func(namespace string) bool { return touched[namespace] || touched[api.ClusterScope] }
	for _, state := range []access.State{buildState(c.before), buildState(c.after)} {
		for _, d := range access.ListDependencies(state, "") {
			namespaces := []string{d.Namespace}
			for _, k := range access.ListForeignServices(state, d) {
				namespaces = append(namespaces, k.Namespace)
			}
			if slices.ContainsFunc(namespaces, isTouched) {
				ends = append(ends, namespaces...)
			}
		}
	}
	slices.Sort(ends)
	return slices.Compact(ends)
}

// declaringKinds say where Dependencies lead.
var declaringKinds = []api.Kind{api.DependencyKind, api.Service, api.ServiceInstanceKind, api.ServiceClassKind, api.BlueprintKind}

// endKinds say what a Dependency reaches there.
var endKinds = slices.Concat([]api.Kind{api.Service, api.OfferKind, api.NetworkPolicy}, api.Workloads)

// readNeighborhood reads the plan's namespaces, and both ends of each Dependency that has an
// end in a touched one. It returns nil if that may not be all that the plan affects, or if
// the server does not say who refers to a namespace.
func (p assessor) readNeighborhood(ctx context.Context, touched map[string]bool) (*state.Survey, error) {
	if touched[api.ClusterScope] { // A class can have instances everywhere.
		return nil, nil
	}

	changesOffer := slices.ContainsFunc(p.Items, func(it *change.Item) bool { return manifest.HasKind(it.Key, api.OfferKind) && it.MayChangeAccess() })
	callers, ok, err := listInwardEdges(ctx, p.Cluster.Client, touched, changesOffer)
	if !ok {
		return nil, err
	}

	r := state.NewSurvey(p.Cluster.Client, callers...)
	own := p.ListNamespaces()
	if err := r.Read(ctx, len(own) > request.MaxScopes, own, declaringKinds...); err != nil {
		return nil, err
	}

	// The Services of providers come first, because an alias leads one namespace further.
	// The Dependencies in Blueprints name providers too.
	expanded := p.buildComparison(r.Objects)
	expanded.addInstances()
	providers := expanded.listEnds(touched)
	if err := r.Read(ctx, len(providers) > request.MaxScopes, providers, api.Service); err != nil {
		return nil, err
	}

	ends := p.buildComparison(r.Objects).listEnds(touched)
	if err := r.Read(ctx, len(ends) > request.MaxScopes, ends, slices.Concat(declaringKinds, endKinds)...); err != nil {
		return nil, err
	}

	// The choice of any instance depends on the other users of all Offers.
	if changesOffer && slices.ContainsFunc(r.Objects, asksForAnyInstance) {
		return nil, nil
	}
	return r, r.ReadNamespaces(ctx, manifest.CompactNamespaces(slices.Concat(own, ends, slices.Collect(maps.Keys(touched)))))
}

// listInwardEdges returns the aliases and the Dependencies by which other namespaces may reach
// the touched ones. withWaiting adds the Dependencies that wait for any instance. For ok, see
// request.ListReferrers.
func listInwardEdges(ctx context.Context, c api.Client, touched map[string]bool, withWaiting bool) (_ []object.Object, ok bool, _ error) {
	aliases, ok, err := request.ListReferrers(ctx, c, api.Service, slices.Sorted(maps.Keys(touched)))
	if !ok {
		return nil, false, err
	}

	edges := aliases.Items
	scopes := slices.Collect(maps.Keys(touched))
	for _, alias := range edges {
		scopes = append(scopes, alias.Namespace())
	}
	if withWaiting {
		scopes = append(scopes, api.ClusterScope)
	}

	callers, ok, err := request.ListReferrers(ctx, c, api.DependencyKind, manifest.CompactNamespaces(scopes))
	if !ok {
		return nil, false, err
	}

	// The selector leaves out the Dependencies on an alias of their own namespace.
	r := state.NewSurvey(c, append(edges, callers.Items...)...)
	for _, alias := range edges {
		if err := r.Read(ctx, false, []string{alias.Namespace()}, api.DependencyKind); err != nil {
			return nil, false, err
		}
	}
	return r.Objects, true, nil
}

func asksForAnyInstance(o object.Object) bool {
	d := manifest.FindDependency(o)
	return d != nil && d.Spec.Target.Instance == api.InstanceAny
}

// readAllDependencies reads all Dependencies that the user may list, and both ends of each
// that has an end in a touched namespace. missesCallers says that some are not readable.
func (p assessor) readAllDependencies(ctx context.Context, touched map[string]bool) (_ *state.Survey, missesCallers bool, _ error) {
	r := state.NewSurvey(p.Cluster.Client)
	if err := r.Read(ctx, true, p.ListNamespaces(), append(slices.Clone(declaringKinds), api.Namespace)...); err != nil {
		return nil, false, err
	}

	ends := p.buildComparison(r.Objects).listEnds(touched)
	missesCallers = !r.CanList(api.DependencyKind, "")
	if missesCallers { // The status of their Offers names the other consumers.
		for _, namespace := range slices.Sorted(maps.Keys(touched)) {
			if namespace != api.ClusterScope {
				ends = append(ends, namespace)
			}
		}
	}
	return r, missesCallers, r.Read(ctx, len(ends) > state.MaxScopedLists, ends, endKinds...)
}
