package canaryplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// warnOfRename warns if a new Deployment may succeed a pruned workload.
func warnOfRename(in Input, d Deployment) []string {
	for _, old := range in.Changes {
		if old.Retires && old.LeftBy == "" && order.MaySucceed(d.Change.Change, old.Change) {
			return []string{fmt.Sprintf("%s has no canary, because it is new; if it succeeds %s, rename it and change its pods in separate applies", d.Key, old.Key)}
		}
	}
	return nil
}

// warnOfUntestedChanges names the changes that reach a Deployment's pods, but not in a canary.
func warnOfUntestedChanges(in Input, d Deployment, hasCanary bool) (warnings []string) {
	if spec, _ := workload.ReadPods(d.Document); spec == nil {
		return nil
	}
	references := reference.List(d.Document, reference.Pod)
	isInSpec := func(path string) bool { return strings.HasPrefix(path, ".spec") }

	for _, c := range in.Changes {
		isRead := c.Action == Update && (api.ConfigMap.Is(c.Document) || api.Secret.Is(c.Document)) &&
			slices.ContainsFunc(references, func(r reference.Reference) bool { return r.Target == c.Key })

		format := ""
		switch {
		case lower.IsBinding(cmp.Or(c.Document, c.Live)): // The old login stays valid, and a new login has its own Secret.
		case isRead && !c.IsLiveConfig && render.RestartsForValues(d.Document): // A new value would be in a copy.
		case !hasCanary && isRead && !c.IsLiveConfig:
			format = "%s reaches %s without a canary; rename it with each change, as the library's config does"
		case !hasCanary, c.mayWidenAccessOf(d.Key):
		case isRead && c.IsLiveConfig:
			format = "%s changes only after the canary of %s; apply the two changes one after the other"
		case isRead, c.Action == Update && givesAccessTo(c.Document, d.Key) && slices.ContainsFunc(c.Paths, isInSpec):
			format = "%s changes only after the canary of %s; to test the change, give it a new name"
		case c.Action == Delete && givesAccessTo(c.Live, d.Key):
			format = "%s is deleted only after the canary of %s, which still has that access"
		}
		if format != "" {
			warnings = append(warnings, fmt.Sprintf(format, c.Key, d.Key))
		}
	}
	return warnings
}

// warnOfUnwatchedConsumers names the consumers that a Deployment's Offers list, and whose
// Dependencies the user may not read.
func warnOfUnwatchedConsumers(ctx context.Context, in Input, c *Canary) (warnings []string, _ error) {
	if in.IsKubernetes {
		return nil, nil
	}
	offers, err := in.ListVisible(ctx, api.OfferKind, c.Key.Namespace)
	if err != nil {
		return nil, err
	}

	for _, o := range offers {
		offer, err := api.Decode[api.Offer](o)
		if err != nil {
			return nil, err
		}

		backend := offer.Spec.Backend.Workload
		if backend == nil || backend.Kind != c.Key.Kind || backend.Name != c.Key.Name {
			continue
		}

		for _, consumer := range offer.Status.Consumers {
			text := fmt.Sprintf("the canary of %s does not see the alerts of %s, whose Dependencies you may not list", c.Key, consumer.Workload)
			if !slices.Contains(c.Alerts, lower.ParseConsumer(consumer.Workload)) && !slices.Contains(warnings, text) {
				warnings = append(warnings, text)
			}
		}
	}
	return warnings, nil
}
