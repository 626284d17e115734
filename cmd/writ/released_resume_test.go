package main

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

var resumeScripts = []string{"waves", "workflow", "canary_promote", "canary_rollback"}

// TestReleasedResume finishes the applies and runs in which release 9bdf54c was killed.
// Each script describes its part of the fixture, and restores a server of its own from
// releases.backup, which that release wrote after its only node had been deleted.
func TestReleasedResume(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()

	env := map[string]string{"TARGET": "writ"}
	testscript.Run(t, releasedScripts(t, env, resumeScripts...))
}

var applyScripts = []string{"rename", "rename_rollback", "reselect", "hook_before", "hook_after", "rotation", "instances", "copies"}

// TestReleasedApplies continues from the finished and unfinished applies of release 558b6727.
// Each script describes its part of the fixture, and starts a server of its own on the data
// directory that the release's server left. A proxy killed the release's client between two
// writes or while it waited. There were no nodes, so the status of pods was set through the API.
// The interrupted Deployments have no progress deadline, which would have passed by now.
func TestReleasedApplies(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()

	env := map[string]string{"TARGET": "writ"}
	testscript.Run(t, releasedScripts(t, env, applyScripts...))
}

// TestKubeReleasedResume runs the scripts of TestReleasedResume and TestReleasedApplies, and the
// unchanged projects, on Kubernetes. The dumps have what kube-apiserver stored for the scripts'
// namespaces and the DNS Service with --storage-media-type=application/json. They omit Events, and
// the canaries' pods, which would end the hold after being ready for a year.
func TestKubeReleasedResume(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	bin := testenv.RequireInstalled(t, "control-plane")

	// The controllers start last, so that they never see an object without its owner.
	kubeconfig := harness.StartBareKubernetes(t, bin)
	harness.LoadEtcd(t, kubeconfig, "testdata/released/9bdf54c-etcd.jsonl")
	harness.LoadEtcd(t, kubeconfig, "testdata/released/558b6727-etcd.jsonl")
	harness.LoadEtcd(t, kubeconfig, "testdata/released/156237c7-etcd.jsonl")
	harness.LoadEtcd(t, kubeconfig, "testdata/released/156237c7-shorthands-etcd.jsonl")
	harness.StartControllerManager(t, bin, kubeconfig)

	env := map[string]string{"KUBECONFIG": kubeconfig, "TARGET": "kube"}
	testscript.Run(t, releasedScripts(t, env, slices.Concat(resumeScripts, applyScripts, []string{"unchanged", "shorthands"})...))
}

// simulatePods stands in for a node. Until the script ends, it moves the pending pods
// of a namespace to a phase. Running pods are also ready.
//
//	simulatepods shop Succeeded
func simulatePods(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 || neg {
		ts.Fatalf("usage: simulatepods NAMESPACE PHASE")
	}

	c, err := client.FromKubeconfig(ts.Getenv("KUBECONFIG"))
	ts.Check(err)

	ctx, cancel := context.WithCancel(context.Background())
	var worker sync.WaitGroup
	worker.Go(func() {
		for ctx.Err() == nil {
			_ = advancePendingPods(ctx, c, args[0], corev1.PodPhase(args[1])) // the next round retries
			time.Sleep(200 * time.Millisecond)
		}
	})

	ts.Defer(func() {
		cancel()
		worker.Wait()
		c.Close()
	})
}

func advancePendingPods(ctx context.Context, c *client.Client, namespace string, phase corev1.PodPhase) error {
	list, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: namespace, FieldSelector: "status.phase=Pending"})
	if err != nil {
		return err
	}

	for _, item := range list.Items {
		pod, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return err
		}

		pod = pod.DeepCopy()
		pod.Status.Phase = phase
		if phase == corev1.PodRunning {
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}}
		}

		updated, err := api.Encode(api.Pod, pod)
		if err != nil {
			return err
		}
		if _, err := c.UpdateStatus(ctx, updated); err != nil {
			return err
		}
	}

	return nil
}
