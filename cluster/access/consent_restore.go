package access

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// RestoreConsent ties a Dependency on a Service to those of its Offers that a release has
// just created again. It returns nil if it has none of them.
func RestoreConsent(s State, dependency object.Object, created map[object.Key]bool) *api.Dependency {
	shared, err := api.Decode[api.Dependency](dependency)
	if err != nil || shared.Status.Consent == nil || shared.Spec.Target.Class != "" {
		return nil
	}

	services := slices.Clone(shared.Status.Consent.Services)
	for i, c := range services {
		if created[api.OfferKind.Key(c.Namespace, c.Name)] && !isNamespaceNewer(s, c.Namespace, dependency) {
			services[i].OfferUID = ""
		}
	}
	if slices.Equal(services, shared.Status.Consent.Services) {
		return nil
	}

	d := *shared
	d.Status.Consent = &api.Consent{Services: services}
	decided, _ := Decide(s, &d)
	return decided
}

// isNamespaceNewer reports whether a namespace was created after o, so that it may belong
// to another provider than the consumer chose.
func isNamespaceNewer(s State, name string, o object.Object) bool {
	namespace, ok := s.Get(api.Namespace.Key("", name))
	return ok && namespace.Meta().CreationTimestamp > o.Meta().CreationTimestamp
}
