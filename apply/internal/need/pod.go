package need

import (
	"sync"

	security "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
)

// PodSecurity names the need whose findings replace the API server's own warnings.
const PodSecurity = "pod-security"

var getEvaluator = sync.OnceValue(func() policy.Evaluator {
	evaluator, _ := policy.NewEvaluator(policy.DefaultChecks(), nil) // the default checks are valid
	return evaluator
})

// checkPodSecurity requires that a namespace's Pod Security level admits a workload's pods.
func checkPodSecurity(in Input, o Object) []Finding {
	template, _ := api.PodTemplate(o.Object)
	if template == nil {
		return nil
	}

	level := in.Facts.FindPodSecurity(o.Namespace())
	if !level.IsKnown() {
		level.Value.Level = security.LevelRestricted
	}

	result := policy.AggregateCheckResults(getEvaluator().EvaluatePod(level.Value, &template.ObjectMeta, &template.Spec))
	switch {
	case result.Allowed:
		return nil
	case !level.IsKnown():
		return reportUnknown(level.Unknown, "if you know the level, "+hintState("podSecurity: LEVEL"), "Pod Security admits its pods")
	}

	fix := "remove these settings from its pods"
	if level.Value.Level == security.LevelRestricted {
		fix = `give a library app podSecurity: "restricted", or correct its securityContext`
	}
	return reportUnmet(fix, "its pods will be refused: namespace %s enforces Pod Security %s, which forbids %s", o.Namespace(), level.Value.Level, result.ForbiddenDetail())
}

// checkPriorityClass requires the PriorityClass that a workload's pods name.
func checkPriorityClass(in Input, o Object) []Finding {
	template, _ := api.PodTemplate(o.Object)
	if template == nil || template.Spec.PriorityClassName == "" {
		return nil
	}

	name := template.Spec.PriorityClassName
	class := in.Facts.Get(api.PriorityClass.Key("", name))
	switch {
	case !class.IsKnown():
		return reportUnknown(class.Unknown, "", "its pods can start")
	case !class.Value.IsZero():
		return nil
	case name == lower.BatchClass:
		return reportUnmet(lower.HintBatchClass, "batch pods cannot start without the PriorityClass %s", name)
	}
	return reportUnmet("create it, or name another one", "its pods cannot start without the PriorityClass %s", name)
}
