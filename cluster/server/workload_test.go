package server

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

const template = `selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {%s containers: [{name: c, image: "v1"}]}}`

// workload makes an object of the name a with pods of the image v1.
func (w *world) workload(k api.Kind, spec, pod string) {
	w.t.Helper()
	w.make(`{apiVersion: apps/v1, kind: %s, metadata: {name: a, namespace: default}, spec: {%s %s}}`, k.Kind, spec, fmt.Sprintf(template, pod))
}

// onNodes tells what runs where: "n1 v1 ready, n2 v1".
func (w *world) onNodes() (out string) {
	w.t.Helper()
	for _, n := range []string{"", "n1", "n2", "n3", "n4"} {
		for _, p := range list[corev1.Pod](w, api.Pod) {
			if p.Spec.NodeName == n {
				out += fmt.Sprintf("%s %s %s, ", n, p.Spec.Containers[0].Image, map[bool]string{true: "ready", false: "-"}[ready(p)])
			}
		}
	}
	return out
}

func TestDaemonSet(t *testing.T) {
	inWorld(t, []string{"n1", "n2", "n3"}, func(w *world) {
		key := api.DaemonSet.Key("default", "a")
		w.edit(api.Node.Key("", "n3"), func(spec map[string]any) {
			spec["taints"] = []any{map[string]any{"key": "dedicated", "value": "db", "effect": "NoSchedule"}}
		})
		w.edit(api.Node.Key("", "n2"), func(spec map[string]any) { spec["unschedulable"] = true })
		defer w.serve()()
		w.workload(api.DaemonSet, "", "")
		w.pass(10 * time.Second)
		w.expect("one on each node but the tainted one, the cordoned one too", w.onNodes(), "n1 v1 ready, n2 v1 ready, ")

		w.edit(key, func(spec map[string]any) {
			pod := spec["template"].(map[string]any)["spec"].(map[string]any)
			pod["tolerations"] = []any{map[string]any{"key": "dedicated", "operator": "Exists"}}
		})
		w.node("n4")
		w.pass(30 * time.Second)
		w.expect("tolerated, and a new node", w.onNodes(), "n1 v1 ready, n2 v1 ready, n3 v1 ready, n4 v1 ready, ")

		// An update takes away one at a time, and a bad one stops at that.
		w.image(key, "bad")
		w.pass(time.Minute)
		w.expect("bad update", w.onNodes(), "n1 bad -, n2 v1 ready, n3 v1 ready, n4 v1 ready, ")
		w.image(key, "v2")
		w.pass(time.Minute)
		w.expect("good update", w.onNodes(), "n1 v2 ready, n2 v2 ready, n3 v2 ready, n4 v2 ready, ")
		s := one[appsv1.DaemonSet](w, api.DaemonSet).Status
		w.expect("status", fmt.Sprint(s.DesiredNumberScheduled, s.CurrentNumberScheduled, s.UpdatedNumberScheduled, s.NumberReady, s.NumberAvailable, s.NumberUnavailable, s.NumberMisscheduled), "4 4 4 4 4 0 0")

		w.edit(key, func(spec map[string]any) { spec["updateStrategy"] = map[string]any{"type": "OnDelete"} })
		w.image(key, "v3")
		w.pass(time.Minute)
		w.expect("on delete", w.onNodes(), "n1 v2 ready, n2 v2 ready, n3 v2 ready, n4 v2 ready, ")
		for _, p := range list[corev1.Pod](w, api.Pod) {
			if p.Spec.NodeName == "n4" {
				if err := w.client.Delete(t.Context(), api.Pod.Key("default", p.Name), ""); err != nil {
					t.Fatal(err)
				}
			}
		}
		w.pass(time.Minute)
		w.expect("one deleted", w.onNodes(), "n1 v2 ready, n2 v2 ready, n3 v2 ready, n4 v3 ready, ")
		if err := w.client.Delete(t.Context(), key, ""); err != nil {
			t.Fatal(err)
		}
		w.pass(time.Minute)
		w.expect("deleted", fmt.Sprint(w.pods(), len(list[appsv1.ControllerRevision](w, api.ControllerRevision))), "0")
	})
}

// TestDaemonSetSurge: at no time is a node without a ready pod.
func TestDaemonSetSurge(t *testing.T) {
	inWorld(t, []string{"n1", "n2", "n3"}, func(w *world) {
		defer w.serve()()
		w.workload(api.DaemonSet, "updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}},", "")
		w.pass(10 * time.Second)
		w.image(api.DaemonSet.Key("default", "a"), "v2")
		for range 60 {
			w.pass(500 * time.Millisecond)
			on := map[string]bool{}
			for _, p := range list[corev1.Pod](w, api.Pod) {
				on[p.Spec.NodeName] = on[p.Spec.NodeName] || ready(p) && p.DeletionTimestamp == nil
			}
			if !on["n1"] || !on["n2"] || !on["n3"] {
				t.Fatalf("a node is without: %s", w.onNodes())
			}
		}
		w.expect("in the end", w.onNodes(), "n1 v2 ready, n2 v2 ready, n3 v2 ready, ")
	})
}

func TestStatefulSetInOrder(t *testing.T) {
	inWorld(t, []string{"n1", "n2"}, func(w *world) {
		key := api.StatefulSet.Key("default", "a")
		defer w.serve()()
		w.workload(api.StatefulSet, "replicas: 3, serviceName: peers,", "")
		w.pass(3 * time.Second)
		w.expect("the first", w.pods(), "a-0 v1 ready, a-1 v1")
		w.pass(10 * time.Second)
		w.expect("all", w.pods(), "a-0 v1 ready, a-1 v1 ready, a-2 v1 ready")
		p := list[corev1.Pod](w, api.Pod)[1]
		w.expect("who it is", fmt.Sprint(p.Spec.Hostname, p.Spec.Subdomain, p.Labels[appsv1.PodIndexLabel], p.Labels[appsv1.StatefulSetPodNameLabel]), "a-1peers1a-1")

		w.edit(key, func(spec map[string]any) {
			spec["updateStrategy"] = map[string]any{"type": "RollingUpdate", "rollingUpdate": map[string]any{"partition": 2}}
		})
		w.image(key, "v2")
		w.pass(time.Minute)
		w.expect("partition", w.pods(), "a-0 v1 ready, a-1 v1 ready, a-2 v2 ready")
		if err := w.client.Delete(t.Context(), api.Pod.Key("default", "a-0"), ""); err != nil {
			t.Fatal(err)
		}
		w.pass(time.Minute)
		w.expect("what is lost before the partition comes back as it was", w.pods(), "a-0 v1 ready, a-1 v1 ready, a-2 v2 ready")
		w.edit(key, func(spec map[string]any) { delete(spec, "updateStrategy") })
		w.pass(time.Minute)
		w.expect("all of it", w.pods(), "a-0 v2 ready, a-1 v2 ready, a-2 v2 ready")
		s := one[appsv1.StatefulSet](w, api.StatefulSet).Status
		if s.CurrentRevision != s.UpdateRevision || s.ReadyReplicas != 3 || s.UpdatedReplicas != 3 || s.CurrentReplicas != 3 {
			t.Errorf("status %+v", s)
		}
		w.edit(key, func(spec map[string]any) { spec["replicas"], spec["ordinals"] = 2, map[string]any{"start": 1} })
		w.pass(time.Minute)
		w.expect("other numbers", w.pods(), "a-1 v2 ready, a-2 v2 ready")
	})
}

// TestStatefulSetRevert: going back repairs what a bad template has broken, and
// so does going on; meanwhile what is lost comes back as it was.
func TestStatefulSetRevert(t *testing.T) {
	for name, next := range map[string]string{"back": "v1", "on": "v2"} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"n1", "n2"}, func(w *world) {
				key := api.StatefulSet.Key("default", "a")
				defer w.serve()()
				w.workload(api.StatefulSet, "replicas: 3,", "")
				w.pass(time.Minute)
				w.image(key, "bad")
				w.pass(time.Minute)
				w.expect("bad", w.pods(), "a-0 v1 ready, a-1 v1 ready, a-2 bad")
				if err := w.client.Delete(t.Context(), api.Pod.Key("default", "a-0"), ""); err != nil {
					t.Fatal(err)
				}
				w.pass(time.Minute)
				w.expect("lost meanwhile", w.pods(), "a-0 v1 ready, a-1 v1 ready, a-2 bad")
				w.image(key, next)
				w.pass(time.Minute)
				w.expect("repaired", w.pods(), fmt.Sprintf("a-0 %s ready, a-1 %[1]s ready, a-2 %[1]s ready", next))
			})
		})
	}
}

// TestStatefulSetAnew: one that is deleted and made again waits for the names of
// its pods; a pod with other labels is never taken for its own.
func TestStatefulSetAnew(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: v1, kind: Pod, metadata: {name: a-1, namespace: default, labels: {app: other}}, spec: {containers: [{name: c, image: other}]}}`)
		w.workload(api.StatefulSet, "replicas: 2,", "")
		w.pass(time.Minute)
		w.expect("a name that is taken", w.pods(), "a-0 v1 ready, a-1 other ready")
		if err := w.client.Delete(t.Context(), api.Pod.Key("default", "a-1"), ""); err != nil {
			t.Fatal(err)
		}
		w.pass(10 * time.Second)
		w.expect("and free again", w.pods(), "a-0 v1 ready, a-1 v1 ready")
		if err := w.client.Delete(t.Context(), api.StatefulSet.Key("default", "a"), ""); err != nil {
			t.Fatal(err)
		}
		w.workload(api.StatefulSet, "replicas: 2, podManagementPolicy: Parallel,", "")
		w.pass(10 * time.Second)
		w.expect("made again", w.pods(), "a-0 v1 ready, a-1 v1 ready")
	})
}

// TestStatefulSetPowerCut: a pod on a node that is gone without a word is
// replaced when the Node is deleted, and not before.
func TestStatefulSetPowerCut(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.workload(api.StatefulSet, "replicas: 2, podManagementPolicy: Parallel,", "")
		w.pass(3 * time.Second)
		w.expect("both at once", w.pods(), "a-0 v1 ready, a-1 v1 ready")
		w.node("n2")
		w.switchOff("n1")
		w.pass(60 * time.Second)
		w.expect("the lease has ended", w.onNodes(), "n1 v1 -, n1 v1 -, ")
		w.pass(30 * time.Second)
		w.expect("evicted", w.pods(), "a-0 v1 going, a-1 v1 going")
		if err := w.client.Delete(w.t.Context(), api.Node.Key("", "n1"), ""); err != nil {
			w.t.Fatal(err)
		}
		w.pass(5 * time.Second)
		w.expect("replaced", w.onNodes(), "n2 v1 ready, n2 v1 ready, ")
	})
}

func TestReplicationController(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		key := api.ReplicationController.Key("default", "a")
		defer w.serve()()
		w.make(`{apiVersion: v1, kind: ReplicationController, metadata: {name: a, namespace: default}, spec: {replicas: 3, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: v1}]}}}}`)
		w.pass(5 * time.Second)
		s := one[corev1.ReplicationController](w, api.ReplicationController).Status
		w.expect("status", fmt.Sprint(s.Replicas, s.ReadyReplicas, s.AvailableReplicas, s.FullyLabeledReplicas), "3 3 3 3")
		w.edit(key, func(spec map[string]any) { spec["replicas"] = 1 })
		w.pass(5 * time.Second)
		if n := len(list[corev1.Pod](w, api.Pod)); n != 1 {
			t.Errorf("%d pods of 1", n)
		}
	})
}

// TestProgressDeadline: the clock of a rollout starts with it, however long ago
// the last one ended.
func TestProgressDeadline(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		key := api.Deployment.Key("default", "a")
		defer w.serve()()
		w.workload(api.Deployment, "replicas: 2, progressDeadlineSeconds: 20,", "")
		progress := func() (out string) {
			for _, c := range one[appsv1.Deployment](w, api.Deployment).Status.Conditions {
				if c.Type == appsv1.DeploymentProgressing {
					out = string(c.Status) + " " + c.Reason
				}
			}
			return out
		}
		w.pass(time.Hour)
		w.expect("done", progress(), "True NewReplicaSetAvailable")
		w.image(key, "bad")
		for range 19 {
			w.pass(time.Second)
			if got := progress(); got[:4] != "True" {
				t.Fatalf("too early: %s", got)
			}
		}
		w.pass(5 * time.Second)
		w.expect("too long", progress(), "False ProgressDeadlineExceeded")
		w.image(key, "v1")
		w.pass(time.Minute)
		w.expect("back", progress(), "True NewReplicaSetAvailable")
	})
}

// TestJobGivesUp: what fails is counted from the pods, and no more of them come
// than were allowed to fail and run beside each other.
func TestJobGivesUp(t *testing.T) {
	inWorld(t, []string{"n1", "n2"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: batch/v1, kind: Job, metadata: {name: a, namespace: default}, spec: {parallelism: 10, completions: 10, backoffLimit: 10,
			template: {metadata: {labels: {ends: Failed}}, spec: {restartPolicy: Never, containers: [{name: c, image: v1}]}}}}`)
		w.pass(3 * time.Hour)
		s := one[batchv1.Job](w, api.Job).Status
		if n := len(list[corev1.Pod](w, api.Pod)); n > 20 || s.Failed < 11 || s.Failed > 20 || s.Active != 0 {
			t.Errorf("%d pods, %d failed, %d active", n, s.Failed, s.Active)
		}
	})
}
