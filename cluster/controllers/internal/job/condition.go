package job

import (
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func (p *decision) suspend(in input, active []pod) {
	p.deletePods(active)
	p.status.StartTime = nil
	if c := condition(&p.status, batchv1.JobSuspended); c == nil || c.Status != corev1.ConditionTrue {
		p.condition(in, batchv1.JobSuspended, corev1.ConditionTrue, "JobSuspended", "Job suspended")
		p.event, p.eventType, p.message = "Suspended", corev1.EventTypeNormal, "Job suspended"
	}
}

func (p *decision) resume(in input) {
	if c := condition(&p.status, batchv1.JobSuspended); c != nil && c.Status == corev1.ConditionTrue {
		p.condition(in, batchv1.JobSuspended, corev1.ConditionFalse, "JobResumed", "Job resumed")
		p.event, p.eventType, p.message = "Resumed", corev1.EventTypeNormal, "Job resumed"
	}
	if p.status.StartTime == nil {
		t := stamp(in.now)
		p.status.StartTime = &t
	}
}

func (p *decision) condition(in input, t batchv1.JobConditionType, st corev1.ConditionStatus, reason, message string) {
	now := stamp(in.now)
	c := batchv1.JobCondition{Type: t, Status: st, Reason: reason, Message: message, LastProbeTime: now, LastTransitionTime: now}
	if have := condition(&p.status, t); have != nil {
		*have = c
		return
	}
	p.status.Conditions = append(p.status.Conditions, c)
}

func condition(s *batchv1.JobStatus, t batchv1.JobConditionType) *batchv1.JobCondition {
	for i := range s.Conditions {
		if s.Conditions[i].Type == t {
			return &s.Conditions[i]
		}
	}
	return nil
}

// findTrue returns the first of these conditions that is true, or nil.
func findTrue(s *batchv1.JobStatus, types ...batchv1.JobConditionType) *batchv1.JobCondition {
	for _, t := range types {
		if c := condition(s, t); c != nil && c.Status == corev1.ConditionTrue {
			return c
		}
	}
	return nil
}

// finished returns the condition that says the Job is over, or nil.
func finished(job *batchv1.Job) *batchv1.JobCondition {
	return findTrue(&job.Status, batchv1.JobComplete, batchv1.JobFailed)
}

func stamp(t time.Time) metav1.Time { return metav1.NewTime(t.UTC().Truncate(time.Second)) }
