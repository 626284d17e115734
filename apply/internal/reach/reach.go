// Package reach compares the connections that a cluster allows before and after a change. Plans
// give it what they have read, and reviews only documents. It never writes.
package reach

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/cutoff"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/object"
)

// Result is what a plan does to connections.
type Result struct {
	Opened, Closed []plan.Access
	// CutOffs and Isolations are found only on Kubernetes.
	CutOffs    []cutoff.CutOff
	Isolations []plan.Isolation
	Warnings   plan.Warnings
}

// assessor reads the surroundings of a plan's changes.
type assessor struct{ *change.Set }

// Assess returns what the changes do to connections, as far as the user may read that.
// rolloutPolicies are those that the apply creates first.
func Assess(ctx context.Context, changes *change.Set, rolloutPolicies []object.Object) (result Result, err error) {
	p := assessor{changes}
	if p.Target.ServesWritKinds() {
		result.Opened, result.Closed, err = p.compareDeclaredAccess(ctx)
	} else {
		result, err = p.compareCompiledAccess(ctx, slices.ContainsFunc(rolloutPolicies, lower.IsOpenPolicy))
	}

	result.Warnings.Add(p.describeUnlabeledPods()...)
	return result, err
}

// buildComparison lays the plan's items over live objects.
func (p assessor) buildComparison(live []object.Object) *comparison {
	c := newComparison(nil, nil)
	c.before, c.after = p.Overlay(live)
	for _, o := range live {
		c.foreign[o.Key()] = true
	}

	for _, it := range p.Items {
		delete(c.foreign, it.Key)
		if it.Action != plan.Unchanged && !it.Result.IsZero() {
			c.origins[it.Key] = it.Origin
		}
	}
	return c
}
