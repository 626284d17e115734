package api

import (
	"crypto/sha256"
	"fmt"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AnnotationHeld marks work that was unfinished in a backup, and so may have finished
// since. A restore sets it. Removing it resumes a Pod, a Job or a run.
//
//   - A Pod that has it starts no container, and a Job no pod.
//   - On a Workflow it names the attempt that is held; see [FormatRunHold].
//   - On a Deployment it names the state of the canary that is held; see [FormatCanaryHold].
//   - On a Source it is the generation in which the restore suspended its rollout.
//
// The controllers remove it from the Jobs of a resumed run, and from the pods of a
// resumed Job.
const AnnotationHeld = "writ.dev/held"

// HoldNotCompared is the first reason for which a claim has AnnotationHeld. The server
// replaces or removes it within seconds.
const HoldNotCompared = "the nodes have not been checked for newer data yet"

// HeldAbandon is a suffix for a Workflow's AnnotationHeld that fails the held attempt.
const HeldAbandon = "/abandon"

// MessageHeld is the status message of held work.
const MessageHeld = "held after a restore, because it may have run since the backup; see 'writ status'"

const runHoldFormat = "%d.%d"

// IsHeld reports whether a Job or Pod with these annotations is held.
func IsHeld(annotations map[string]string) bool { return annotations[AnnotationHeld] != "" }

// FormatRunHold returns the AnnotationHeld that holds one attempt of a run.
func FormatRunHold(run, attempt int64) string { return fmt.Sprintf(runHoldFormat, run, attempt) }

// FindHeldRun returns the number of a Workflow's held run, which is active or requested.
func FindHeldRun(w *Workflow) (run int64, isHeld bool) {
	var attempt int64
	value := w.Annotations[AnnotationHeld]
	if _, err := fmt.Sscanf(value, runHoldFormat, &run, &attempt); err != nil || value != FormatRunHold(run, attempt) {
		return 0, false
	}
	if len(w.Status.Runs) == 0 {
		return run, true
	}

	latest := w.Status.Runs[0]
	switch {
	case run != latest.Number:
		return run, run > latest.Number
	case attempt != latest.Attempt:
		return run, attempt > latest.Attempt
	}
	return run, latest.Phase.IsActive()
}

// FormatCanaryHold returns the AnnotationHeld that holds a Deployment's canary in its
// present state, or "" if it has none. An apply that continues or ends the canary
// changes that state, and so ends the hold.
func FormatCanaryHold(deployment *metav1.ObjectMeta) string {
	state := deployment.Annotations[AnnotationCanaryState] + deployment.Labels[LabelCanaryHeartbeat]
	if state == "" {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(state)))
}

// IsCanaryHeld reports whether a restore holds a Deployment's canary.
func IsCanaryHeld(deployment *metav1.ObjectMeta) bool {
	return IsHeld(deployment.Annotations) && deployment.Annotations[AnnotationHeld] == FormatCanaryHold(deployment)
}

// IsRolloutHeld reports whether a Source is still as a restore has suspended it.
func IsRolloutHeld(s *Source) bool {
	return s.Spec.Suspend && s.Annotations[AnnotationHeld] == strconv.FormatInt(s.Generation, 10)
}

// CheckClaimHold fails if a PersistentVolumeClaim has AnnotationHeld, whose value is then
// the reason. Such a claim gets no new volume, and no further pod mounts it.
func CheckClaimHold(claim *metav1.ObjectMeta) error {
	if !IsHeld(claim.Annotations) {
		return nil
	}
	return fmt.Errorf("the claim is held after a restore: %s; to use the claim without any newer data, run 'kubectl annotate pvc %s -n %s %s-'",
		claim.Annotations[AnnotationHeld], claim.Name, claim.Namespace, AnnotationHeld)
}
