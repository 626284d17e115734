package run

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// probedCluster has no objects but the probe's pods, whose client exits with a given code.
type probedCluster struct {
	api.Client
	exitCode int32
	pods     map[object.Key]object.Object
}

func (c probedCluster) Create(_ context.Context, o object.Object) (object.Object, error) {
	c.pods[o.Key()] = o
	return o, nil
}

func (c probedCluster) Get(_ context.Context, k object.Key) (object.Object, error) {
	stored, err := api.Decode[corev1.Pod](c.pods[k])
	if err != nil {
		return object.Object{}, err
	}

	pod := stored.DeepCopy()
	pod.Status = corev1.PodStatus{PodIP: "10.0.0.7", Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	if strings.HasSuffix(k.Name, "-client") {
		exit := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: c.exitCode}}
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: pod.Spec.Containers[0].Name, State: exit}}
	}
	return api.Encode(api.Pod, pod)
}

func (probedCluster) List(context.Context, api.Kind, api.ListOptions) (*api.List, error) {
	return &api.List{}, nil
}

func (probedCluster) Delete(context.Context, object.Key, string) error { return nil }

func TestProbeReportsMissingIsolation(t *testing.T) {
	const exitEnforced, exitBothOpen = 40, 43 // of the probe's script

	tests := map[string]struct {
		probe    plan.Probe
		options  Options
		exitCode int32
		want     string
	}{
		"enforced":     {exitCode: exitEnforced, want: "[]"},
		"not enforced": {exitCode: exitBothOpen, want: "the pods are NOT isolated"},
		"crashed":      {exitCode: 127, want: "isolation is unverified: the client pod"},
		"no nodes":     {probe: plan.Probe{LacksNodes: true}, want: "isolation is unverified: the cluster has no nodes"},
		"no wait":      {options: Options{NoWait: true}, want: "isolation is unverified: the apply does not wait"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := probedCluster{exitCode: test.exitCode, pods: map[object.Key]object.Object{}}
				r := New(cluster, &plan.Plan{Probe: &test.probe}, test.options)
				r.startProbe(t.Context())()

				if got := fmt.Sprint(r.result.Warnings); !strings.Contains(got, test.want) {
					t.Errorf("the warnings are %s, want %s", got, test.want)
				}
			})
		})
	}
}
