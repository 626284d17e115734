package podstate_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/podstate"
)

func TestExplainWaitNamesDisruption(t *testing.T) {
	pod := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodFailed}}
	podstate.MarkDisrupted(&pod.Status, corev1.PodReasonTerminationByKubelet, "services needed the cpu", time.Now())
	if got, want := podstate.ExplainWait(pod), "disrupted: services needed the cpu"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
