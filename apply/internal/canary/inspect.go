package canary

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// MaxAbsence is how long an apply may be away before the step of its canary starts over.
const MaxAbsence = time.Minute

// Describe returns the step and state of a live Deployment's canary, or "" if it has none.
func Describe(live object.Object) string {
	if s := ReadState(live); s != nil {
		return alerting.CleanText(s.Message)
	}
	return ""
}

// IsAbandoned reports whether a live Deployment has a canary that no apply is
// evaluating at now: its heartbeat has stopped, or it has none and its step is overdue.
func IsAbandoned(live object.Object, now time.Time) bool {
	s := ReadState(live)
	if s == nil {
		return false
	}
	if last, ok := ReadHeartbeat(live); ok {
		return now.Sub(last) > MaxSilence
	}
	return now.Sub(s.Due) > MaxAbsence
}

// ReadPods returns the new pods of a Deployment's canary.
func ReadPods(ctx context.Context, c api.Client, deployment object.Key) ([]*corev1.Pod, error) {
	live, err := c.Get(ctx, deployment)
	if err != nil {
		return nil, err
	}
	return ListPods(ctx, c, live)
}
