package check

import (
	"fmt"
	"maps"
	"slices"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// checkWorkflows reports the steps whose CronJob is missing or cannot be a step.
func checkWorkflows(documents []checked) (found []Finding) {
	if !slices.ContainsFunc(documents, func(g checked) bool { return api.WorkflowKind.Is(g.object) }) {
		return nil
	}
	state := stateOf(documents)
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
				}
			}
		}
	}
	return found
}
