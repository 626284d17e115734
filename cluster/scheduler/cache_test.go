package scheduler_test

import (
	"context"
	"testing"

	ct "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/scheduler"
)

// TestRounds checks that the state kept between rounds follows every change that lets a
// waiting pod fit, or takes capacity.
func TestRounds(t *testing.T) {
	const (
		oneCPU   = `metadata: {labels: {host: a}}, status: {allocatable: {cpu: "1"}, conditions: [{type: Ready, status: "True"}]}`
		large    = `spec: {containers: [{name: main, image: v1, resources: {requests: {cpu: "1"}}}]}`
		webTerm  = `{requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: host, labelSelector: {matchLabels: {app: web}}}]}`
		needsWeb = `metadata: {labels: {app: b}}, spec: {affinity: {podAffinity: ` + webTerm + `}}`
		shunsWeb = `metadata: {labels: {app: b}}, spec: {affinity: {podAntiAffinity: ` + webTerm + `}}`
		// shunsTeam keeps away the pods of namespaces with the label team=a.
		shunsTeam = `spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
			{topologyKey: host, labelSelector: {}, namespaceSelector: {matchLabels: {team: a}}}]}}}`
	)
	node := ct.Create("Node/n", oneCPU)
	waits, runs := ct.Want("Pod/b", "{.spec.nodeName}", ""), ct.Want("Pod/b", "{.spec.nodeName}", "n")
	full := ct.Steps(node, ct.Create("Pod/a", large), ct.Create("Pod/b", large), waits)
	tainted := ct.Steps(ct.Create("Node/n", oneCPU, `spec: {taints: [{key: k, effect: NoSchedule}]}`), ct.Create("Pod/b", large), waits)
	removeA := ct.DeleteWith("Pod/a", registry.DeleteOptions{GracePeriodSeconds: new(int64(0))})
	bindA := func(ctx context.Context, c *registry.Client) error {
		_, err := c.Bind(ctx, "default", "a", "", "n", registry.WriteOptions{})
		return err
	}
	ct.Cases{
		"a node joins":          {ct.Create("Pod/b", large), waits, node, runs},
		"a node grows":          {full, ct.Patch("Node/n", `status: {allocatable: {cpu: "2"}}`), runs},
		"a pod ends":            {full, ct.Patch("Pod/a", `status: {phase: Succeeded}`), runs},
		"a pod is removed":      {full, ct.Delete("Pod/a"), waits, removeA, runs},
		"a taint is removed":    {tainted, ct.Patch("Node/n", `spec: {taints: null}`), runs},
		"a toleration is added": {tainted, ct.Patch("Pod/b", `spec: {tolerations: [{key: k, operator: Exists}]}`), runs},
		"a pod names the node":  {node, ct.Create("Pod/a", large, `spec: {nodeName: "n"}`), ct.Create("Pod/b", large), waits},
		"a required pod comes":  {node, ct.Create("Pod/b", ct.Pod, needsWeb), waits, ct.Create("Pod/a", ct.Pod), runs},
		"a pod is relabelled":   {node, ct.Create("Pod/a", ct.Pod), ct.Create("Pod/b", ct.Pod, shunsWeb), waits, ct.Patch("Pod/a", `metadata: {labels: {app: a}}`), runs},
		"a retry with the same outcome writes nothing": {
			tainted, ct.Patch("Node/n", `metadata: {labels: {host: b}}`), waits, ct.Want("Event", "{.reason} {.count}", "FailedScheduling 1"),
		},
		"a namespace is relabelled": {
			node, ct.Patch("Namespace/default", `metadata: {labels: {team: a}}`), ct.Create("Pod/a", ct.Pod, shunsTeam), ct.Create("Pod/b", ct.Pod), waits,
			ct.Patch("Namespace/default", `metadata: {labels: {team: b}}`), runs,
		},
		"another scheduler": {
			node, ct.Create("Pod/a", large, `spec: {schedulerName: other}`), ct.Want("Pod/a", "{.spec.nodeName}{.status.conditions}", ""),
			bindA, ct.Create("Pod/b", large), waits,
		},
		"a nominated pod is deleted": {
			ct.Create("Node/n", oneCPU, `status: {allocatable: {cpu: 1500m}}`), ct.Create("PriorityClass/high", `value: 10`), ct.Create("Pod/a", large),
			ct.Create("Pod/c", large, `spec: {priorityClassName: high}`), ct.Want("Pod/c", "{.status.nominatedNodeName}", "n"),
			ct.Create("Pod/b", `spec: {containers: [{name: main, image: v1, resources: {requests: {cpu: 500m}}}]}`), waits, ct.Delete("Pod/c"), runs,
		},
		"preemption": {
			node, ct.Create("PriorityClass/high", `value: 10`), ct.Create("Pod/a", large), ct.Patch("Pod/a", `status: {message: kept}`),
			ct.Create("Pod/b", large, `spec: {priorityClassName: high}`), ct.Want("Pod/a", "{.status.message}", "kept"), waits,
			removeA, ct.Want("Pod/b", "{.spec.nodeName}{.status.nominatedNodeName}", "n"),
		},
	}.Run(t, scheduler.New)
}
