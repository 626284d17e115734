package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// A webhook of the release that is down would refuse the dry run of the plan that repairs it.
// The objects that it checks are therefore validated offline, and written after the repair.

// foreignWebhookPatience is how long a dry run waits for a webhook outside the release,
// which may just have been installed.
const foreignWebhookPatience = 30 * time.Second

// runDryRun sends a transaction as a dry run. It repeats the dry run while a webhook that is
// not among the items of the release does not answer.
func runDryRun(ctx context.Context, c api.Client, t *transaction, release []*item) (*api.TransactionResult, error) {
	deadline := time.Now().Add(foreignWebhookPatience)
	for {
		result, err := c.Transact(ctx, api.Transaction{Operations: t.ops, DryRun: true})
		awaitsWebhook := slices.ContainsFunc(causesOf(err), func(c cause) bool {
			f, ok := webhook.ParseFailure(c.message)
			return ok && findWebhookService(release, f).Name == ""
		})

		if !awaitsWebhook || time.Now().After(deadline) || !sleep.For(ctx, time.Second) {
			return result, err
		}
	}
}

// findWebhookService returns the Service of a failed webhook if it is among items, or else the zero Key.
func findWebhookService(items []*item, f webhook.Failure) object.Key {
	service := f.Service
	for _, it := range items {
		if service.Name == "" {
			service = webhook.ListServices(it.live)[f.Name]
		}
	}

	if !slices.ContainsFunc(items, func(it *item) bool { return it.Key == service }) {
		return object.Key{}
	}
	return service
}

// deferWebhookChecks marks the items that err refuses because a webhook of the release did
// not answer, and reports whether there are any. The next dry run predicts their results.
func (p *planner) deferWebhookChecks(err error, items []*item) (hasDeferred bool) {
	for _, c := range causesOf(err) {
		f, ok := webhook.ParseFailure(c.message)
		if !ok || c.operation < 0 || c.operation >= len(items) {
			continue
		}

		it := items[c.operation]
		f.Service = findWebhookService(p.items, f)
		if f.Service.Name != "" && it.CheckedBy.Name == "" && p.canFollowRepair(it) {
			it.setWebhookFailure(f)
			hasDeferred = true
		}
	}
	return hasDeferred
}

// canFollowRepair excludes what is written before any stage: the release's record, the
// copies of access rules, the pre-apply hooks and the delete hooks.
func (p *planner) canFollowRepair(it *item) bool {
	isCopy := it.doc.IsZero() && it.live.IsZero()
	isDeleteHook := p.options.Forget && it.Action != Delete
	if it.isRecord || isCopy || isDeleteHook {
		return false
	}

	planned := &Plan{Stages: p.stages}
	return !slices.ContainsFunc(planned.ListHooks(PhasePre), func(h Hook) bool { return h.Key == it.Key })
}

func (it *item) setWebhookFailure(f webhook.Failure) {
	it.webhookFailure = f
	it.CheckedBy = f.Service
}

// markDeferredChecks says in the plan which results are predictions.
func (p *planner) markDeferredChecks() {
	for _, it := range p.items {
		switch {
		case it.CheckedBy.Name == "":
		case len(it.operations()) == 0:
			it.setWebhookFailure(webhook.Failure{})
		case it.Action.isWrite():
			it.addReason(fmt.Sprintf("validated offline until the webhook of %s answers", it.CheckedBy))
		}
	}
}

// dryRunDeferredChecks validates a commit that has objects which were validated offline, so
// that a webhook which now denies one of them stops the commit before its first write.
func (cm *commit) dryRunDeferredChecks(ctx context.Context) error {
	isDeferred := func(it *item) bool { return it.CheckedBy.Name != "" }
	if cm.plan.fromFile || !slices.ContainsFunc(cm.tx.items, isDeferred) {
		return nil // verify has run the dry run of a saved plan
	}

	_, err := cm.dryRun(ctx)
	return err
}
