package access

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// ResolveConsumer returns the part of a namespace's policy that is about one workload,
// without what observe mode adds. With an indexed State, it reads only that workload
// and its targets. It reads the workload's pods first.
func ResolveConsumer(s State, namespace string, c api.WorkloadReference) Policy {
	r := newResolver(s)
	return r.finishPolicy(r.resolveConsumer(namespace, c))
}

// ResolveObserved returns the part of a namespace's policy that observe mode adds.
func (options Options) ResolveObserved(s State, namespace string) Policy {
	r := newResolver(s)
	return r.finishPolicy(r.resolveObserved(namespace, options))
}

// ListPods returns the pods that act for a workload.
func ListPods(s State, namespace string, w api.WorkloadReference) []object.Object {
	return newResolver(s).listPods(namespace, w)
}

// ListOwnedPods returns the pods whose owner references lead to o, or o if it is a pod.
// They need not act for o, which may be gone.
func ListOwnedPods(s State, o object.Object) []object.Object { return newResolver(s).listOwnedPods(o) }

func (r *resolver) listPods(namespace string, ref api.WorkloadReference) []object.Object {
	k, known := workloadKind(ref.Kind)
	if !known {
		return nil
	}
	o, ok := r.s.Get(k.Key(namespace, ref.Name))
	if !ok {
		return nil
	}
	return slices.DeleteFunc(r.listOwnedPods(o), func(pod object.Object) bool {
		w, _ := findWorkload(r.s, pod)
		return w != Workload{Kind: ref.Kind, Name: ref.Name, UID: o.Meta().UID}
	})
}

// listOwnedPods includes the pods of o's tasks.
func (r *resolver) listOwnedPods(o object.Object) []object.Object {
	pods := r.listControlledPods(o)
	for _, job := range r.finder.Find(api.Job, o.Namespace(), index.ByOwner(o.Meta().UID)) {
		if ref := FindPrincipal(job); ref != nil && ref.UID == o.Meta().UID {
			pods = append(pods, r.listControlledPods(job)...)
		}
	}
	return pods
}

func (r *resolver) listControlledPods(o object.Object) (pods []object.Object) {
	if api.Pod.Is(o) {
		return []object.Object{o}
	}
	for _, k := range []api.Kind{api.Pod, api.ReplicaSet, api.Job} {
		if !slices.ContainsFunc(makers[k.Kind], func(maker api.Kind) bool { return maker.Is(o) }) {
			continue
		}
		for _, owned := range r.finder.Find(k, o.Namespace(), index.ByOwner(o.Meta().UID)) {
			if ref := owned.Controller(); ref != nil && ref.UID == o.Meta().UID {
				pods = append(pods, r.listControlledPods(owned)...)
			}
		}
	}
	return pods
}

// backend is a live pod. The zero value stands for any other.
type backend struct {
	ip       string
	workload Workload
	pod      *corev1.Pod
}

type podID struct{ namespace, uid string }

// addPod returns a pod as the resolver first saw it, and whether that is live.
func (r *resolver) addPod(o object.Object) (backend, bool) {
	id := podID{o.Namespace(), o.Meta().UID}
	b, seen := r.pods[id]
	if pod, err := api.Decode[corev1.Pod](o); !seen && err == nil && Live(pod) {
		b = backend{ip: pod.Status.PodIP, pod: pod}
		b.workload, _ = findWorkload(r.s, o)
	}
	r.pods[id] = b
	return b, b.pod != nil
}

// findPod returns a live pod.
func (r *resolver) findPod(namespace, uid string) (backend, bool) {
	id := podID{namespace, uid}
	if _, seen := r.pods[id]; !seen {
		for _, o := range r.finder.Find(api.Pod, namespace, index.ByUID(uid)) {
			r.addPod(o)
		}
	}
	return r.pods[id], r.pods[id].pod != nil
}

func (r *resolver) resolveConsumer(namespace string, c api.WorkloadReference) (edges []Edge) {
	var workload Workload
	var from []api.GrantSource
	for _, o := range r.listPods(namespace, c) {
		if b, live := r.addPod(o); live {
			workload, from = b.workload, append(from, api.GrantSource{IP: b.ip, PodUID: o.Meta().UID})
		}
	}
	slices.SortFunc(from, compareSources)
	for _, o := range r.finder.Find(api.DependencyKind, namespace, index.ByConsumer(namespace, c.Kind+"/"+c.Name)) {
		if d, err := api.Decode[api.Dependency](o); err == nil {
			edges = append(edges, r.declared(o, d, from))
		}
	}
	return append(edges, r.resolveOwnServices(namespace, workload, from)...)
}

// resolveOwnServices resolves a workload's use of the Services that its own pods are
// behind. Only those pods count, so that nobody gains access to others by giving their
// pods the labels that a Service selects.
func (r *resolver) resolveOwnServices(namespace string, w Workload, from []api.GrantSource) (edges []Edge) {
	services := map[string]bool{}
	for _, source := range from {
		for _, o := range r.finder.Find(api.EndpointSlice, namespace, index.ByEndpoint(source.PodUID)) {
			if decodeSlice(o) != nil {
				services[o.Meta().Labels[discoveryv1.LabelServiceName]] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(services)) {
		service, ok := r.s.Get(api.Service.Key(namespace, name))
		if !ok {
			continue
		}
		e := Edge{
			Grant: "s-" + w.UID + "-" + service.Meta().UID,
			Phase: Ready,
			Spec:  api.GrantSpec{ConsumerNamespace: namespace, Consumer: w.String(), ServiceNamespace: namespace, ServiceName: name, From: from},
		}
		r.target(&e.Spec, nil, &w)
		r.narrow(&e.Spec)
		edges = append(edges, e)
	}
	return edges
}
