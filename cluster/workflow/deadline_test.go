package workflow

import (
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
)

func TestStartDeadline(t *testing.T) {
	const initRuns = `status: {phase: Pending, initContainerStatuses: [{name: i, state: {running: {}}}]}`
	for name, c := range map[string]struct{ pod, failure string }{
		"unschedulable":  {`status: {phase: Pending, conditions: [{type: PodScheduled, status: "False", message: no cpu}]}`, "no cpu"},
		"running":        {`status: {phase: Running}`, ""},
		"init container": {`spec: {initContainers: [{name: i}]}, ` + initRuns, ""},
		"only a sidecar": {`spec: {initContainers: [{name: i, restartPolicy: Always}]}, ` + initRuns, "still pending"},
		"retry delay":    {`status: {phase: Failed}`, ""},
		"no further pod": {`status: {phase: Succeeded}`, "has created no pod"},
	} {
		t.Run(name, func(t *testing.T) {
			in := buildDiamond(api.RunRunning, "Running Pending Pending Pending", "active suspended suspended suspended")
			pod := &corev1.Pod{}
			if err := yaml.Unmarshal([]byte("{"+c.pod+"}"), pod); err != nil {
				t.Fatal(err)
			}
			pod.Labels = map[string]string{batchv1.ControllerUidLabel: "a"}
			pod.CreationTimestamp = *stampTime(in.now)
			in.pods = []*corev1.Pod{pod}
			in.workflow.Status = plan(in).status

			in.now = in.now.Add(defaultStartTimeout)
			if step := plan(in).status.Runs[0].Steps[0]; step.Phase != api.RunRunning {
				t.Fatalf("before the deadline: got %+v", step)
			}

			in.now = in.now.Add(time.Second)
			step := plan(in).status.Runs[0].Steps[0]
			if (step.Phase == api.RunFailed) != (c.failure != "") || !strings.Contains(step.Message, c.failure) {
				t.Errorf("got %+v, want the failure %q", step, c.failure)
			}
		})
	}
}
