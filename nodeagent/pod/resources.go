package pod

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// sumPodResources limits the pod's memory only if every container has a limit.
// That bounds memory volumes, which outlast the container that filled them.
func sumPodResources(p *corev1.Pod) runtime.Resources {
	requests, limits := resourcehelper.PodRequests(p, resourcehelper.PodResourcesOptions{}), resourcehelper.PodLimits(p, resourcehelper.PodResourcesOptions{})
	r := runtime.Resources{RequestMilliCPU: requests.Cpu().MilliValue(), MemoryBytes: limits.Memory().Value()}
	if api.IsBatch(p) {
		r.RequestMilliCPU = 0 // the lowest weight
	}
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		if c.Resources.Limits.Memory().IsZero() {
			r.MemoryBytes = 0
		}
	}
	return r
}

// convertResources ranks containers for the OOM killer as Kubernetes does, and
// those of batch pods first.
func convertResources(c corev1.ResourceRequirements, p *corev1.Pod, nodeMemory int64) runtime.Resources {
	r := runtime.Resources{MilliCPU: c.Limits.Cpu().MilliValue(), MemoryBytes: c.Limits.Memory().Value(), RequestMilliCPU: c.Requests.Cpu().MilliValue()}
	switch class := podstate.QOSClass(p); {
	case class == corev1.PodQOSBestEffort || api.IsBatch(p):
		r.OOMScoreAdj = 1000
	case class == corev1.PodQOSGuaranteed:
		r.OOMScoreAdj = -997
	default:
		r.OOMScoreAdj = int(min(max(1000-1000*c.Requests.Memory().Value()/max(1, nodeMemory), 3), 999))
	}
	return r
}
