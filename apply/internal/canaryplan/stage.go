package canaryplan

import (
	"context"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Commit places one commit in its plan.
type Commit struct {
	// Members are the objects that the commit writes, and Earlier the objects of earlier commits.
	Members, Earlier map[object.Key]bool
}

// Stage has the canaries that precede one commit, and the changes that precede the canaries.
type Stage struct {
	Canaries []Canary
	// Created are the members of the commit that are created early.
	Created []object.Key
	// Extensions may name an object more than once. The first entry counts.
	Extensions []Extension
	Warnings   []string
}

// Extension is the part of an update that the new pods need. See apply.Extension.
type Extension struct {
	Key        object.Key
	AddsAccess bool
}

// PlanStage returns the stage that precedes a commit, given the result of [Decide]. The stage
// is zero if no member of the commit has a canary.
func PlanStage(ctx context.Context, in Input, due []Canary, commit Commit) (s Stage, _ error) {
	for _, c := range due {
		if commit.Members[c.Key] {
			s.Canaries = append(s.Canaries, c)
		}
	}
	if len(s.Canaries) == 0 {
		return s, nil
	}
	s.Created = listEarlyCreations(in, due, commit)

	for _, change := range in.Changes {
		isCreated := slices.Contains(s.Created, change.Key)
		for i := range s.Canaries {
			if change.mayWidenAccessOf(s.Canaries[i].Key) {
				s.Extensions = append(s.Extensions, Extension{Key: change.Key, AddsAccess: true})
			}
			if s.Canaries[i].addMonitoring(change, isCreated || commit.Earlier[change.Key]) {
				s.Extensions = append(s.Extensions, Extension{Key: change.Key})
			}
		}
	}
	s.Extensions = slices.DeleteFunc(s.Extensions, func(e Extension) bool { return commit.Earlier[e.Key] })

	for i := range s.Canaries {
		if err := s.Canaries[i].addForeignMonitors(ctx, in); err != nil {
			return Stage{}, err
		}
		s.Warnings = append(s.Warnings, s.Canaries[i].planDeferredMetrics()...)
	}
	return s, nil
}

func hasCanary(canaries []Canary, k object.Key) bool {
	return slices.ContainsFunc(canaries, func(c Canary) bool { return c.Key == k })
}

// listEarlyCreations returns the new objects of a commit that precede its canaries. The access
// of a workload that waits for the promotion waits with it.
func listEarlyCreations(in Input, due []Canary, commit Commit) (created []object.Key) {
	waiting := map[object.Key]bool{}
	for _, c := range in.Changes {
		if spec, _ := workload.ReadPods(c.Document); spec != nil && !hasCanary(due, c.Key) && !c.mayPrecedeCanary() {
			waiting[c.Key] = true
		}
	}

	for _, c := range in.Changes {
		if commit.Members[c.Key] && c.mayPrecedeCanary() && !waiting[order.FindConsumer(c.Document)] {
			created = append(created, c.Key)
		}
	}
	return created
}

// mayPrecedeCanary reports whether c creates an object that new pods may need. Objects that
// run once, route or take over traffic, or restrict others can wait.
func (c Change) mayPrecedeCanary() bool {
	k := c.Key
	isWorkflow := hasKind(k, api.WorkflowKind) || (hasKind(k, api.ConfigMap) && strings.HasPrefix(k.Name, api.WorkflowConfigMapPrefix))
	groupWaits := slices.Contains([]string{api.Job.Group, api.Autoscaler.Group, "admissionregistration.k8s.io"}, k.Group)
	kindWaits := reference.IsRoute(k) || slices.Contains([]string{"Pod", "PodDisruptionBudget", "ResourceQuota", "LimitRange", "Source"}, k.Kind)

	return c.Action == Create && !c.IsSuccessor && !isWorkflow && !groupWaits && !kindWaits
}
