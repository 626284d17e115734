// Package impact says what the changes of a plan do to data, pods and connections, and which of
// that is a risk. Reviews use its comparisons on documents alone. It never writes.
package impact

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/order/schedule"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/reach"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Input is a plan as far as it is decided.
type Input struct {
	Changes  *change.Set
	Schedule *schedule.Result
	// SkipsCanaries says that the user has asked for that.
	SkipsCanaries bool
	// Observe says that the cluster's namespaces allow undeclared connections by default.
	Observe bool
}

// Result is the impact of a plan, without its risks. [ListRisks] derives those from the whole plan.
type Result struct {
	plan.Impact
	// Disruptions has [plan.ObjectPlan.Disruption] for the replaced objects.
	Disruptions map[object.Key]string
	// Superseded has the beginnings of the server's warnings that one of Warnings explains better.
	Superseded []string
	Warnings   plan.Warnings
}

// assessor is one call of Assess.
type assessor struct {
	*change.Set
	input  Input
	result *Result
}

// Assess returns the impact of a plan. It fails if a protection would not be enforced, or if an
// instance could not go on.
func Assess(ctx context.Context, in Input) (*Result, error) {
	result := &Result{Interruptions: in.Schedule.Interruptions}
	p := &assessor{Set: in.Changes, input: in, result: result}

	result.Disruptions = p.findDisruptions()
	result.Rollouts, result.Capacity = p.listRollouts()
	result.MissingApprovals = p.planApprovals()
	for _, step := range []func(context.Context) error{p.predictProblems, p.planInstances, p.planUnusedClaims} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}

	connections, err := reach.Assess(ctx, in.Changes, (&plan.Plan{Steps: in.Schedule.Steps}).ListRolloutPolicies())
	result.Opened = connections.Opened
	result.Closed = connections.Closed
	result.CutOffs = connections.CutOffs
	result.Isolations = connections.Isolations
	result.Warnings.Add(connections.Warnings...)
	return result, err
}

// A rollback restores no manual approval: deleting an Offer may have been meant to revoke
// it, and a recreated workload is not the one that was approved. It waits for new ones.

// planApprovals returns the approvals that a rollback waits for.
func (p *assessor) planApprovals() []api.MissingApproval {
	if p.Rollback == 0 || p.Repairs > 0 {
		return nil
	}

	missing := slices.Clone(p.MissingApprovals)
	for _, m := range p.Record.Spec.MissingApprovals {
		if p.isStillMissing(m) && !slices.Contains(missing, m) {
			missing = append(missing, m)
		}
	}

	for _, m := range missing {
		p.result.Warnings.Add(fmt.Sprintf("the access of %s to %s/%s will wait for approval, which a rollback cannot restore; the Offer's owner must run '%s'",
			m.Consumer, m.Offer.Namespace, m.Offer.Name, m.FormatCommand()))
	}
	return missing
}

// isStillMissing reports whether a consumer of one of the release's Offers still waits.
func (p *assessor) isStillMissing(m api.MissingApproval) bool {
	i := slices.IndexFunc(p.Items, func(it *change.Item) bool { return it.Key == m.Offer && !it.Result.IsZero() })
	if i < 0 {
		return false
	}

	offer, err := api.Decode[api.Offer](p.Items[i].Result)
	if err != nil || offer.Approves(m.ConsumerUID) {
		return false
	}
	return slices.ContainsFunc(offer.Status.Consumers, func(c api.OfferConsumer) bool { return c.UID == m.ConsumerUID })
}
