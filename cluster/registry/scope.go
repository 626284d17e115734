package registry

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var referenceField = &object.Field{Values: listReferredScopes}

// selectReferrers returns the term of the field selector api.FieldRefersTo.
func selectReferrers(scope string) object.Term {
	return object.Term{Field: referenceField, Value: scope}
}

func listReferredScopes(o object.Object) []string {
	scopes := map[string]bool{}
	switch {
	case api.ReleaseKind.Is(o):
		for key := range listInventory(o) {
			scopes[api.FindScope(key)] = true
		}
	case api.DependencyKind.Is(o):
		for _, scope := range listTargetScopes(o) {
			scopes[scope] = true
		}
	case api.Service.Is(o):
		if target, ok := findAliasTarget(o); ok {
			scopes[target.Namespace] = true
		}
	}

	delete(scopes, "")
	delete(scopes, o.Namespace())
	if api.ReleaseKind.Is(o) {
		scopes[o.Namespace()] = true
	}
	return slices.Sorted(maps.Keys(scopes))
}

func listTargetScopes(dependency object.Object) (scopes []string) {
	d, err := api.Decode[api.Dependency](dependency)
	if err != nil {
		return nil
	}

	if target := d.TargetService(); target != nil {
		scopes = append(scopes, target.Namespace)
	} else if d.Spec.Target.Class != "" {
		scopes = append(scopes, api.ClusterScope)
	}
	if d.Status.Consent != nil {
		for _, service := range d.Status.Consent.Services {
			scopes = append(scopes, service.Namespace)
		}
	}
	return scopes
}

func findAliasTarget(service object.Object) (object.Key, bool) {
	s, err := api.Decode[corev1.Service](service)
	if err != nil || s.Spec.Type != corev1.ServiceTypeExternalName {
		return object.Key{}, false
	}
	return access.ParseServiceHost(s.Spec.ExternalName)
}

// listNearbyDependencies returns the Dependencies that may have an end among some objects, as
// they will be and sorted by namespace and name. It reads no unrelated namespace.
func (t *tx) listNearbyDependencies(ends map[object.Key]bool) (nearby []object.Object) {
	findReferrers := func(k api.Kind, namespace string) []object.Object {
		_, found := t.r.o.Store.Find(selectKind(k, ""), selectReferrers(namespace))
		return found
	}

	namespaces := map[string]bool{}
	for key := range ends {
		namespaces[key.Namespace] = true
	}

	// A Dependency can also arrive through an alias. The index lacks the staged objects.
	for _, namespace := range slices.Collect(maps.Keys(namespaces)) {
		for _, alias := range findReferrers(api.Service, namespace) {
			namespaces[alias.Namespace()] = true
		}
	}
	for service := range t.eachStaged("", api.Service.Kind, "") {
		namespaces[service.Namespace()] = true
	}

	found := slices.Collect(t.eachStaged(api.Group, api.DependencyKind.Kind, ""))
	for namespace := range namespaces {
		found = slices.AppendSeq(found, t.snap.List(api.Group, api.DependencyKind.Kind, namespace))
		found = append(found, findReferrers(api.DependencyKind, namespace)...)
	}
	slices.SortFunc(found, compareNames)

	for _, o := range slices.CompactFunc(found, func(a, b object.Object) bool { return a.Key() == b.Key() }) {
		if next, ok := t.get(o.Key()); ok {
			nearby = append(nearby, next)
		}
	}
	return nearby
}
