package workload

import (
	"fmt"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
	"github.com/writ-dev/writ/internal/podstate"
)

func findScaleTarget(a *autoscalingv2.HorizontalPodAutoscaler) object.Key {
	target := a.Spec.ScaleTargetRef
	group := schema.FromAPIVersionAndKind(target.APIVersion, target.Kind).Group
	return object.Key{Group: group, Kind: target.Kind, Namespace: a.Namespace, Name: target.Name}
}

// checkAutoscaler warns of utilization targets that lack the request that they are a percentage of.
func (x *Index) checkAutoscaler(o object.Object) (found []api.Problem) {
	a := decodeWithDefaults[autoscalingv2.HorizontalPodAutoscaler](api.Autoscaler, o)
	if a == nil {
		return nil
	}

	target := findScaleTarget(a)
	scaled, isDefined := x.byKey[target]
	if !isDefined {
		return nil
	}

	template, _ := findTemplate(scaled)
	if template == nil {
		return nil
	}

	pod := template.Spec.DeepCopy()
	quota.Complete(pod, x.limitRanges[a.Namespace])
	for i, metric := range a.Spec.Metrics {
		found = append(found, checkMetric(api.IndexPath(".spec.metrics", i), metric, target, pod)...)
	}

	admission.RestorePaths(o, found)
	return found
}

func checkMetric(at string, metric autoscalingv2.MetricSpec, target object.Key, pod *corev1.PodSpec) []api.Problem {
	containers := podstate.LongRunningContainers(pod)
	if m := metric.Resource; m != nil && m.Target.AverageUtilization != nil {
		if pod.Resources != nil && hasRequest(*pod.Resources, m.Name) {
			return nil
		}
		return checkRequests(at+".resource.target.averageUtilization", m.Name, target, containers)
	}

	m := metric.ContainerResource
	if m == nil {
		return nil
	}

	var names []string
	for _, c := range containers {
		names = append(names, c.Name)
	}

	i := slices.Index(names, m.Container)
	switch {
	case i >= 0 && m.Target.AverageUtilization != nil:
		return checkRequests(at+".containerResource.target.averageUtilization", m.Name, target, containers[i:i+1])
	case i >= 0, m.Container == "", strings.HasSuffix(m.Container, "-proxy"): // service meshes inject their proxies
		return nil
	}
	return []api.Problem{newWarning(CodeMissingRequest, at+".containerResource.container", "name one of its containers: "+strings.Join(names, ", "),
		"%s %s has no container named %q, so the metric has no value", target.Kind, target.Name, m.Container)}
}

func checkRequests(at string, resource corev1.ResourceName, target object.Key, containers []corev1.Container) (found []api.Problem) {
	for _, c := range containers {
		if !hasRequest(c.Resources, resource) {
			hint := fmt.Sprintf("set resources.requests.%s of that container; utilization is a percentage of the request", resource)
			found = append(found, newWarning(CodeMissingRequest, at, hint,
				"container %s of %s %s has no %s request, so the autoscaler cannot compute its utilization", c.Name, target.Kind, target.Name, resource))
		}
	}
	return found
}

// hasRequest counts a limit too, because the request defaults to it.
func hasRequest(resources corev1.ResourceRequirements, name corev1.ResourceName) bool {
	_, isRequested := resources.Requests[name]
	_, isLimited := resources.Limits[name]
	return isRequested || isLimited
}
