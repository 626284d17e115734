package server

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

func (w *world) relabel(k object.Key, set map[string]string) {
	w.t.Helper()
	p, err := controller.Get[corev1.Pod](w.t.Context(), w.client, k)
	if err != nil {
		w.t.Fatal(err)
	}
	p = p.DeepCopy()
	p.Labels = set
	o, err := api.Encode(api.Pod, p)
	if err == nil {
		_, err = w.client.Update(w.t.Context(), o)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// expectOwnership counts the ready pods once the loops have settled.
func (w *world) expectOwnership(when string, controlled, released int) {
	w.t.Helper()
	w.pass(time.Minute)
	counts := map[bool]int{}
	for _, p := range list[corev1.Pod](w, api.Pod) {
		if ready(p) {
			counts[len(p.OwnerReferences) > 0]++
		}
	}
	w.expect(when, fmt.Sprint(counts[true], counts[false]), fmt.Sprint(controlled, released))
}

const replicationController = `{apiVersion: v1, kind: ReplicationController, metadata: {name: a, namespace: default}, spec: {template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: v1}]}}}}`

func TestRelabelledPodIsReleased(t *testing.T) {
	for _, k := range []api.Kind{api.Deployment, api.ReplicaSet, api.DaemonSet, api.StatefulSet, api.ReplicationController, api.Job} {
		inWorld(t, []string{"n1"}, func(w *world) {
			defer w.serve()()
			replacements := 1
			switch k.Kind {
			case api.Job.Kind:
				w.make(`{apiVersion: batch/v1, kind: Job, metadata: {name: a, namespace: default}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: v1}]}}}}`)
			case api.ReplicationController.Kind:
				w.make(replicationController)
			case api.StatefulSet.Kind:
				replacements = 0 // the released pod holds the name
				fallthrough
			default:
				w.workload(k, "", "")
			}
			w.pass(time.Minute)
			p := one[corev1.Pod](w, api.Pod)
			key := api.Pod.Key("default", p.Name)
			w.relabel(key, labels.Merge(p.Labels, labels.Set{"debug": "on"}))
			w.expectOwnership(k.Kind+" still selected", 1, 0)
			w.relabel(key, nil)
			w.expectOwnership(k.Kind+" released", replacements, 1)
			w.relabel(key, p.Labels)
			w.expectOwnership(k.Kind+" adopted", 1, 0)
			if workload, ok := w.registry.WorkloadOf(key); ok && workload.Kind != api.Pod.Kind {
				t.Errorf("%s: the restored labels made the pod act for %s", k.Kind, workload)
			}
			w.remove(api.Pod.Key("default", one[corev1.Pod](w, api.Pod).Name))
			w.expectOwnership(k.Kind+" deleted", 1, 0)
		})
	}
}

func TestChangedSelectorReleasesPods(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		key := w.make(replicationController).Key()
		w.pass(time.Minute)
		w.edit(key, func(spec map[string]any) {
			spec["selector"] = map[string]any{"app": "b"}
			spec["template"].(map[string]any)["metadata"] = map[string]any{"labels": spec["selector"]}
		})
		w.expectOwnership("new selector", 1, 1)
	})
}
