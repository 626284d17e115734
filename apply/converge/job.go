package converge

import (
	"cmp"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// job has failed as soon as that is certain, but is done only when its pods have stopped.
func job(o object.Object, v View) (Status, error) {
	j, err := api.Decode[batchv1.Job](o)
	if err != nil {
		return Status{}, err
	}
	conditions := map[batchv1.JobConditionType]*batchv1.JobCondition{}
	for i, c := range j.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			conditions[c.Type] = &j.Status.Conditions[i]
		}
	}
	progress := count(j.Status.Succeeded, orOne(j.Spec.Completions), "succeeded")
	if c := conditions[batchv1.JobComplete]; c != nil {
		if c.Reason == batchv1.JobReasonSuccessPolicy {
			progress += ", which meets its successPolicy"
		}
		return Status{Done, reasonComplete, progress}, nil
	}
	if c := cmp.Or(conditions[batchv1.JobFailed], conditions[batchv1.JobFailureTarget]); c != nil {
		s := Status{Failed, c.Reason, "the job failed: " + c.Message}
		if indexes := j.Status.FailedIndexes; indexes != nil && *indexes != "" {
			s.Message += " (failed indexes: " + *indexes + ")"
		}
		if c.Reason == batchv1.JobReasonPodFailurePolicy {
			return s, nil // It names the pod; other failed pods are not the cause.
		}
		return v.because(s, v.below(o.Meta().UID, "", "Pod")), nil
	}
	switch {
	case conditions[batchv1.JobSuccessCriteriaMet] != nil:
		return Status{Moving, "Running", progress + "; stopping the remaining pods"}, nil
	case conditions[batchv1.JobSuspended] != nil:
		return Status{Done, "Suspended", "suspended"}, nil // as its spec says
	case api.IsHeld(j.Annotations):
		return Status{Moving, "Held", api.MessageHeld}, nil
	}

	pods := slices.DeleteFunc(slices.Clone(v.below(o.Meta().UID, "", "Pod")), isDisrupted)
	return v.because(Status{Moving, "Running", progress}, pods), nil
}

// isDisrupted reports whether the cluster has stopped a pod, which says nothing about its Job.
func isDisrupted(o object.Object) bool {
	pod, err := api.Decode[corev1.Pod](o)
	return err == nil && podstate.FindDisruption(pod) != nil
}

const reasonComplete = "Complete"

// FindVerdict returns how a Job with the status s has ended.
func FindVerdict(s Status) api.Verdict {
	switch {
	case s.State == Failed:
		return api.VerdictFailed
	case s.State == Done && s.Reason == reasonComplete:
		return api.VerdictPassed
	}
	return api.VerdictUnknown
}

// isFinishedJob reports whether o has a result, which counts even while its TTL removes it.
func isFinishedJob(o object.Object) bool {
	if !api.Job.Is(o) {
		return false
	}
	s, err := job(o, View{})
	return err == nil && FindVerdict(s) != api.VerdictUnknown
}
