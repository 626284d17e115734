// Package quota says what the objects of a namespace may take: a ResourceQuota
// bounds them all together, a LimitRange bounds and completes each pod.
//
// It is pure. The registry charges quotas inside of the transaction that takes
// or frees something, so that what is used is never more than was allowed, nor
// out of date; the compiler asks the same questions about documents.
package quota

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelpers "k8s.io/component-helpers/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	countPrefix    = "count/"
	requestsPrefix = "requests."
	limitsPrefix   = "limits."
)

// counted are the kinds of the core group that a quota may name by their plural
// alone.
var counted = []string{"services", "configmaps", "secrets", "replicationcontrollers", "resourcequotas", "persistentvolumeclaims"}

// usage is what an object takes, by every name that a quota may have for it.
func usage(k api.Kind, o object.Object) corev1.ResourceList {
	out := corev1.ResourceList{}
	count := func(name string, n int) {
		if n > 0 {
			out[corev1.ResourceName(name)] = *resource.NewQuantity(int64(n), resource.DecimalSI)
		}
	}
	count(countPrefix+k.GVR().GroupResource().String(), 1)
	if k.Group != "" {
		return out
	}
	switch k.Kind {
	case api.Pod.Kind:
		if p, err := api.Decode[corev1.Pod](o); err == nil && !podstate.Ended(p) {
			count("pods", 1)
			addPod(out, &p.Spec)
		}
	case api.Service.Kind:
		count("services", 1)
		if s, err := api.Decode[corev1.Service](o); err == nil {
			ports := 0
			for _, p := range s.Spec.Ports {
				if p.NodePort != 0 {
					ports++
				}
			}
			count("services.nodeports", ports)
			if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
				count("services.loadbalancers", 1)
			}
		}
	case api.PersistentVolumeClaim.Kind:
		count(k.Resource, 1)
		if c, err := api.Decode[corev1.PersistentVolumeClaim](o); err == nil {
			out[corev1.ResourceRequestsStorage] = *c.Spec.Resources.Requests.Storage()
			if class := c.Spec.StorageClassName; class != nil {
				count(*class+volume.QuotaClassInfix+k.Resource, 1)
				out[corev1.ResourceName(*class+volume.QuotaClassInfix)+corev1.ResourceRequestsStorage] = *c.Spec.Resources.Requests.Storage()
			}
		}
	default:
		count(k.Resource, 1)
	}
	return out
}

// addPod adds the requests and limits of a pod under their names in quotas.
func addPod(out corev1.ResourceList, s *corev1.PodSpec) {
	requests, limits := podResources(s)
	for name, q := range requests {
		switch name {
		case corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage:
			out[name] = q
		}
		out[requestsPrefix+name] = q
		if strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) {
			out[name] = q
		}
	}
	for name, q := range limits {
		out[limitsPrefix+name] = q
	}
}

// podResources is a pod's peak demand, including sidecars and overhead.
func podResources(s *corev1.PodSpec) (requests, limits corev1.ResourceList) {
	p, options := &corev1.Pod{Spec: *s}, resourcehelpers.PodResourcesOptions{}
	return resourcehelpers.PodRequests(p, options), resourcehelpers.PodLimits(p, options)
}

func add(to, what corev1.ResourceList) {
	for name, q := range what {
		sum := to[name]
		sum.Add(q)
		to[name] = sum
	}
}
