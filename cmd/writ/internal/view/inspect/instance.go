package inspect

import (
	"cmp"
	"math"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	resourcehelpers "k8s.io/component-helpers/resource"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// instanceWorkloads are the kinds between a pod and the workload that a Blueprint made.
var instanceWorkloads = []api.Kind{api.Pod, api.ReplicaSet, api.Deployment, api.StatefulSet, api.Job, api.CronJob}

// Resources are the requests of provisioned pods and claims.
type Resources struct {
	MilliCPU int64 `json:"milliCPU"`
	Memory   int64 `json:"memoryBytes"`
	Storage  int64 `json:"storageBytes"`
}

func (r *Resources) addShare(of Resources, share float64) {
	r.MilliCPU += scaleAmount(of.MilliCPU, share)
	r.Memory += scaleAmount(of.Memory, share)
	r.Storage += scaleAmount(of.Storage, share)
}

func scaleAmount[T int64 | uint64](n T, share float64) T { return T(math.Round(float64(n) * share)) }

// instance is a provisioned Offer.
type instance struct {
	consumers []*api.Dependency
	resources Resources
	// originators caches the result of findOriginators for its Dependencies.
	originators map[string]float64
}

// instanceIndex finds an instance by the UID of a Dependency on it, or of one of its objects.
type instanceIndex struct{ usedBy, owning map[types.UID]*instance }

func indexInstances(s access.State, dependencies []*api.Dependency) instanceIndex {
	x := instanceIndex{usedBy: map[types.UID]*instance{}, owning: map[types.UID]*instance{}}
	byOffer := map[types.UID]*instance{}
	for _, d := range dependencies {
		if !d.Spec.Target.Provisions() {
			continue
		}
		offer := access.FindOffer(s, d.Namespace, d.TargetService().Name)
		if offer == nil || offer.Status.Instance == nil {
			continue
		}
		if byOffer[offer.UID] == nil {
			byOffer[offer.UID] = new(instance)
		}
		i := byOffer[offer.UID]
		i.consumers, x.usedBy[d.UID] = append(i.consumers, d), i
		for _, o := range offer.Status.Instance.Objects {
			x.owning[types.UID(o.UID)] = i
		}
	}
	x.addRequests(s)
	return x
}

// addRequests adds up each instance's unfinished pods, and the claims that it created or mounts.
func (x instanceIndex) addRequests(s access.State) {
	mounted := map[object.Key]*instance{}
	for o := range s.List("", api.Pod.Kind, "") {
		workload, _ := access.WorkloadOf(s, o)
		i := x.owning[types.UID(workload.UID)]
		if i == nil {
			continue
		}
		pod := access.Find[corev1.Pod](s, o.Key())
		if pod == nil || podstate.Ended(pod) {
			continue
		}
		requests := resourcehelpers.PodRequests(pod, resourcehelpers.PodResourcesOptions{})
		i.resources.MilliCPU += requests.Cpu().MilliValue()
		i.resources.Memory += requests.Memory().Value()
		for _, v := range pod.Spec.Volumes {
			if v.PersistentVolumeClaim != nil {
				mounted[api.PersistentVolumeClaim.Key(pod.Namespace, v.PersistentVolumeClaim.ClaimName)] = i
			}
		}
	}
	for o := range s.List("", api.PersistentVolumeClaim.Kind, "") {
		i := cmp.Or(x.owning[types.UID(o.Meta().UID)], mounted[o.Key()])
		if claim := access.Find[corev1.PersistentVolumeClaim](s, o.Key()); i != nil && claim != nil {
			i.resources.Storage += claim.Spec.Resources.Requests.Storage().Value()
		}
	}
}

// findOriginators divides a Dependency among the workloads at the start of its chains.
// Each Dependency on an instance takes an equal share of what the instance uses.
func (x instanceIndex) findOriginators(d *api.Dependency) map[string]float64 {
	i := x.owning[d.UID]
	if i == nil {
		return map[string]float64{access.NameConsumer(d): 1}
	}
	if i.originators == nil {
		i.originators = map[string]float64{}
		for _, consumer := range i.consumers {
			for name, share := range x.findOriginators(consumer) {
				i.originators[name] += share / float64(len(i.consumers))
			}
		}
	}
	return i.originators
}
