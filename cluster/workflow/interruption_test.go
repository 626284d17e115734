package workflow

import (
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func TestSuccessNeedsEvidenceOnKubernetes(t *testing.T) {
	for name, c := range map[string]struct {
		confirmed, refusal string
		restarts           int32
		want               api.RunPhase
	}{
		"removed after it was seen": {confirmed: "0", want: api.RunSucceeded},
		"removed unseen":            {confirmed: "1", want: api.RunRunning},
		"removed too often":         {restarts: maxRestarts, want: api.RunFailed},
		"replacement is refused":    {refusal: "quota", want: api.RunFailed},
	} {
		// Of two pods, only that of index 1 remains.
		pod := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodSucceeded}}
		pod.Labels = map[string]string{batchv1.ControllerUidLabel: "a"}
		pod.Annotations = map[string]string{batchv1.JobCompletionIndexAnnotation: "1"}

		in := buildDiamond(api.RunRunning, "Running Pending Pending Pending", "Complete suspended suspended suspended")
		in.confirmsSuccess = true
		in.pods = []*corev1.Pod{pod}
		in.jobs["a"].Status.Succeeded = 2
		in.restartRefusals = map[string]string{"a": c.refusal}
		in.workflow.Status.Runs[0].Steps[0].Confirmed = c.confirmed
		in.workflow.Status.Runs[0].Steps[0].Restarts = c.restarts

		p := plan(in)
		got := p.status.Runs[0].Steps[0].Phase
		if got != c.want || (len(p.restart) == 1) != (c.want == api.RunRunning) {
			t.Errorf("%s: got %s and %d restarts, want %s", name, got, len(p.restart), c.want)
		}
	}
}
