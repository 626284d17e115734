package registry

import (
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// restoreConsent ties Dependencies to the Offers that a release brings back, as in a
// rollback. The new Offer's visibility and approvals alone decide who has access.
func (t *tx) restoreConsent(outs []outcome) error {
	offers := t.findRestoredOffers(outs)
	if len(offers) == 0 {
		return nil
	}

	for _, o := range slices.Collect(t.each(api.Group, api.DependencyKind.Kind, "")) {
		if err := t.repinConsent(o, offers); err != nil {
			return err
		}
	}
	return nil
}

// findRestoredOffers returns the Offers that the transaction adds to an existing release.
func (t *tx) findRestoredOffers(outs []outcome) map[object.Key]bool {
	created := map[object.Key]bool{}
	for _, o := range outs {
		if o.created && api.OfferKind.Is(o.object) {
			created[o.key] = true
		}
	}
	if len(created) == 0 {
		return nil
	}

	restored := map[object.Key]bool{}
	for _, o := range outs {
		record := t.asks(o, api.ReleaseKind)
		if record.IsZero() || o.created {
			continue
		}
		release, err := api.Decode[api.Release](record)
		if err != nil {
			continue
		}

		for _, item := range release.Spec.Inventory {
			key := object.Key{Group: item.Group, Kind: item.Kind, Namespace: item.Namespace, Name: item.Name}
			if created[key] {
				restored[key] = true
			}
		}
	}
	return restored
}

// repinConsent replaces the UIDs of the given Offers in a Dependency on a Service.
func (t *tx) repinConsent(dependency object.Object, offers map[object.Key]bool) error {
	shared, err := api.Decode[api.Dependency](dependency)
	if err != nil || shared.Status.Consent == nil || shared.Spec.Target.Class != "" {
		return nil
	}

	services := slices.Clone(shared.Status.Consent.Services)
	for i, c := range services {
		if offers[api.OfferKind.Key(c.Namespace, c.Name)] && t.isNamespaceOlder(c.Namespace, dependency) {
			services[i].OfferUID = ""
		}
	}
	if slices.Equal(services, shared.Status.Consent.Services) {
		return nil
	}

	d := *shared
	d.Status.Consent = &api.Consent{Services: services}
	decided, _ := access.Decide(view{t}, &d)
	return t.stageStatus(dependency, decided.Status)
}

// isNamespaceOlder reports whether a namespace existed when o was created. A newer one
// may belong to another provider than the consumer chose.
func (t *tx) isNamespaceOlder(name string, o object.Object) bool {
	namespace, ok := view{t}.Get(api.Namespace.Key("", name))
	return ok && namespace.Meta().CreationTimestamp <= o.Meta().CreationTimestamp
}
