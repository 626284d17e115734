package controllers_test

import (
	"testing"

	"github.com/writ-dev/writ/cluster/controllers/internal/dependency"
	"github.com/writ-dev/writ/cluster/controllers/internal/endpoint"
	"github.com/writ-dev/writ/cluster/controllers/internal/job"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestIndexedPodsReachEachOther(t *testing.T) {
	Cases{"by hostname": {
		Create("Node/a", `spec: {}`),
		Create("Service/peers", `spec: {clusterIP: None, selector: {job-name: work}, ports: [{port: 80}]}`),
		createJob(indexed + `completions: 2, parallelism: 2, template: {spec: {nodeName: a, subdomain: peers}}`), SetReady("Pod"),
		Create("Dependency/peers", `spec: {consumer: {kind: Job, name: work}, target: {service: {name: peers}}}`),
		// One Grant is the Dependency's, the other a workload's to its own headless Service.
		Want("Grant//", `{.spec.consumer} {..endpoints[?(@.hostname=="work-0")].port} {..endpoints[?(@.hostname=="work-1")].port}`, "Job/work 80 80", "Job/work 80 80"),
	}}.Run(t, job.New, endpoint.New, dependency.New)
}
