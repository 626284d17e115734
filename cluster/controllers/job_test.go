package controllers_test

import (
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/controllers/internal/job"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/registry"
)

func TestJob(t *testing.T) {
	create := func(spec string) Step {
		return Create("Job/work", "spec: {template: {"+Pod+"}}", `spec: {template: {spec: {restartPolicy: Never}}}`, "spec: {"+spec+"}")
	}
	wantPods := func(phases ...string) Step { return Want("Pod", "{.status.phase}", phases...) }
	wantFailure := func(reason string) Step {
		return Want("Job", `{.status.conditions[?(@.type=="Failed")].reason}`, reason)
	}
	wantComplete := Want("Job", `{.status.conditions[?(@.type=="Complete")].status}`, "True")
	succeed, fail := Patch("Pod", `status: {phase: Succeeded}`), Patch("Pod", `status: {phase: Failed}`)
	Cases{
		"work queue":          {create(`parallelism: 2`), succeed, wantComplete, wantPods("Succeeded", "Succeeded")},
		"counts outlive pods": {create(""), succeed, Delete("Pod"), wantPods(), Want("Job", "{.status.succeeded}", "1")},
		"deadline":            {create(`activeDeadlineSeconds: 30`), wantFailure(""), Advance(30 * time.Second), wantFailure("DeadlineExceeded"), wantPods()},
		"TTL":                 {create(`ttlSecondsAfterFinished: 30`), succeed, wantComplete, Advance(30 * time.Second), WantNames("Job")},
		"TTL of a CronJob's run": {
			create(`ttlSecondsAfterFinished: 0`),
			Patch("Job", `metadata: {ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: nightly, uid: "1", controller: true}]}`),
			succeed, wantComplete, Advance(5 * time.Second), WantNames("Job"),
		},
		"scale down":              {create(`parallelism: 3`), Patch("Job", `spec: {parallelism: 1}`), wantPods("Pending"), Want("Job", "{.status.failed}", "")},
		"partial quota":           {Create("ResourceQuota/q", `spec: {hard: {pods: 1}}`), create(`parallelism: 3`), wantPods("Pending"), Want("Job", "{.status.active}", "1")},
		"deletion releases pods":  {create(""), Delete("Job"), Want("Pod", "{.metadata.finalizers}", "")},
		"orphaning releases pods": {create(""), DeleteWith("Job", registry.DeleteOptions{Propagation: "Orphan"}), Delete("Pod"), wantPods()},
		"completions": {
			create(`completions: 3, parallelism: 2`), wantPods("Pending", "Pending"),
			succeed, wantPods("Pending", "Succeeded", "Succeeded"), succeed, wantComplete,
		},
		"backoff": {
			create(`backoffLimit: 1`), fail, wantPods("Failed"), Advance(10 * time.Second), wantPods("Failed", "Pending"),
			fail, wantFailure("BackoffLimitExceeded"),
		},
		"suspension stops the deadline": {
			create(`activeDeadlineSeconds: 30`), Patch("Job", `spec: {suspend: true}`), wantPods(), Advance(time.Minute),
			Patch("Job", `spec: {suspend: false}`), wantPods("Pending"),
		},
		"restarts count with OnFailure": {
			create(`backoffLimit: 1, template: {spec: {restartPolicy: OnFailure}}`),
			Patch("Pod", `status: {containerStatuses: [{name: main, restartCount: 2}]}`), wantFailure("BackoffLimitExceeded"),
		},
		"sidecar restarts do not count with Never": {
			create(`backoffLimit: 0, template: {spec: {initContainers: [{name: proxy, image: v1, restartPolicy: Always}]}}`),
			Patch("Pod", `status: {initContainerStatuses: [{name: proxy, restartCount: 1}]}`), wantFailure(""),
		},
	}.Run(t, job.New)
}
