package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// checkWorkflows reports the steps whose CronJob is missing, cannot be a step or runs no pods.
func checkWorkflows(documents []checked) (found []Finding) {
	if !slices.ContainsFunc(documents, func(g checked) bool { return api.WorkflowKind.Is(g.object) }) {
		return nil
	}
	state, sharers, reported := stateOf(documents), countConcurrentSteps(documents), map[object.Key]bool{}
	for _, g := range documents {
		if !g.good || !api.WorkflowKind.Is(g.object) {
			continue
		}
		w, err := api.Decode[api.Workflow](g.object)
		if err != nil {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(w.Spec.Steps)) {
			key := api.CronJob.Key(w.Namespace, w.Spec.Steps[name].CronJob)
			report := func(s Severity, code, hint, message string) {
				found = append(found, finding(s, g.object.Key(), g.origin, api.Problem{Code: code, Path: api.FieldPath(".spec.steps", name) + ".cronJob", Hint: hint, Message: message}))
			}
			if o, exists := state.Get(key); !exists { // it may be in the cluster already
				report(Warning, api.CodeNotFound, "name a suspended CronJob of the Workflow's namespace", fmt.Sprintf("CronJob %s/%s does not exist in these documents", key.Namespace, key.Name))
			} else if c, err := api.Decode[batchv1.CronJob](o); err == nil {
				if err := api.ValidateStepTemplate(c); err != nil {
					report(Error, api.CodeInvalid, "", err.Error())
				} else if n := sharers[key]; !reported[key] && n > min(*cmp.Or(c.Spec.SuccessfulJobsHistoryLimit, new(int32(3))), *cmp.Or(c.Spec.FailedJobsHistoryLimit, new(int32(1)))) {
					reported[key] = true
					report(Error, api.CodeInvalid, fmt.Sprintf("set its successfulJobsHistoryLimit and failedJobsHistoryLimit to %d or more", n),
						fmt.Sprintf("%d steps share CronJob %s and can finish together, so its history limits could delete a Job before the result is recorded", n, c.Name))
				}
				if n := c.Spec.JobTemplate.Spec.Parallelism; n != nil && *n == 0 {
					report(Warning, api.CodeInvalid, "set it to 1 or more", fmt.Sprintf("CronJob %s has parallelism 0, so the step never starts a pod", c.Name))
				}
			}
		}
	}
	return found
}

// countConcurrentSteps bounds, for each CronJob, how many of its Jobs can have results that
// are not recorded yet. A step starts only when the results in its after are recorded, so
// it takes the place of one of those steps.
func countConcurrentSteps(documents []checked) map[object.Key]int32 {
	counts := map[object.Key]int32{}
	for _, g := range documents {
		if !g.good || !api.WorkflowKind.Is(g.object) {
			continue
		}
		w, err := api.Decode[api.Workflow](g.object)
		if err != nil {
			continue
		}
		replaced := map[string]bool{}
		for _, name := range slices.Sorted(maps.Keys(w.Spec.Steps)) {
			s := w.Spec.Steps[name]
			if i := slices.IndexFunc(s.After, func(a string) bool { return !replaced[a] && w.Spec.Steps[a].CronJob == s.CronJob }); i >= 0 {
				replaced[s.After[i]] = true
			} else {
				counts[api.CronJob.Key(w.Namespace, s.CronJob)]++
			}
		}
	}
	return counts
}
