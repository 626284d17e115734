package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
)

// warnOfUnwatchedConsumers names the consumers that a Deployment's Offers list, and whose
// Dependencies the user may not read.
func (p *planner) warnOfUnwatchedConsumers(ctx context.Context, c *Canary) error {
	if !p.backend.servesWritKinds() {
		return nil
	}
	offers, err := p.listVisible(ctx, api.OfferKind, c.Key.Namespace)
	if err != nil {
		return err
	}

	for _, o := range offers {
		offer, err := api.Decode[api.Offer](o)
		if err != nil {
			return err
		}

		backend := offer.Spec.Backend.Workload
		if backend == nil || backend.Kind != c.Key.Kind || backend.Name != c.Key.Name {
			continue
		}

		for _, consumer := range offer.Status.Consumers {
			if !slices.Contains(c.Alerts, lower.ParseConsumer(consumer.Workload)) {
				p.warnOnce(fmt.Sprintf("the canary of %s does not see the alerts of %s, whose Dependencies you may not list", c.Key, consumer.Workload))
			}
		}
	}
	return nil
}
