package access

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// maker is a workload with what its pods will be.
type maker struct {
	node
	key  object.Key
	pods *party
	// hostNetwork says that its pods share their node's address.
	hostNetwork bool
}

type label struct{ name, value string }

// workloadIndex has the workloads of one namespace.
type workloadIndex struct {
	all     []*maker
	byName  map[string]*maker // by "Kind/name"
	byLabel map[label][]*maker
}

// IsWorkload reports whether o has pods that act for it, and not for its controller.
func IsWorkload(o object.Object) bool {
	return slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(o) }) && actsForItself(o)
}

func (o *Outlook) indexWorkloads(namespace string) *workloadIndex {
	if x, ok := o.workloads[namespace]; ok {
		return x
	}
	x := &workloadIndex{byName: map[string]*maker{}, byLabel: map[label][]*maker{}}
	for _, k := range api.Workloads {
		for w := range o.r.s.List(k.Group, k.Kind, namespace) {
			if !IsWorkload(w) || w.Namespace() != namespace {
				continue
			}
			if t, _ := api.PodTemplate(w); t != nil {
				meta := t.ObjectMeta
				meta.Labels = api.ListPodLabels(w.Key(), t.Labels)
				m := &maker{node{namespace, api.WorkloadReference{Kind: k.Kind, Name: w.Name()}}, w.Key(), o.r.newParty(namespace, meta, &t.Spec, ""), t.Spec.HostNetwork}
				x.all, x.byName[k.Kind+"/"+w.Name()] = append(x.all, m), m
				for name, value := range meta.Labels {
					x.byLabel[label{name, value}] = append(x.byLabel[label{name, value}], m)
				}
			}
		}
	}
	o.workloads[namespace] = x
	return x
}

// findPods returns the pod template of the workload "Kind/name", or nil.
func (o *Outlook) findPods(namespace, workload string) *party {
	if m := o.indexWorkloads(namespace).byName[workload]; m != nil {
		return m.pods
	}
	return nil
}

// ListBackends returns the workloads whose pods a Service will send traffic to.
func (o *Outlook) ListBackends(service object.Key) (keys []object.Key) {
	if s := Find[corev1.Service](o.r.s, service); s != nil {
		for _, m := range o.listSelected(s) {
			keys = append(keys, m.key)
		}
	}
	return keys
}

// listSelected returns the workloads that a Service selects and its Offer admits.
func (o *Outlook) listSelected(service *corev1.Service) (selected []*maker) {
	if len(service.Spec.Selector) == 0 || externalName(service) != "" {
		return nil
	}
	x := o.indexWorkloads(service.Namespace)
	candidates := x.all
	for name, value := range service.Spec.Selector {
		if list := x.byLabel[label{name, value}]; len(list) < len(candidates) && controllerLabels[name] == nil {
			candidates = list
		}
	}
	offer := FindOffer(o.r.s, service.Namespace, service.Name)
	for _, m := range candidates {
		if m.matches(service.Spec.Selector) && (Workload{Kind: m.ref.Kind, Name: m.ref.Name}).serves(offer) {
			selected = append(selected, m)
		}
	}
	return selected
}

func (m *maker) matches(selector map[string]string) bool {
	for name, value := range selector {
		if own, ok := m.pods.labels[name]; (!ok || own != value) && (controllerLabels[name] == nil || !controllerLabels[name](m.ref, value)) {
			return false
		}
	}
	return true
}

// controllerLabels are on pods without being in their template. Each function reports
// whether a pod of the workload can have the value.
var controllerLabels = map[string]func(w api.WorkloadReference, value string) bool{
	appsv1.StatefulSetPodNameLabel: func(w api.WorkloadReference, value string) bool {
		ordinal, ok := strings.CutPrefix(value, w.Name+"-")
		_, err := strconv.ParseUint(ordinal, 10, 31)
		return w.Kind == api.StatefulSet.Kind && ok && err == nil
	},
	appsv1.PodIndexLabel:                 func(w api.WorkloadReference, _ string) bool { return w.Kind == api.StatefulSet.Kind },
	batchv1.JobCompletionIndexAnnotation: func(w api.WorkloadReference, _ string) bool { return w.Kind == api.Job.Kind },
}
