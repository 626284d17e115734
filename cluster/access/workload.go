package access

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// Workload is who a pod acts for. UID is that of the live object.
type Workload struct {
	Kind, Name, UID string
}

// String returns "Deployment/web".
func (w Workload) String() string { return w.Kind + "/" + w.Name }

// makers are the kinds that may control an object of a kind on the way from a
// pod to the workload that it acts for. Kinds that are not here are the end of
// it, whoever controls them.
var makers = map[string][]api.Kind{
	api.Pod.Kind:        {api.ReplicaSet, api.StatefulSet, api.DaemonSet, api.Job, api.ReplicationController},
	api.ReplicaSet.Kind: {api.Deployment},
	api.Job.Kind:        {api.CronJob},
	// A revision has no pods, but its workload makes pods from it.
	api.ControllerRevision.Kind: {api.StatefulSet, api.DaemonSet},
}

// HasMakers reports whether workloads create objects of a kind.
func HasMakers(k api.Kind) bool { return !k.Custom && makers[k.Kind] != nil }

// FindMaker returns the controller reference of o, which may be zero, if it names
// a kind of workload that creates such objects. Otherwise it returns nil.
func FindMaker(o object.Object) *object.OwnerReference {
	r, _ := findMaker(o)
	return r
}

func findMaker(o object.Object) (*object.OwnerReference, api.Kind) {
	if o.IsZero() || makers[o.Kind()] == nil {
		return nil, api.Kind{}
	}
	if r := o.Controller(); r != nil {
		for _, k := range makers[o.Kind()] {
			if refersTo(r, k) {
				return r, k
			}
		}
	}
	return nil, api.Kind{}
}

// actsForItself reports whether the chain of controllers ends at o.
func actsForItself(o object.Object) bool {
	return FindMaker(o) == nil || api.IsAdopted(o.Meta().Labels)
}

// WorkloadOf follows the pod's chain of controllers: Pod to ReplicaSet to
// Deployment, Pod to Job to CronJob, or the pod itself. Each step must name a
// live object in the pod's namespace by its UID; else the pod acts for nobody,
// and false is returned. The chain ends at an object that was adopted, or whose
// controller is of another kind, such as an operator's. Selectors do not count. A Job at
// the end of the chain acts for the workload whose task it is, if any.
func WorkloadOf(s State, pod object.Object) (Workload, bool) { return findWorkload(s, pod) }

func findWorkload(s Getter, pod object.Object) (Workload, bool) {
	o := pod
	for {
		if actsForItself(o) {
			return resolveTask(s, o)
		}
		r, k := findMaker(o)
		up, ok := owner(s, k, pod.Namespace(), r)
		if !ok {
			return Workload{}, false
		}
		o = up
	}
}

func refersTo(r *object.OwnerReference, k api.Kind) bool {
	return r.Kind == k.Kind && r.APIVersion == k.APIVersion()
}

func owner(s Getter, k api.Kind, namespace string, r *object.OwnerReference) (object.Object, bool) {
	o, ok := s.Get(k.Key(namespace, r.Name))
	if !ok || r.UID == "" || o.Meta().UID != r.UID {
		return object.Object{}, false
	}
	return o, true
}

// Live reports whether the pod holds its address: bound to a node, given an
// IP, and not ended.
func Live(pod *corev1.Pod) bool {
	return pod.Spec.NodeName != "" && pod.Status.PodIP != "" &&
		!podstate.Ended(pod)
}
