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

func TestTaintEviction(t *testing.T) {
	for name, disturb := range map[string]func(*world){
		"maintenance": func(w *world) {
			w.edit(api.Node.Key("", "n1"), func(spec map[string]any) {
				spec["taints"] = []any{map[string]any{"key": "maintenance", "effect": "NoExecute"}}
			})
		},
		corev1.TaintNodeUnreachable: func(w *world) { w.switchOff("n1") },
		corev1.TaintNodeNotReady: func(w *world) {
			if err := resetStatuses(w.t.Context(), w.client, "n1"); err != nil {
				w.t.Fatal(err)
			}
		},
	} {
		inWorld(t, []string{"n1"}, func(w *world) {
			defer w.serve()()
			for pod, toleration := range map[string]string{"none": "key: other", "limited": "tolerationSeconds: 300, key: " + name, "forever": "key: " + name} {
				w.make(`{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: default}, spec: {containers: [{name: c, image: bad}], tolerations: [{operator: Exists, effect: NoExecute, %s}]}}`, pod, toleration)
			}
			w.pass(time.Second)
			w.node("n2") // evictions stop while most nodes are unreachable
			disturb(w)
			w.pass(290 * time.Second)
			tolerated, expired := "forever bad, limited bad", "forever bad"
			if name == corev1.TaintNodeUnreachable { // no agent confirms
				tolerated, expired = tolerated+", none bad going", expired+", limited bad going, none bad going"
			}
			if n, err := w.client.Get(w.t.Context(), api.Node.Key("", "n1")); err != nil || !strings.Contains(string(n.JSON()), name) {
				w.t.Errorf("the Node lacks the taint %s: %v", name, err)
			}
			w.expect(name, w.pods(), tolerated)
			w.pass(30 * time.Second)
			w.expect(name+" expired", w.pods(), expired)
		})
	}
}

func TestNoScheduleKeepsDaemonPod(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.workload(api.DaemonSet, "", "")
		w.pass(time.Minute)
		for _, c := range [][2]string{{"NoSchedule", "n1 v1 ready, "}, {"NoExecute", ""}} {
			w.edit(api.Node.Key("", "n1"), func(spec map[string]any) { spec["taints"] = []any{map[string]any{"key": "k", "effect": c[0]}} })
			w.pass(time.Minute)
			w.expect(c[0], w.onNodes(), c[1])
		}
	})
}

func TestAffinityTargetArrivesLater(t *testing.T) {
	inWorld(t, []string{"n1", "n2"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: default}, spec: {containers: [{name: c, image: v1}],
			affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: name, labelSelector: {matchLabels: {app: a}}}]}}}}`)
		w.pass(time.Minute)
		w.workload(api.Deployment, "", "nodeSelector: {name: n2},")
		w.pass(time.Minute)
		w.expect("together", w.onNodes(), "n2 v1 ready, n2 v1 ready, ")
	})
}

func TestSidecarQuotaAndPort(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, namespace: default}, spec: {hard: {cpu: "9"}}}`)
		w.make(`{apiVersion: v1, kind: Service, metadata: {name: s, namespace: default}, spec: {selector: {app: a}, ports: [{port: 80, targetPort: proxy}]}}`)
		w.make(`{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: default, labels: {app: a}}, spec: {containers: [{name: c, image: v1, resources: {limits: {cpu: "2"}}}],
			initContainers: [{name: s, image: v1, restartPolicy: Always, resources: {requests: {cpu: "1"}}, ports: [{name: proxy, containerPort: 81}]}]}}`)
		w.pass(time.Minute)
		w.expect("quota", one[corev1.ResourceQuota](w, api.ResourceQuota).Status.Used.Cpu().String(), "3")
		var ports []int32
		for _, s := range list[discoveryv1.EndpointSlice](w, api.EndpointSlice) {
			if s.Labels[discoveryv1.LabelServiceName] == "s" && len(s.Ports) > 0 {
				ports = append(ports, *s.Ports[0].Port)
			}
		}
		w.expect("ports", fmt.Sprint(ports), "[81]")
	})
}
