package workflow

import (
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
)

func TestExplainFailure(t *testing.T) {
	const killed = `containerStatuses: [{name: c, state: {terminated: {exitCode: 137}}}]`
	for text, want := range map[string]string{
		`status: {` + killed + `}`: "pod p: container c exited with code 137",
		`status: {containerStatuses: [{name: c, lastState: {terminated: {exitCode: 137, reason: OOMKilled}}}]}`:                       "pod p: container c ran out of memory (OOMKilled)",
		`status: {conditions: [{type: DisruptionTarget, status: "True", reason: PreemptionByScheduler, message: m}], ` + killed + `}`: "pod p: PreemptionByScheduler: m",
		`status: {phase: Failed, reason: Evicted, message: m}`:                                                                        "pod p: Evicted: m",
		`metadata: {deletionTimestamp: "2000-01-01T00:00:00Z"}, status: {` + killed + `}`:                                             "",
	} {
		var p corev1.Pod
		if err := yaml.Unmarshal([]byte("{"+text+"}"), &p); err != nil {
			t.Fatal(err)
		}
		p.Name, p.Labels = "p", map[string]string{batchv1.ControllerUidLabel: "u"}
		if got := ExplainFailure(api.StepStatus{JobUID: "u"}, []*corev1.Pod{&p}); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
