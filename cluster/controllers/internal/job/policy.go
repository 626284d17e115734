package job

import (
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// matchFailurePolicy returns the action of the first rule that a failed pod matches,
// and a description of the match. Without a match the action is Count, or Ignore for
// an interrupted step or hook.
func matchFailurePolicy(job *batchv1.Job, q pod) (batchv1.PodFailurePolicyAction, string) {
	if findBatchDisruption(q.Pod) != nil {
		return batchv1.PodFailurePolicyActionIgnore, ""
	}
	if policy := job.Spec.PodFailurePolicy; policy != nil {
		for i, rule := range policy.Rules {
			if match := matchFailureRule(rule, q); match != "" {
				return rule.Action, fmt.Sprintf("%s matching %s rule at index %d", match, rule.Action, i)
			}
		}
	}
	if q.mustRepeat() {
		return batchv1.PodFailurePolicyActionIgnore, ""
	}
	return batchv1.PodFailurePolicyActionCount, ""
}

func matchFailureRule(rule batchv1.PodFailurePolicyRule, q pod) string {
	if on := rule.OnExitCodes; on != nil && !q.mustRepeat() {
		for _, c := range slices.Concat(q.Status.ContainerStatuses, q.Status.InitContainerStatuses) {
			exit := c.State.Terminated
			if exit == nil || exit.ExitCode == 0 || on.ContainerName != nil && *on.ContainerName != c.Name {
				continue
			}
			if slices.Contains(on.Values, exit.ExitCode) == (on.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn) {
				return fmt.Sprintf("Container %s for pod %s/%s failed with exit code %d", c.Name, q.Namespace, q.Name, exit.ExitCode)
			}
		}
	}
	for _, on := range rule.OnPodConditions {
		if slices.ContainsFunc(q.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == on.Type && c.Status == on.Status }) {
			return fmt.Sprintf("Pod %s/%s has condition %s", q.Namespace, q.Name, on.Type)
		}
	}
	return ""
}

// matchSuccessPolicy returns the position of the first rule that the completed indexes meet, or -1.
func (p *decision) matchSuccessPolicy(job *batchv1.Job) int {
	if job.Spec.SuccessPolicy == nil || p.completed.Len() == 0 {
		return -1
	}
	return slices.IndexFunc(job.Spec.SuccessPolicy.Rules, func(rule batchv1.SuccessPolicyRule) bool {
		if rule.SucceededIndexes == nil {
			return rule.SucceededCount != nil && p.completed.Len() >= int(*rule.SucceededCount)
		}
		required := parseIndexes(job, *rule.SucceededIndexes)
		want := required.Len()
		if rule.SucceededCount != nil {
			want = min(want, int(*rule.SucceededCount))
		}
		return required.Len() > 0 && p.completed.CountCommon(&required) >= want
	})
}
