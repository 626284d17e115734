package autoscaler

import (
	"testing"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// pods makes one pod for each use of cpu, in percent of its request: -1 for one
// that nobody measured, -2 for one that is not ready.
func pods(uses ...int64) []sample {
	var out []sample
	for _, u := range uses {
		p := &corev1.Pod{Name: "p", Status: corev1.PodStatus{Phase: corev1.PodRunning}}
		p.Spec.Containers = []corev1.Container{{Name: "c", Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse("1")}}}}
		s := sample{Pod: p}
		if u != -2 {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}
		if u >= 0 {
			s.usage = map[string]corev1.ResourceList{"c": {"cpu": *resource.NewMilliQuantity(10*u, resource.DecimalSI)}}
		}
		out = append(out, s)
	}
	return out
}

func TestPropose(t *testing.T) {
	half, value := int32(50), resource.MustParse("500m")
	for _, c := range []struct {
		name string
		pods []sample
		want int32
	}{
		{"on target", pods(50, 50), 2},
		{"near enough", pods(54, 54), 2},
		{"twice the target", pods(100, 100), 4},
		{"a bit more, rounded up", pods(60, 60), 3},
		{"half the target", pods(25, 25, 25, 25), 2},
		{"idle", pods(0, 0, 0), 0},
		{"new pods count as idle when it grows", pods(100, 100, -2), 4},
		{"and not when it shrinks", pods(10, 10, 10, -2), 1},
		{"unknown pods keep their place when it shrinks", pods(10, 10, 10, -1), 2},
		{"unknown pods do not turn it around", pods(60, -1), 2},
	} {
		for _, target := range []autoscalingv2.MetricTarget{{AverageUtilization: &half}, {AverageValue: &value}} {
			m := autoscalingv2.MetricSpec{Type: autoscalingv2.ResourceMetricSourceType, Resource: &autoscalingv2.ResourceMetricSource{Name: "cpu", Target: target}}
			got, err := propose(m, c.pods, int32(len(c.pods)))
			if err != nil || got.replicas != c.want {
				t.Errorf("%s: %d replicas, %v; want %d", c.name, got.replicas, err, c.want)
			}
		}
	}
	m := autoscalingv2.MetricSpec{Resource: &autoscalingv2.ResourceMetricSource{Name: "cpu", Target: autoscalingv2.MetricTarget{AverageUtilization: &half}}}
	if _, err := propose(m, pods(-1, -1), 2); err == nil {
		t.Error("nothing is known, and something is proposed")
	}
}

// TestPace follows a load that jumps up, falls for a moment, and then for good.
func TestPace(t *testing.T) {
	p, now, size := &past{}, time.Unix(0, 0), int32(2)
	step := func(after time.Duration, proposal, want int32) {
		t.Helper()
		now = now.Add(after)
		p.propose(now, size, proposal)
		next := pace(nil, p, now, size)
		if next != want {
			t.Fatalf("at %s, with %d replicas and %d proposed: %d, want %d", now.UTC().Format("04:05"), size, proposal, next, want)
		}
		if next != size {
			p.changes = append(p.changes, moment{now, next - size})
		}
		size = next
	}
	step(0, 20, 6)               // four at once
	step(time.Second, 20, 6)     // and no more in the same period
	step(15*time.Second, 20, 12) // then twice as many
	step(15*time.Second, 20, 20)
	step(15*time.Second, 3, 20) // a moment's rest changes nothing
	step(15*time.Second, 20, 20)
	step(15*time.Second, 3, 20)
	step(4*time.Minute, 3, 20)
	step(2*time.Minute, 3, 3) // five minutes do
	step(time.Second, 5, 5)   // and it grows again at once

	off, fast := autoscalingv2.DisabledPolicySelect, int32(0)
	b := &autoscalingv2.HorizontalPodAutoscalerBehavior{ScaleDown: &autoscalingv2.HPAScalingRules{SelectPolicy: &off, StabilizationWindowSeconds: &fast}}
	p.propose(now.Add(time.Second), size, 1)
	if n := pace(b, p, now.Add(time.Second), size); n != size {
		t.Errorf("shrinks to %d though it may not", n)
	}
}

func TestUtilizationCountsSidecarsButNotInitContainers(t *testing.T) {
	samples := pods(100, 100)
	for _, s := range samples {
		oneCPU := s.Spec.Containers[0].Resources
		s.Spec.InitContainers = []corev1.Container{
			{Name: "init", Resources: oneCPU},
			{Name: "sidecar", Resources: oneCPU, RestartPolicy: new(corev1.ContainerRestartPolicyAlways)},
		}
		s.usage["sidecar"] = corev1.ResourceList{"cpu": resource.MustParse("2")}
	}
	target := autoscalingv2.MetricTarget{AverageUtilization: new(int32(50))}
	for want, m := range map[int32]autoscalingv2.MetricSpec{
		6: {Resource: &autoscalingv2.ResourceMetricSource{Name: "cpu", Target: target}},
		8: {ContainerResource: &autoscalingv2.ContainerResourceMetricSource{Name: "cpu", Container: "sidecar", Target: target}},
	} {
		if got, err := propose(m, samples, 2); err != nil || got.replicas != want {
			t.Errorf("got %d replicas, %v; want %d", got.replicas, err, want)
		}
	}
}
