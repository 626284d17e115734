package controllers_test

import (
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controllers/internal/job"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestInterruptedStepOrHook(t *testing.T) {
	disrupt := Patch("Pod", `status: {conditions: [{type: DisruptionTarget, status: "True"}]}`)
	end := func(phase string) Step { return Patch("Pod", `status: {phase: `+phase+`}`) }
	wantRepeat := Steps(Advance(time.Minute), wantCounts("ok=[] failed=[]"), Want("Job", "{.status.active}", "1"))

	cases := Cases{}
	for kind, metadata := range map[string]string{
		"step": "labels: {" + api.LabelWorkflow + ": w}",
		"hook": "annotations: {" + api.AnnotationHookRun + ": r}",
	} {
		start := func(spec string) Step {
			return Steps(createJob("backoffLimit: 0, podReplacementPolicy: Failed, "+spec), Patch("Job", "metadata: {"+metadata+"}"), end("Running"))
		}
		for _, phase := range []string{"Succeeded", "Failed"} {
			cases[kind+" disrupted and "+phase] = []Step{start(""), disrupt, end(phase), wantRepeat}
			cases[kind+" deleted and "+phase] = []Step{start(""), Delete("Pod"), end(phase), wantRepeat}
		}
		cases[kind+" deleted after its success"] = []Step{start(""), end("Succeeded"), Delete("Pod"), wantCounts("ok=1[] failed=[]")}
		cases[kind+" opts out"] = []Step{
			start("podFailurePolicy: {rules: [{action: FailJob, onPodConditions: [{type: DisruptionTarget}]}]}"),
			disrupt, end("Succeeded"), Want("Job", `{.status.conditions[?(@.type=="Failed")].reason}`, "PodFailurePolicy"),
		}
	}
	cases.Run(t, job.New)
}
