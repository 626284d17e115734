package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// loseNode starts a workload on n1, adds n2 and switches n1 off.
func (w *world) loseNode(k api.Kind, podSpec string) {
	w.workload(k, "", podSpec)
	w.pass(5 * time.Second)
	w.node("n2")
	w.switchOff("n1")
}

// countPods describes how many pods terminate and how many are ready.
func (w *world) countPods() string {
	return fmt.Sprintf("%d terminating, %d ready", strings.Count(w.pods(), " going"), strings.Count(w.pods(), " ready"))
}

func TestStatefulSetWaitsForLostNode(t *testing.T) {
	n1 := api.Node.Key("", "n1")
	for name, fence := range map[string]func(*world){
		"deleted": func(w *world) {
			if err := w.client.Delete(w.t.Context(), n1, ""); err != nil {
				w.t.Fatal(err)
			}
		},
		"out of service": func(w *world) {
			w.edit(n1, func(spec map[string]any) {
				spec["taints"] = []any{map[string]any{"key": corev1.TaintNodeOutOfService, "effect": "NoExecute"}}
			})
		},
	} {
		inWorld(t, []string{"n1"}, func(w *world) {
			defer w.serve()()
			w.loseNode(api.StatefulSet, "terminationGracePeriodSeconds: 0,")
			w.pass(time.Hour)
			w.expect("unconfirmed", w.pods(), "a-0 v1 going")
			fence(w)
			w.pass(5 * time.Second)
			w.expect(name, w.onNodes(), "n2 v1 ready, ")
		})
	}
}

func TestDeploymentOnLostNode(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: v1, kind: Service, metadata: {name: s, namespace: default}, spec: {selector: {app: a}, ports: [{port: 80}]}}`)
		w.loseNode(api.Deployment, "terminationGracePeriodSeconds: 0,")
		w.pass(11 * time.Second)
		var serving []bool
		for _, s := range list[discoveryv1.EndpointSlice](w, api.EndpointSlice) {
			if s.Labels[discoveryv1.LabelServiceName] == "s" {
				serving = append(serving, *s.Endpoints[0].Conditions.Serving)
			}
		}
		w.expect("endpoints", fmt.Sprint(serving), "[false]")
		w.expect("tolerated", w.countPods(), "0 terminating, 0 ready")
		w.pass(2 * time.Minute)
		w.expect("replaced", w.countPods(), "1 terminating, 1 ready")
	})
}

func TestJobAndDaemonSetOnLostNode(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: batch/v1, kind: Job, metadata: {name: j, namespace: default}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: v1}]}}}}`)
		w.loseNode(api.DaemonSet, "")
		w.pass(5 * time.Minute)
		w.expect("only the Job's pod is evicted, and it is replaced", w.countPods(), "1 terminating, 2 ready")
	})
}
