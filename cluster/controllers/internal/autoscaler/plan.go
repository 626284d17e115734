package autoscaler

import (
	"fmt"
	"math"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/internal/podstate"
)

// tolerance is how far from its target a metric may be without consequence.
const tolerance = 0.1

// sample is one pod of the target and what its containers use; usage is nil when
// nobody knows.
type sample struct {
	*corev1.Pod
	usage map[string]corev1.ResourceList
}

// proposal is what one metric asks for.
type proposal struct {
	replicas int32
	status   autoscalingv2.MetricStatus
	name     string
}

// propose works out how many replicas bring a metric to its target, as Kubernetes
// does: pods that are not ready or not measured count so that they never make a
// change larger, or turn it around.
func propose(m autoscalingv2.MetricSpec, pods []sample, current int32) (proposal, error) {
	name, container, target := source(m)
	out := proposal{replicas: current, name: string(name)}
	byUse := target.AverageValue == nil
	goal := 0.0
	if byUse {
		goal = float64(*target.AverageUtilization) / 100
	} else {
		goal = target.AverageValue.AsApproximateFloat64()
	}
	var used, asked float64
	var counted, idle, unknown []float64 // what the pods asked for, or 1 each
	for _, p := range pods {
		weight := 1.0
		if byUse {
			r, ok := request(p.Pod, name, container)
			if !ok {
				return out, fmt.Errorf("missing request for %s in a container of Pod %s", name, p.Name)
			}
			weight = r
		}
		u, ok := p.use(name, container)
		switch {
		case p.Status.Phase == corev1.PodPending, name == corev1.ResourceCPU && !podstate.IsReady(p.Pod):
			idle = append(idle, weight)
		case !ok:
			unknown = append(unknown, weight)
		default:
			counted, used, asked = append(counted, weight), used+u, asked+weight
		}
	}
	if len(counted) == 0 || asked == 0 {
		return out, fmt.Errorf("no metrics returned from resource metrics API for %s", name)
	}
	out.status = report(m, name, container, used, asked, len(counted))
	ratio := used / asked / goal
	count := len(counted)
	if ratio > 1 {
		for _, w := range slices.Concat(idle, unknown) {
			asked += w // they use nothing
			count++
		}
	} else if ratio < 1 {
		for _, w := range unknown {
			asked, used = asked+w, used+w*goal // they are where they should be
			count++
		}
	}
	now := used / asked / goal
	if math.Abs(now-1) <= tolerance || (now > 1) != (ratio > 1) {
		return out, nil
	}
	n := int32(math.Ceil(now*float64(count) - 1e-9))
	if (n > current) == (now > 1) {
		out.replicas = n
	}
	return out, nil
}

// source reads a metric of one of the types that are served.
func source(m autoscalingv2.MetricSpec) (corev1.ResourceName, string, autoscalingv2.MetricTarget) {
	if m.ContainerResource != nil {
		return m.ContainerResource.Name, m.ContainerResource.Container, m.ContainerResource.Target
	}
	return m.Resource.Name, "", m.Resource.Target
}

// request is what a pod, or one of its containers, asks for.
func request(p *corev1.Pod, name corev1.ResourceName, container string) (float64, bool) {
	sum := 0.0
	for _, c := range podstate.LongRunningContainers(&p.Spec) {
		if container != "" && c.Name != container {
			continue
		}
		q, ok := c.Resources.Requests[name]
		if !ok {
			return 0, false
		}
		sum += q.AsApproximateFloat64()
	}
	return sum, sum > 0
}

func (p sample) use(name corev1.ResourceName, container string) (float64, bool) {
	sum, any := 0.0, false
	for c, list := range p.usage {
		if q, ok := list[name]; ok && (container == "" || c == container) {
			sum, any = sum+q.AsApproximateFloat64(), true
		}
	}
	return sum, any
}

// report is the metric as the status shows it.
func report(m autoscalingv2.MetricSpec, name corev1.ResourceName, container string, used, asked float64, pods int) autoscalingv2.MetricStatus {
	average := used / float64(pods)
	q := resource.NewQuantity(int64(average), resource.BinarySI)
	if name == corev1.ResourceCPU {
		q = resource.NewMilliQuantity(int64(average*1000), resource.DecimalSI)
	}
	v := autoscalingv2.MetricValueStatus{AverageValue: q}
	if _, _, target := source(m); target.AverageValue == nil {
		percent := int32(used / asked * 100)
		v.AverageUtilization = &percent
	}
	if container != "" {
		return autoscalingv2.MetricStatus{Type: m.Type, ContainerResource: &autoscalingv2.ContainerResourceMetricStatus{Name: name, Container: container, Current: v}}
	}
	return autoscalingv2.MetricStatus{Type: m.Type, Resource: &autoscalingv2.ResourceMetricStatus{Name: name, Current: v}}
}
