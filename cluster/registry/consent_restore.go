package registry

import (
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

	for _, o := range t.listNearbyDependencies(offers) {
		d := access.RestoreConsent(view{t}, o, offers)
		if d == nil {
			continue
		}
		if err := t.stageStatus(o, d.Status); err != nil {
			return err
		}
	}
	return nil
}

// findRestoredOffers returns the Offers that the transaction adds to a release.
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
		if record.IsZero() {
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
