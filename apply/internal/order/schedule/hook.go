package schedule

import (
	"context"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// listHooks returns the due hooks of some stages, in the order in which they run.
func listHooks(p inputs, stages []hook.Stage) (hooks []plan.Hook) {
	for _, s := range stages {
		for _, i := range s.Hooks {
			h := p.DueHooks[i]
			h.Weight = s.Weight
			if result := record.FindResult(p.Record.Spec.Journal, h.Key, string(s.Phase)); result != nil {
				h.HasPassed = result.Verdict == api.VerdictPassed && result.Run == identifyRun(p, s).String()
			}
			hooks = append(hooks, h)
		}
	}
	return hooks
}

func identifyRun(p inputs, s hook.Stage) hook.Run {
	revision := p.Record.Spec.Revision
	if !p.RepeatsRevision {
		revision++
	}
	return plan.IdentifyHookRun(p.Ref, p.Given.Digest, revision, plan.Phase(s.Phase))
}

// findStops returns the running hooks of earlier applies that the plan does not resume.
func findStops(ctx context.Context, p inputs) (stops []plan.RunningHook, _ error) {
	result, err := hook.FindStops(ctx, p.HookReader(), buildHookStopInput(ctx, p))
	for _, stop := range result.Stops {
		stops = append(stops, plan.RunningHook(stop))
	}
	p.warnings.Add(result.Warnings...)
	return stops, err
}

func buildHookStopInput(ctx context.Context, p inputs) hook.StopInput {
	in := hook.StopInput{
		Release: p.DescribeForHooks(), Operation: p.ClassifyOperation(), RepeatsRevision: p.RepeatsRevision,
		Orphaned: map[object.Key]bool{}, Ordinary: map[object.Key]bool{},
	}

	for _, s := range slices.Concat(p.Due.Before, p.Due.After) {
		for _, h := range listHooks(p, []hook.Stage{s}) {

			in.Planned = append(in.Planned, hook.Planned{Key: h.Key, Run: identifyRun(p, s), Replaces: h.Replaces})
		}
	}

	for _, it := range p.Items {
		if it.Action == plan.Orphan {
			in.Orphaned[it.Key] = true
		}
		if !it.Document.IsZero() && it.Action != plan.Replace {
			in.Ordinary[it.Key] = true
		}
	}

	switch {
	case p.Forget: // The hooks of an earlier deletion are among the recorded hooks.
	case p.Record.Spec.PendingHooks != string(plan.PhasePostDelete):
		in.DeletionDocuments = slices.Collect(maps.Values(p.Record.Previous))
	default:
		if _, deleted, err := p.ReadHookRevision(ctx, p.Record.Spec.Digest); err != nil {
			p.warnings.Add("it is unknown whether a post-delete hook is still running: " + err.Error())
		} else {
			in.DeletionDocuments = slices.Collect(manifest.All(deleted))
		}
	}
	return in
}
