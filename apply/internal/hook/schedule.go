package hook

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// Input is what the schedule of an apply or a rollback is computed from.
type Input struct {
	Release Release
	// Hooks are the hooks among the planned documents, in running order.
	Hooks []Document
	// Rollback is the revision that the plan restores, or zero.
	Rollback int64
	// RepeatsRevision says that the plan only restores the current revision.
	RepeatsRevision bool
	// HasChanges says that the plan changes an object or the document of a hook.
	HasChanges bool
	// IsFromHelm says that Helm has installed the objects, and so has run the install hooks.
	IsFromHelm bool
	// IsRenamed says that the release was installed under another name.
	IsRenamed bool
}

// Schedule says which hooks run, and when.
type Schedule struct {
	// Due are the hooks that run in any stage, in running order.
	Due []Document
	// Before and After are the stages on either side of the commit.
	Before, After []Stage
	// IsInstalling says that the post-install hooks have yet to succeed.
	IsInstalling bool
}

// Stage is the hooks of one phase and weight.
type Stage struct {
	Phase  Phase
	Weight int
	// Hooks are indexes into [Schedule.Due].
	Hooks []int
}

// ScheduleApply returns the hooks that an apply or a rollback runs.
func ScheduleApply(ctx context.Context, r Reader, in Input) (Schedule, error) {
	t, err := in.findTrigger(ctx, r)
	if err != nil {
		return Schedule{}, err
	}

	s := Schedule{IsInstalling: t.event == annotation.Install || in.Release.Spec.Installing}
	if t.event == "" {
		return s, nil
	}

	for _, d := range in.Hooks {
		isOwed := (s.IsInstalling && slices.Contains(d.After, annotation.Install)) || in.isUnfinished(d)
		runsBefore := !t.isCommitted && slices.Contains(d.Before, t.event)
		runsAfter := isOwed || slices.Contains(d.After, t.event)

		if runsBefore {
			s.Before = appendToStages(s.Before, PreApply, d.Weight, len(s.Due))
		}
		if runsAfter {
			s.After = appendToStages(s.After, PostApply, d.Weight, len(s.Due))
		}
		if runsBefore || runsAfter {
			s.Due = append(s.Due, d)
		}
	}
	return s, nil
}

// appendToStages adds a hook to the last stage, or to a new stage if the weights differ.
func appendToStages(stages []Stage, phase Phase, weight, index int) []Stage {
	if n := len(stages); n == 0 || stages[n-1].Weight != weight {
		stages = append(stages, Stage{Phase: phase, Weight: weight})
	}

	last := &stages[len(stages)-1]
	last.Hooks = append(last.Hooks, index)
	return stages
}

// trigger is the reason for which hooks run.
type trigger struct {
	// event is empty if no hook runs.
	event annotation.Event
	// isCommitted says that the revision exists already, so only its post-apply hooks remain.
	isCommitted bool
}

func (in Input) findTrigger(ctx context.Context, r Reader) (trigger, error) {
	current := in.Release.Spec
	isSettled := current.PendingHooks == "" && !in.Release.IsIncomplete
	t := trigger{event: annotation.Upgrade}
	revision := current.Revision + 1
	rollback := in.Rollback

	switch {
	case in.RepeatsRevision && in.Release.isPending(PostApply):
		t.isCommitted = true
		revision = current.Revision
		rollback = current.Rollback
	case in.RepeatsRevision, isSettled && !in.HasChanges:
		return trigger{}, nil
	}

	if rollback > 0 {
		t.event = annotation.Rollback
		return t, nil
	}

	isFirst, err := startsFromNothing(ctx, r, current, revision)
	if isFirst && !in.IsFromHelm && !in.IsRenamed {
		t.event = annotation.Install
	}
	return t, err
}

// startsFromNothing reports whether a revision, the current or the next, is the release's first
// or follows a revision without documents. An unfinished deletion leaves such a revision.
func startsFromNothing(ctx context.Context, r Reader, current api.ReleaseSpec, revision int64) (bool, error) {
	emptyDigest := render.FromObjects(nil).Digest

	switch {
	case revision == 1:
		return true, nil
	case revision > current.Revision:
		return current.Digest == emptyDigest, nil
	case !current.Installing:
		return false, nil
	}

	history, err := r.ListRevisions(ctx)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(history, func(earlier Revision) bool {
		return earlier.Number == revision-1 && earlier.Digest == emptyDigest
	}), nil
}
