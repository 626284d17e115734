package controllers_test

import (
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers/internal/node"
	ct "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestPodWithNodeName(t *testing.T) {
	const toleration = `spec: {tolerations: [{key: k, operator: Exists, effect: NoExecute, tolerationSeconds: `
	waits := ct.Steps(ct.Create("Pod/p", ct.Pod, `spec: {nodeName: a}`), ct.Want("Pod/p", "{.status.conditions[0].message}", `node "a" does not exist`))
	ct.Cases{
		"its node joins": {waits, ct.Create("Node/a", `spec: {}`), ct.Want("Pod/p", "{.status.conditions[0].status}", "True")},
		"it is deleted":  {waits, ct.Delete("Pod/p"), ct.WantNames("Pod")},
		"its toleration is shortened": {
			ct.Create("Node/a", `spec: {taints: [{key: k, effect: NoExecute}]}`), ct.Create("Pod/p", ct.Pod, `spec: {nodeName: a}`, toleration+`30}]}`),
			ct.Patch("Pod/p", toleration+`1}]}`), ct.Advance(2 * time.Second), ct.Want("Pod/p", "{.metadata.deletionGracePeriodSeconds}", "30"),
		},
	}.Run(t, func(env controller.Env) (*controller.Controller, error) { return node.New(node.Options{Env: env}) })
}

func TestEvictionSetsDisruptionTarget(t *testing.T) {
	pod := ct.Steps(ct.Create("Node/a", `spec: {}`), ct.Create("Pod/p", ct.Pod, `metadata: {finalizers: [example.com/hold]}, spec: {nodeName: a}`))
	want := func(s string) ct.Step {
		return ct.Want("Pod/p", `{.status.phase} {.status.conditions[?(@.type=="DisruptionTarget")].reason}`, s)
	}
	ct.Cases{
		"taint":     {pod, ct.Patch("Node/a", `spec: {taints: [{key: k, effect: NoExecute}]}`), want("Pending DeletionByTaintManager")},
		"node loss": {pod, ct.Delete("Node/a"), want("Failed DeletionByPodGC")},
	}.Run(t, func(env controller.Env) (*controller.Controller, error) { return node.New(node.Options{Env: env}) })
}
