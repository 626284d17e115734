package job

import (
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A Job's outcome is final once it has the condition FailureTarget or
// SuccessCriteriaMet. Failed or Complete follows when its pods have stopped.

// findOutcome returns the condition that announces the Job's end, or nil.
func (p *decision) findOutcome() *batchv1.JobCondition {
	return findTrue(&p.status, batchv1.JobSuccessCriteriaMet, batchv1.JobFailureTarget)
}

// applyFailJob must see each failed pod no later than the step that counts it.
func (p *decision) applyFailJob(in input, ended []pod) {
	for _, q := range ended {
		if action, match := matchFailurePolicy(in.job, q); action == batchv1.PodFailurePolicyActionFailJob && q.phase() != corev1.PodSucceeded {
			p.condition(in, batchv1.JobFailureTarget, corev1.ConditionTrue, batchv1.JobReasonPodFailurePolicy, match)
			return
		}
	}
}

// evaluate announces the Job's end if a limit or a goal is reached. held are
// failed pods that the status does not include yet.
func (p *decision) evaluate(in input, active, held []pod) {
	fail := func(reason, message string) {
		p.condition(in, batchv1.JobFailureTarget, corev1.ConditionTrue, reason, message)
	}
	succeed := func(reason, message string) {
		p.condition(in, batchv1.JobSuccessCriteriaMet, corev1.ConditionTrue, reason, message)
	}
	spec, failures := &in.job.Spec, p.status.Failed
	for _, q := range active {
		failures += restartsOf(q.Pod)
	}
	for _, q := range held {
		if isCountedFailure(in.job, q) {
			failures++
		}
	}
	succeeded, failedIndexes := p.countSucceeded(in.job), p.failed.Len()
	switch rule := p.matchSuccessPolicy(in.job); {
	case spec.BackoffLimit != nil && failures > *spec.BackoffLimit:
		fail(batchv1.JobReasonBackoffLimitExceeded, "Job has reached the specified backoff limit")
	case spec.MaxFailedIndexes != nil && failedIndexes > int(*spec.MaxFailedIndexes):
		fail(batchv1.JobReasonMaxFailedIndexesExceeded, "Job has more failed indexes than maxFailedIndexes allows")
	case failedIndexes > 0 && failedIndexes+succeeded >= int(*spec.Completions):
		fail(batchv1.JobReasonFailedIndexes, "Job has failed indexes")
	case rule >= 0:
		succeed(batchv1.JobReasonSuccessPolicy, fmt.Sprintf("Matched rules at index %d", rule))
	case spec.Completions != nil && succeeded >= int(*spec.Completions):
		succeed(batchv1.JobReasonCompletionsReached, "Reached expected number of succeeded pods")
	case spec.Completions == nil && succeeded > 0 && len(active) == 0:
		succeed(batchv1.JobReasonCompletionsReached, "A pod has succeeded and all others have terminated")
	case spec.ActiveDeadlineSeconds != nil:
		if left := time.Duration(*spec.ActiveDeadlineSeconds)*time.Second - in.now.Sub(p.status.StartTime.Time); left > 0 {
			p.wait(left)
		} else {
			fail(batchv1.JobReasonDeadlineExceeded, "Job was active longer than specified deadline")
		}
	}
}

// finish stops the remaining pods, and then sets the final condition. A pod on a
// lost node may terminate forever, so only podReplacementPolicy Failed waits for it.
func (p *decision) finish(in input, pods census, outcome batchv1.JobCondition) {
	failing := outcome.Type == batchv1.JobFailureTarget
	p.deletePods(pods.active)
	for _, q := range p.delete {
		if failing && q.tracked() && isCountedFailure(in.job, q) {
			p.status.Failed++
		}
	}
	isAwaited := func(q pod) bool { return replacesOnlyFailed(in.job) || p.awaitReport(in, q) }
	if p.backlog || len(pods.active) > 0 || slices.ContainsFunc(pods.terminating, isAwaited) {
		return
	}
	if failing {
		p.condition(in, batchv1.JobFailed, corev1.ConditionTrue, outcome.Reason, outcome.Message)
		p.event, p.eventType, p.message = outcome.Reason, corev1.EventTypeWarning, outcome.Message
		return
	}
	p.status.CompletionTime = new(stamp(in.now))
	p.condition(in, batchv1.JobComplete, corev1.ConditionTrue, outcome.Reason, outcome.Message)
	p.event, p.eventType, p.message = "Completed", corev1.EventTypeNormal, "Job completed"
}

// minScheduledLifetime lets a CronJob record the success of a Job whose TTL is zero.
const minScheduledLifetime = 5 * time.Second

// expire removes the Job when it is over for long enough.
func (p *decision) expire(in input, over *batchv1.JobCondition) {
	ttl := in.job.Spec.TTLSecondsAfterFinished
	if ttl == nil {
		return
	}

	lifetime := time.Duration(*ttl) * time.Second
	if owner := metav1.GetControllerOfNoCopy(in.job); owner != nil && owner.Kind == "CronJob" {
		lifetime = max(lifetime, minScheduledLifetime)
	}

	left := lifetime - in.now.Sub(over.LastTransitionTime.Time)
	if left <= 0 {
		p.remove = true
		return
	}
	p.wait(left)
}
