package run

import (
	"cmp"
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/render/annotation"
)

// A TTL removes a Job together with the evidence of how it ended. So a Job is written without its
// TTL, and gets that in the commit that records its result.

// recordJobs records how the expiring Jobs of a wait have ended.
func (r *session) recordJobs(ctx context.Context, s plan.Step) error {
	jobs := slices.DeleteFunc(slices.Clone(r.plan.Objects), func(o plan.ObjectPlan) bool { return !slices.Contains(s.Jobs, o.Key) })
	isUnawaited := r.options.NoWait && s.Phase == plan.PhaseWait
	return journal.RetryStale(func() error { return jobRecorder{r, isUnawaited}.commitResults(ctx, jobs) })
}

// jobRecorder writes the results of Jobs into the journal.
type jobRecorder struct {
	*session
	// isUnawaited gives the Jobs that the Run has written their TTL even without a result.
	isUnawaited bool
}

func (r jobRecorder) commitResults(ctx context.Context, jobs []plan.ObjectPlan) error {
	current, err := r.journal.Read(ctx)
	if err != nil {
		return err
	}

	spec := current.CopySpec()
	var changes []plan.Write
	for _, o := range jobs {
		live, err := request.Get(ctx, r.client, o.Key)
		if err != nil {
			return err
		}
		result, isKnown := r.findResult(current, o, live)
		if isKnown {
			record.SetResult(&spec.Journal, result)
		} else if !r.isUnawaited || !o.Action.IsWrite() {
			continue
		}

		// A failed Job that is not retried stays, like a failed hook.
		stays := result.Verdict == api.VerdictFailed && r.isResumable()
		if !live.IsZero() && manifest.FindJobTTL(live) == nil && result.TTL != nil && !stays {
			change, err := planTTL(live, *result.TTL)
			if err != nil {
				return err
			}
			changes = append(changes, change)
		}
	}

	record.DropPassedJobs(&spec)
	_, err = r.journal.Amend(ctx, current, spec, changes)
	return err
}

// findResult returns a Job's entry in the journal, if the Job is known to have ended.
func (r jobRecorder) findResult(current *record.Release, o plan.ObjectPlan, live object.Object) (_ api.JobResult, isKnown bool) {
	planned := record.FindResult(r.journal.Next.Journal, o.Key, "")
	result := *cmp.Or(record.FindResult(current.Spec.Journal, o.Key, ""), planned, &api.JobResult{Key: o.Key})

	switch seen := r.jobs[o.Key]; {
	case !live.IsZero() && (!current.Holds(live) || annotation.SkipsWait(live)):
		return result, false
	case !live.IsZero():
		result.Verdict = converge.FindVerdict(converge.Of(live, converge.View{}))
	case planned != nil && planned.Run != result.Run, seen.Reason == wait.ReasonVanished:
		return result, false
	case !r.isAwaited(o.Key) && o.Action != plan.Keep: // the plan has seen it pass
		result.Verdict = api.VerdictPassed
	default:
		result.Verdict = converge.FindVerdict(seen)
	}
	return result, result.Verdict != api.VerdictUnknown
}

func planTTL(live object.Object, seconds int32) (plan.Write, error) {
	applied, err := ownership.ExtractApplied(api.Job, live, api.ManagerApply)
	if err != nil {
		return plan.Write{}, err
	}

	doc, err := manifest.SetJobTTL(applied, seconds)
	return plan.Write{Key: live.Key(), Action: plan.Update, Base: plan.NewBase(live), Object: doc}, err
}

func (r jobRecorder) isAwaited(k object.Key) bool {
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return slices.Contains(s.Ready, k) })
}
