package controllers_test

import (
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/controllers/internal/daemonset"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestDaemonSet(t *testing.T) {
	create := func(spec string) Step {
		return Steps(Create("Node/a", `metadata: {labels: {disk: ssd}}`), Create("Node/b"), Create("DaemonSet/web", Workload, "spec: {"+spec+"}"))
	}
	wantNodes := func(nodes ...string) Step { return Want("Pod", "{..matchFields[0].values[0]}", nodes...) }
	wantImages := func(images ...string) Step { return Want("Pod", "{.spec.containers[0].image}", images...) }
	ready, update := SetReady("Pod"), Patch("DaemonSet", NewImage)
	taint := Patch("Node/b", `spec: {taints: [{key: gpu, effect: NoExecute}]}`)
	Cases{
		"follows nodes":                    {create(""), wantNodes("a", "b"), Create("Node/c"), Delete("Node/a"), wantNodes("b", "c")},
		"replaces deleted pods":            {create(""), Delete("Pod"), wantNodes("a", "b")},
		"node selector":                    {create(`template: {spec: {nodeSelector: {disk: ssd}}}`), wantNodes("a"), Patch("Node/a", `metadata: {labels: {disk: hdd}}`), wantNodes()},
		"cordoned node":                    {Create("Node/c", `spec: {unschedulable: true}`), create(""), wantNodes("a", "b", "c")},
		"taint":                            {create(""), taint, wantNodes("a")},
		"tolerated taint":                  {create(`template: {spec: {tolerations: [{operator: Exists}]}}`), taint, wantNodes("a", "b")},
		"rolling update":                   {create(""), ready, update, wantImages("v1", "v2"), ready, wantImages("v2", "v2")},
		"unready pods are updated at once": {create(""), update, wantImages("v2", "v2")},
		"OnDelete":                         {create(`updateStrategy: {type: OnDelete}`), update, wantImages("v1", "v1"), Delete("Pod"), wantImages("v2", "v2")},
		"surge": {
			create(`updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}`), ready, update, wantImages("v1", "v1", "v2"),
		},
		"minReadySeconds": {
			create(`minReadySeconds: 30`), ready, Want("DaemonSet", "{.status.numberReady} {.status.numberUnavailable}", "2 2"),
			Advance(30 * time.Second), Want("DaemonSet", "{.status.numberAvailable}", "2"),
		},
		"failed pods are replaced after a delay": {
			create(""), Patch("Pod", `status: {phase: Failed}`), Want("Pod", "{.status.phase}", "Failed", "Failed"),
			Advance(10 * time.Second), Want("Pod", "{.status.phase}", "Pending", "Pending"),
		},
	}.Run(t, daemonset.New)
}
