package controllers_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controllers/internal/job"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

const (
	indexed    = `completionMode: Indexed, `
	indexPath  = `{.metadata.annotations.batch\.kubernetes\.io/job-completion-index}`
	countsPath = `{.metadata.annotations.batch\.kubernetes\.io/job-index-failure-count}/{.metadata.annotations.batch\.kubernetes\.io/job-index-ignored-failure-count}`
	onNode     = `template: {spec: {nodeName: a}}`
)

func createJob(spec string) Step {
	return Create("Job/work", "spec: {template: {"+Pod+"}}", `spec: {template: {spec: {restartPolicy: Never}}}`, "spec: {"+spec+"}")
}

func listPods(ctx context.Context, c *registry.Client) ([]object.Object, error) {
	list, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: "default"})
	return list.Items, err
}

// onIndex takes a step on the pod of an index that has not ended.
func onIndex(index string, step func(ref string) Step) Step {
	return func(ctx context.Context, c *registry.Client) error {
		pods, err := listPods(ctx, c)
		for _, p := range pods {
			if p.Meta().Annotations[batchv1.JobCompletionIndexAnnotation] == index && strings.Contains(string(p.MemberJSON("status")), `"Pending"`) {
				return step("Pod/"+p.Name())(ctx, c)
			}
		}
		return fmt.Errorf("index %s has no pod (%v)", index, err)
	}
}

func exitStatus(code int) string {
	phase := "Failed"
	if code == 0 {
		phase = "Succeeded"
	}
	return fmt.Sprintf(`status: {phase: %s, containerStatuses: [{name: main, state: {terminated: {exitCode: %d}}}]}`, phase, code)
}

func exit(index string, code int) Step {
	return onIndex(index, func(ref string) Step { return Patch(ref, exitStatus(code)) })
}

func wantConditions(want string) Step {
	return Want("Job", `{range .status.conditions[*]}{.type}={.reason} {end}`, want+" ")
}

func wantCounts(want string) Step {
	return Want("Job", `ok={.status.succeeded}[{.status.completedIndexes}] failed={.status.failed}[{.status.failedIndexes}]`, want)
}

func evictAll(ctx context.Context, c *registry.Client) error {
	pods, err := listPods(ctx, c)
	for _, p := range pods {
		if _, err := c.Evict(ctx, "default", p.Name(), registry.DeleteOptions{}); err != nil {
			return err
		}
	}
	return err
}

func TestIndexed(t *testing.T) {
	stray := func(name, annotations string) Step {
		return func(ctx context.Context, c *registry.Client) error {
			o, err := c.Get(ctx, api.Job.Key("default", "work"))
			if err != nil {
				return err
			}
			return Create("Pod/"+name, Pod, fmt.Sprintf(`metadata: {labels: {%s: %q}, annotations: {%s}}`, batchv1.ControllerUidLabel, o.Meta().UID, annotations))(ctx, c)
		}
	}
	Cases{
		"identity": {
			createJob(indexed + `completions: 3, parallelism: 2`),
			Want("Pod", indexPath+` {.metadata.labels.batch\.kubernetes\.io/job-completion-index} {.metadata.generateName} {.spec.hostname} {.spec.containers[0].env[0].name}`,
				"0 0 work-0- work-0 JOB_COMPLETION_INDEX", "1 1 work-1- work-1 JOB_COMPLETION_INDEX"),
			exit("1", 0), exit("2", 0), wantCounts("ok=2[1,2] failed=[]"), exit("0", 1), Advance(10 * time.Second), exit("0", 0),
			wantCounts("ok=3[0-2] failed=1[]"), wantConditions("SuccessCriteriaMet=CompletionsReached Complete=CompletionsReached"),
		},
		"adopted pods without an index of their own": {
			createJob(indexed + `completions: 2, parallelism: 2`),
			stray("none", ""), stray("twin", batchv1.JobCompletionIndexAnnotation+`: "1"`), stray("beyond", batchv1.JobCompletionIndexAnnotation+`: "2"`),
			Want("Pod", "{.metadata.generateName}", "work-0-", "work-1-"), wantCounts("ok=[] failed=[]"),
		},
		"elastic": {
			createJob(indexed + `completions: 4, parallelism: 4`), exit("3", 0), exit("0", 0),
			WantError(Patch("Job", `spec: {completions: 2}`), "parallelism"),
			Patch("Job", `spec: {completions: 2, parallelism: 2}`), wantCounts("ok=1[0] failed=[]"), Want("Pod", indexPath, "0", "1", "3"),
			Patch("Job", `spec: {completions: 4, parallelism: 4}`), Want("Pod", indexPath, "0", "1", "2", "3", "3"),
		},
		"limit per index": {
			createJob(indexed + `completions: 2, parallelism: 2, backoffLimitPerIndex: 1`), Want("Job", "{.spec.backoffLimit}", "2147483647"),
			exit("0", 1), exit("1", 0), Delete("Pod"), Advance(10 * time.Second),
			Want("Pod", countsPath, "1/"), exit("0", 1), wantCounts("ok=1[1] failed=2[0]"), wantConditions("FailureTarget=FailedIndexes Failed=FailedIndexes"),
		},
		"suspension keeps an index's failures": {
			createJob(indexed + `completions: 1, backoffLimitPerIndex: 2`), exit("0", 1), Advance(10 * time.Second),
			Patch("Job", `spec: {suspend: true}`), Patch("Job", `spec: {suspend: false}`), Want("Pod", countsPath, "0/", "1/"),
		},
		"maxFailedIndexes": {
			createJob(indexed + `completions: 4, backoffLimitPerIndex: 0, maxFailedIndexes: 1`), exit("0", 1), exit("1", 1),
			wantCounts("ok=[] failed=2[0,1]"), wantConditions("FailureTarget=MaxFailedIndexesExceeded Failed=MaxFailedIndexesExceeded"),
		},
		"success policy": {
			Create("Node/a", `spec: {}`),
			createJob(indexed + `completions: 5, parallelism: 5, successPolicy: {rules: [{succeededIndexes: "1-3", succeededCount: 2}]}, ` + onNode),
			exit("0", 0), exit("1", 0), exit("2", 1), Want("Job", "{.status.conditions}", ""), exit("3", 0),
			wantConditions("SuccessCriteriaMet=SuccessPolicy"), Want("Job", "{.status.terminating}", "2"), exit("2", 143), exit("4", 143),
			wantConditions("SuccessCriteriaMet=SuccessPolicy Complete=SuccessPolicy"), wantCounts("ok=3[0,1,3] failed=1[]"), Want("Job", "{.status.terminating}", "0"),
		},
	}.Run(t, job.New)
}

func TestFailurePolicy(t *testing.T) {
	const policy = `podFailurePolicy: {rules: [
		{action: Ignore, onPodConditions: [{type: DisruptionTarget}]},
		{action: Count, onExitCodes: {operator: In, values: [1]}},
		{action: Ignore, onExitCodes: {containerName: main, operator: In, values: [1, 2]}},
		{action: %s, onExitCodes: {operator: NotIn, values: [4]}}]}, `
	failJob, failIndex := strings.Join(strings.Fields(fmt.Sprintf(policy, "FailJob")), " "), strings.Join(strings.Fields(fmt.Sprintf(policy, "FailIndex")), " ")
	node, later := Create("Node/a", `spec: {}`), Advance(10*time.Minute)
	wantActive := func(want string) Step { return Want("Job", "{.status.active}/{.status.terminating}", want) }
	Cases{
		"first matching rule": {
			node, createJob(indexed + failJob + `completions: 2, parallelism: 2, ` + onNode), Want("Job", "{.spec.podReplacementPolicy}", "Failed"),
			exit("0", 1), later, exit("0", 2), later, exit("0", 4), later, wantCounts("ok=[] failed=2[]"),
			exit("0", 3), wantConditions("FailureTarget=PodFailurePolicy"), wantActive("/1"),
			exit("1", 0), wantConditions("FailureTarget=PodFailurePolicy Failed=PodFailurePolicy"), wantCounts("ok=[] failed=4[]"),
		},
		"FailIndex": {
			createJob(indexed + failIndex + `completions: 2, backoffLimitPerIndex: 5`), exit("0", 3), exit("1", 2), later,
			Want("Pod", countsPath, "0/", "0/", "0/1"), exit("1", 0), wantCounts("ok=1[1] failed=1[0]"),
		},
		"eviction is ignored, and replaced when the pod has ended": {
			node, createJob(failJob + `backoffLimit: 0, ` + onNode), evictAll, later, wantActive("/1"),
			Patch("Pod", exitStatus(137)), later, wantActive("1/0"), wantCounts("ok=[] failed=[]"),
		},
		"a pod that is deleted at once gets time to report its exit code": {
			node, createJob(failJob + onNode), SetReady("Pod"), DeleteWith("Pod", registry.DeleteOptions{GracePeriodSeconds: new(int64)}), wantActive("/1"),
			Advance(time.Minute), wantActive("1/0"), wantCounts("ok=[] failed=1[]"),
		},
		"the controller's own deletions match no rule": {
			node, createJob(failJob + onNode), Patch("Job", `spec: {suspend: true}`), Patch("Pod", exitStatus(137)), wantConditions("Suspended=JobSuspended"),
		},
		"TerminatingOrFailed": {node, createJob(onNode), Delete("Pod"), wantActive("1/1"), wantCounts("ok=[] failed=1[]")},
		"a lost node does not keep a Job from failing": {
			node, createJob(`activeDeadlineSeconds: 5, ` + onNode), Advance(5 * time.Second), wantConditions("FailureTarget=DeadlineExceeded"),
			later, wantConditions("FailureTarget=DeadlineExceeded Failed=DeadlineExceeded"),
		},
	}.Run(t, job.New)
}

func TestDisruptedBatchPodThatExitsWithZero(t *testing.T) {
	const batch = `backoffLimit: 0, template: {metadata: {annotations: {writ.dev/tier: batch}}}`
	preempt := func(finished string) Step {
		return Patch("Pod", `status: {phase: Succeeded, conditions: [{type: DisruptionTarget, status: "True", lastTransitionTime: "2000-01-01T00:01:00Z"}], `+
			`containerStatuses: [{name: main, state: {terminated: {exitCode: 0, finishedAt: "2000-01-01T`+finished+`Z"}}}]}`)
	}
	later, replaced := Advance(10*time.Minute), Want("Job", "{.status.active}", "1")
	Cases{
		"stopped":                {createJob(batch), preempt("00:01:00"), later, wantCounts("ok=[] failed=[]"), replaced},
		"node's clock is behind": {createJob(batch), preempt("00:00:59"), later, wantCounts("ok=[] failed=[]"), replaced},
		"indexed":                {createJob(indexed + `completions: 1, backoffLimitPerIndex: 0, ` + batch), preempt("00:01:05"), later, wantCounts("ok=[] failed=[]"), replaced},
		"finished before":        {createJob(batch), preempt("00:00:30"), wantCounts("ok=1[] failed=[]")},
		"outside the tier":       {createJob(`backoffLimit: 0`), preempt("00:01:00"), wantCounts("ok=1[] failed=[]")},
	}.Run(t, job.New)
}
