package apply

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/render/annotation"
)

// A TTL removes a Job together with the evidence of how it ended. So a Run that waits for
// a Job creates it without its TTL, and sets that in the commit that records the result.

// withholdTTL returns a change without the TTL of a Job whose result is still unknown.
func (r *Run) withholdTTL(o ObjectPlan) (_ ObjectPlan, err error) {
	result := record.FindResult(r.journal.next.Journal, o.Key, "")
	hasTTL := o.Action != Replace && findJobTTL(o.baseObject()) != nil
	if result == nil || result.Verdict == api.VerdictPassed || hasTTL || findJobTTL(o.Object) == nil {
		return o, nil
	}

	tree := o.Object.Tree()
	unstructured.RemoveNestedField(tree, "spec", "ttlSecondsAfterFinished")
	o.Object, err = object.FromTree(tree)
	return o, err
}

func setJobTTL(tree map[string]any, seconds int32) (object.Object, error) {
	if err := unstructured.SetNestedField(tree, int64(seconds), "spec", "ttlSecondsAfterFinished"); err != nil {
		return object.Object{}, err
	}
	return object.FromTree(tree)
}

// recordJobs returns the step that records how the expiring Jobs among keys have ended.
func (r *Run) recordJobs(keys []object.Key) once {
	var jobs []ObjectPlan
	for _, o := range r.Plan.Objects {
		if o.Action != Delete && o.isExpiring() && slices.Contains(keys, o.Key) {
			jobs = append(jobs, o)
		}
	}

	return func(ctx context.Context) error {
		if len(jobs) == 0 {
			return nil
		}
		return retryStale(func() error { return r.commitResults(ctx, jobs) })
	}
}

func (r *Run) commitResults(ctx context.Context, jobs []ObjectPlan) error {
	current, err := r.journal.read(ctx)
	if err != nil {
		return err
	}

	spec := current.CopySpec()
	var changes []ObjectPlan
	for _, o := range jobs {
		live, err := request.Get(ctx, r.client, o.Key)
		if err != nil {
			return err
		}
		result, isKnown := r.findResult(current, o, live)
		if !isKnown {
			continue
		}
		record.SetResult(&spec.Journal, result)

		// A failed Job that is not retried stays, like a failed hook.
		stays := result.Verdict == api.VerdictFailed && r.options.Hooks != nil && r.options.Hooks.NoRetry
		if !live.IsZero() && findJobTTL(live) == nil && result.TTL != nil && !stays {
			change, err := planTTL(live, *result.TTL)
			if err != nil {
				return err
			}
			changes = append(changes, change)
		}
	}

	record.DropPassedJobs(&spec)
	_, err = r.journal.amend(ctx, current, spec, changes)
	return err
}

// findResult returns a Job's entry in the journal, if the Job is known to have ended.
func (r *Run) findResult(current *record.Release, o ObjectPlan, live object.Object) (_ api.JobResult, isKnown bool) {
	planned := record.FindResult(r.journal.next.Journal, o.Key, "")
	result := *cmp.Or(record.FindResult(current.Spec.Journal, o.Key, ""), planned, &api.JobResult{Key: o.Key})

	switch seen := r.jobs[o.Key]; {
	case !live.IsZero() && (!current.Holds(live) || annotation.SkipsWait(live)):
		return result, false
	case !live.IsZero():
		result.Verdict = converge.FindVerdict(converge.Of(live, converge.View{}))
	case planned != nil && planned.Run != result.Run, seen.Reason == wait.ReasonVanished:
		return result, false
	case o.NoWait && o.Action != Keep: // see planJobResults
		result.Verdict = api.VerdictPassed
	default:
		result.Verdict = converge.FindVerdict(seen)
	}
	return result, result.Verdict != api.VerdictUnknown
}

func planTTL(live object.Object, seconds int32) (ObjectPlan, error) {
	applied, err := ownership.ExtractApplied(api.Job, live, api.ManagerApply)
	if err != nil {
		return ObjectPlan{}, err
	}

	doc, err := setJobTTL(applied, seconds)
	return ObjectPlan{Key: live.Key(), Action: Update, Base: newBase(live), Object: doc}, err
}
