package registry

import (
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// listMissingApprovals returns the approvals that the transaction's consumers lack, and
// those that were lost with an Offer that it brings back.
func (t *tx) listMissingApprovals(outs []outcome) (missing []api.MissingApproval) {
	written := map[object.Key]bool{}
	for _, o := range outs {
		isNewEnd := o.created && (api.OfferKind.Is(o.object) || access.IsWorkload(o.object))
		if isNewEnd || !t.asks(o, api.DependencyKind).IsZero() {
			written[o.key] = true
		}
	}
	if len(written) == 0 {
		return nil
	}

	for _, o := range t.listNearbyDependencies(written) {
		d, err := api.Decode[api.Dependency](o)
		if err != nil || d.Status.Consent == nil || len(d.Status.Consent.Services) == 0 {
			continue
		}
		consent, refusal := access.DecideConsent(view{t}, d)
		if refusal == nil || refusal.Reason != access.ReasonNotApproved {
			continue
		}

		m := api.MissingApproval{Offer: api.OfferKind.Key(refusal.Service.Namespace, refusal.Service.Name), Consumer: access.NameConsumer(d)}
		isOwn := written[access.ConsumerKey(d)] || written[api.DependencyKind.Key(d.Namespace, d.Name)]
		if !isOwn && written[m.Offer] {
			m.ConsumerUID = findFormerlyApproved(consent, refusal.Service)
		}
		if (isOwn || m.ConsumerUID != "") && !slices.Contains(missing, m) {
			missing = append(missing, m)
		}
	}
	return missing
}

// findFormerlyApproved returns the consumer's UID if an earlier Offer of a Service had
// approved it, or else "".
func findFormerlyApproved(consent *api.Consent, service object.Key) string {
	for _, c := range consent.Services {
		if api.Service.Key(c.Namespace, c.Name) == service && c.ApprovedByUID != "" {
			return c.ConsumerUID
		}
	}
	return ""
}
