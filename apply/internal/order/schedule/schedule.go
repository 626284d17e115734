// Package schedule turns the changes of a plan into its steps. Together with package order, which
// has the graph of needs, it alone decides when something is written. It reads the cluster and asks
// for dry runs, and never writes.
package schedule

import (
	"context"
	"net/url"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/object"
)

// Options say what a schedule may leave out.
type Options struct {
	// SkipsCanaries rolls out Deployments without their canaries.
	SkipsCanaries bool
	// RevokesNow ends removed access with the commit, even for pods that are being replaced.
	RevokesNow bool
	// CheckPrometheusURL, if set, returns an error if canaries may not query a URL.
	CheckPrometheusURL func(*url.URL) error
}

// Result is the course of an apply.
type Result struct {
	Steps         []plan.Step
	Interruptions []plan.Interruption
	// Restarted are the workloads whose pods Writ's server replaces, because their variables change.
	Restarted []object.Key
	// Awaiting are the workloads of other releases' instances that must become ready.
	Awaiting []object.Key
	Warnings plan.Warnings
}

// inputs is what all parts of the package share.
type inputs struct {
	*change.Set
	options  Options
	warnings *plan.Warnings
}

// layout says which commit has each change. The parts of the package fill it in turn.
type layout struct {
	order     order.Result
	deletions *deletions
	// additions are created before any other write, and deleted with the last.
	additions []plan.Write
	// keepsAccess has the rules of which old pods keep a copy.
	keepsAccess map[object.Key]bool
	// early precedes the hooks, and commits follow them. The last commit has the revision.
	early   batch
	commits []*batch
	logins  logins
}

// batch is one commit, with what directly precedes it.
type batch struct {
	order.Stage
	widenings []widening
	// canary has the objects that are created for canaries, which run before this commit.
	canary   *batch
	canaries []plan.Canary
}

func (b *batch) isEmpty() bool { return len(b.Members)+len(b.widenings) == 0 }

// Build returns the steps that make the changes.
func Build(ctx context.Context, changes *change.Set, o Options) (*Result, error) {
	result := new(Result)
	in := inputs{Set: changes, options: o, warnings: &result.Warnings}
	if changes.Repairs > 0 {
		result.Steps = []plan.Step{buildRepair(changes.Items)}
		return result, nil
	}

	l := &layout{keepsAccess: map[object.Key]bool{}, commits: []*batch{{}}}
	for _, fill := range []func(context.Context, inputs, *layout) error{placeDeletions, placeNeeds, placeLogins, placeWaves, placeCanaries} {
		if err := fill(ctx, in, l); err != nil {
			return nil, err
		}
	}

	for _, i := range l.order.Interruptions {
		result.Interruptions = append(result.Interruptions, plan.Interruption(i))
	}
	result.Restarted = l.order.Restarted

	servers, err := findServers(ctx, in)
	if err != nil {
		return nil, err
	}
	result.Awaiting = servers.foreign
	result.Steps, err = listSteps(ctx, in, l, servers.all)
	return result, err
}

// buildRepair returns the only step of a repair, which neither waits nor runs anything.
func buildRepair(items []*change.Item) plan.Step {
	s := plan.Step{Kind: plan.StepCommit, Phase: plan.PhaseApply}
	for _, it := range items {
		if it.IsSent() {
			s.Writes = append(s.Writes, it.BuildWrite())
		}
	}
	return s
}
