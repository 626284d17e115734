package controllers_test

import (
	"testing"

	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers/internal/node"
	ct "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestConditionTaints(t *testing.T) {
	const taints = "{.spec.taints[*].key} {.spec.taints[*].effect}"
	cases := ct.Cases{}
	for condition, key := range map[string]string{"RuntimeUnavailable": "writ.dev/runtime-unavailable", "ShuttingDown": "writ.dev/shutting-down"} {
		cases[condition] = []ct.Step{
			ct.Create("Node/a", `spec: {taints: [{key: own, effect: NoSchedule}]}`),
			ct.Patch("Node/a", `status: {conditions: [{type: Ready, status: "True"}, {type: `+condition+`, status: "True"}]}`),
			ct.Want("Node/a", taints, "own "+key+" NoSchedule NoSchedule"),
			ct.Patch("Node/a", `status: {conditions: [{type: Ready, status: "True"}]}`),
			ct.Want("Node/a", taints, "own NoSchedule"),
		}
	}
	cases.Run(t, func(env controller.Env) (*controller.Controller, error) { return node.New(node.Options{Env: env}) })
}
