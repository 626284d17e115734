package apply

import (
	"context"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// declaringKinds say where Dependencies lead.
var declaringKinds = []api.Kind{api.DependencyKind, api.Service, api.ServiceInstanceKind, api.ServiceClassKind, api.BlueprintKind}

// endKinds say what a Dependency reaches there.
var endKinds = slices.Concat([]api.Kind{api.Service, api.OfferKind, api.NetworkPolicy}, api.Workloads)

// readNeighborhood reads the plan's namespaces, and both ends of each Dependency that has an
// end in a touched one. It returns nil if that may not be all that the plan affects, or if
// the server does not say who refers to a namespace.
func (p *planner) readNeighborhood(ctx context.Context, touched map[string]bool) (*accessReader, error) {
	if touched[api.ClusterScope] { // A class can have instances everywhere.
		return nil, nil
	}

	changesOffer := slices.ContainsFunc(p.items, func(it *item) bool { return hasKind(it.Key, api.OfferKind) && it.mayChangeAccess() })
	callers, ok, err := listInwardEdges(ctx, p.client, touched, changesOffer)
	if !ok {
		return nil, err
	}

	r := &accessReader{client: p.client, objects: callers, listed: map[object.Key]bool{}}
	own := p.listNamespaces()
	if err := r.read(ctx, len(own) > request.MaxScopes, own, declaringKinds...); err != nil {
		return nil, err
	}

	// The Services of providers come first, because an alias leads one namespace further.
	// The Dependencies in Blueprints name providers too.
	expanded := p.buildComparison(r.objects)
	expanded.addInstances()
	providers := expanded.listEnds(touched)
	if err := r.read(ctx, len(providers) > request.MaxScopes, providers, api.Service); err != nil {
		return nil, err
	}

	ends := p.buildComparison(r.objects).listEnds(touched)
	if err := r.read(ctx, len(ends) > request.MaxScopes, ends, slices.Concat(declaringKinds, endKinds)...); err != nil {
		return nil, err
	}

	// The choice of any instance depends on the other users of all Offers.
	if changesOffer && slices.ContainsFunc(r.objects, asksForAnyInstance) {
		return nil, nil
	}
	return r, r.readNamespaces(ctx, compactNamespaces(slices.Concat(own, ends, slices.Collect(maps.Keys(touched)))))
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

	callers, ok, err := request.ListReferrers(ctx, c, api.DependencyKind, compactNamespaces(scopes))
	if !ok {
		return nil, false, err
	}

	// The selector leaves out the Dependencies on an alias of their own namespace.
	r := &accessReader{client: c, objects: append(edges, callers.Items...), listed: map[object.Key]bool{}}
	for _, alias := range edges {
		if err := r.read(ctx, false, []string{alias.Namespace()}, api.DependencyKind); err != nil {
			return nil, false, err
		}
	}
	return r.objects, true, nil
}

func asksForAnyInstance(o object.Object) bool {
	d := findDependency(o)
	return d != nil && d.Spec.Target.Instance == api.InstanceAny
}

// readAllDependencies reads all Dependencies that the user may list, and both ends of each
// that has an end in a touched namespace.
func (p *planner) readAllDependencies(ctx context.Context, touched map[string]bool) (*accessReader, error) {
	r := &accessReader{client: p.client, listed: map[object.Key]bool{}}
	if err := r.read(ctx, true, p.listNamespaces(), append(slices.Clone(declaringKinds), api.Namespace)...); err != nil {
		return nil, err
	}

	ends := p.buildComparison(r.objects).listEnds(touched)
	r.missesCallers = !r.canList(api.DependencyKind, "")
	if r.missesCallers { // The status of their Offers names the other consumers.
		for _, namespace := range slices.Sorted(maps.Keys(touched)) {
			if namespace != api.ClusterScope {
				ends = append(ends, namespace)
			}
		}
	}
	return r, r.read(ctx, len(ends) > maxScopedLists, ends, endKinds...)
}

// readNamespaces reads some Namespace objects.
func (r *accessReader) readNamespaces(ctx context.Context, names []string) error {
	if len(names) > request.MaxScopes {
		return r.read(ctx, true, nil, api.Namespace)
	}

	var requests []api.ListOptions
	for _, name := range names {
		requests = append(requests, api.ListOptions{FieldSelector: "metadata.name=" + name})
	}
	_, err := r.collect(ctx, api.Namespace, requests)
	return err
}
