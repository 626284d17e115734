package server

import (
	"context"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metricsv1beta1 "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/writ-dev/writ/cluster/api"
)

// usage shares the load between the selected pods that are ready.
func (w *world) usage(ctx context.Context, o api.ListOptions) ([]metricsv1beta1.PodMetrics, error) {
	l, err := w.client.List(ctx, api.Pod, o)
	if err != nil {
		return nil, err
	}
	var out []metricsv1beta1.PodMetrics
	for _, item := range l.Items {
		if p, err := api.Decode[corev1.Pod](item); err == nil && ready(p) && p.DeletionTimestamp == nil {
			m := metricsv1beta1.PodMetrics{Containers: []metricsv1beta1.ContainerMetrics{{Name: "c"}},
				Name: p.Name}
			out = append(out, m)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range out {
		out[i].Containers[0].Usage = corev1.ResourceList{"cpu": *resource.NewMilliQuantity(w.load/int64(len(out)), resource.DecimalSI)}
	}
	return out, nil
}

// TestAutoscalerOfLabels scales a kind whose selector is just labels.
func TestAutoscalerOfLabels(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: v1, kind: ReplicationController, metadata: {name: web, namespace: default}, spec: {replicas: 1, selector: {app: web}, template: {metadata: {labels: {app: web}},
			spec: {containers: [{name: c, image: "web:1", resources: {requests: {cpu: 100m}}}]}}}}`)
		w.make(`{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web, namespace: default}, spec: {maxReplicas: 4, scaleTargetRef: {apiVersion: v1, kind: ReplicationController, name: web}}}`)
		w.mu.Lock()
		w.load = 900
		w.mu.Unlock()
		w.pass(2 * time.Minute)
		if n := len(list[corev1.Pod](w, api.Pod)); n != 4 {
			t.Errorf("%d pods, want 4", n)
		}
	})
}

// TestAutoscaler follows a day of a shop: it opens, there is a rush, and a quiet
// evening, in which nothing is taken away before it has been quiet for a while.
func TestAutoscaler(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: default}, spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
			spec: {containers: [{name: c, image: "web:1", resources: {requests: {cpu: 100m}}}]}}}}`)
		w.make(`{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web, namespace: default}, spec: {minReplicas: 2, maxReplicas: 9,
			scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]}}`)
		after := func(d time.Duration, load int64, want int32) {
			t.Helper()
			w.mu.Lock()
			w.load = load
			w.mu.Unlock()
			w.pass(d)
			if s := one[appsv1.Deployment](w, api.Deployment).Status; s.Replicas != want || s.ReadyReplicas != want {
				t.Errorf("with a load of %dm: %d replicas, %d ready; want %d", load, s.Replicas, s.ReadyReplicas, want)
			}
		}
		after(time.Minute, 20, 2)
		after(2*time.Minute, 400, 8)
		after(2*time.Minute, 9000, 9)
		after(4*time.Minute, 150, 9)
		after(2*time.Minute, 150, 3)
		a := one[autoscalingv2.HorizontalPodAutoscaler](w, api.Autoscaler)
		if s := a.Status; s.CurrentReplicas != 3 || len(s.CurrentMetrics) != 1 || *s.CurrentMetrics[0].Resource.Current.AverageUtilization != 50 {
			t.Errorf("status %+v", s)
		}
	})
}
