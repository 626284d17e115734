package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// A rollback restores no manual approval: deleting an Offer may have been meant to revoke
// it, and a recreated workload is not the one that was approved. It waits for new ones.

// planApprovals returns the approvals that a rollback waits for.
func (p *planner) planApprovals() []api.MissingApproval {
	if p.options.Rollback == 0 || p.options.repairs > 0 {
		return nil
	}

	missing := p.missingApprovals
	for _, m := range p.release.Spec.MissingApprovals {
		if p.isStillMissing(m) && !slices.Contains(missing, m) {
			missing = append(missing, m)
		}
	}

	for _, m := range missing {
		p.warnings = append(p.warnings, fmt.Sprintf("the access of %s to %s/%s will wait for approval, which a rollback cannot restore; the Offer's owner must run '%s'",
			m.Consumer, m.Offer.Namespace, m.Offer.Name, m.FormatCommand()))
	}
	return missing
}

// isStillMissing reports whether a consumer of one of the release's Offers still waits.
func (p *planner) isStillMissing(m api.MissingApproval) bool {
	i := slices.IndexFunc(p.items, func(it *item) bool { return it.Key == m.Offer && !it.result.IsZero() })
	if i < 0 {
		return false
	}

	offer, err := api.Decode[api.Offer](p.items[i].result)
	if err != nil || offer.Approves(m.ConsumerUID) {
		return false
	}
	return slices.ContainsFunc(offer.Status.Consumers, func(c api.OfferConsumer) bool { return c.UID == m.ConsumerUID })
}
