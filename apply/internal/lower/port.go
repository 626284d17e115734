package lower

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Policies have port numbers instead of names. OVN-Kubernetes does not support a name: by
// its version, it opens every port or none.

// listTargetPorts returns the target ports as the Service spells them.
func listTargetPorts(ports []corev1.ServicePort) (targets []port) {
	for _, p := range ports {
		if p.TargetPort.IntVal == 0 && p.TargetPort.StrVal == "" {
			p.TargetPort = intstr.FromInt32(p.Port)
		}

		target := port{Protocol: new(cmp.Or(p.Protocol, corev1.ProtocolTCP))}
		if p.TargetPort != intstr.FromInt32(0) { // otherwise it is every port
			target.Port = &p.TargetPort
		}
		if !slices.ContainsFunc(targets, func(t port) bool { return reflect.DeepEqual(t, target) }) {
			targets = append(targets, target)
		}
	}
	return targets
}

// portFinder finds the numbers of the target ports of Services.
type portFinder struct {
	*compiler
	workloads *workloadIndex
	// numbers caches those that the cluster has supplied.
	numbers map[namedPort][]int32
}

// listPodPorts returns the ports that some ports of a Service lead to, on all its pods.
func (f *portFinder) listPodPorts(service *corev1.Service, wanted []corev1.ServicePort) []port {
	return f.numberPorts(f.workloads.findBackends(service), service, wanted)
}

// listBackendPorts returns the part of listPodPorts that belongs to one backend.
func (f *portFinder) listBackendPorts(w workload, service *corev1.Service, wanted []corev1.ServicePort) []port {
	return f.numberPorts([]workload{w}, service, wanted)
}

func (f *portFinder) numberPorts(backends []workload, service *corev1.Service, wanted []corev1.ServicePort) []port {
	var numbered []corev1.ServicePort
	for _, p := range wanted {
		if p.TargetPort.StrVal == "" {
			numbered = append(numbered, p)
			continue
		}

		numbers := listNumbers(backends, p)
		if len(listNumbers(f.workloads.findBackends(service), p)) == 0 {
			numbers = f.readNumbers(service, p)
			if len(numbers) == 0 {
				numbered = append(numbered, p)
			}
		}

		for _, number := range numbers {
			p.TargetPort = intstr.FromInt32(number)
			numbered = append(numbered, p)
		}
	}
	return listTargetPorts(numbered)
}

func listNumbers(backends []workload, p corev1.ServicePort) (numbers []int32) {
	for _, w := range backends {
		if number, ok := access.FindTargetPort(p, w.spec); ok {
			numbers = append(numbers, number)
		}
	}

	slices.Sort(numbers)
	return numbers
}

// namedPort is a target port of a Service.
type namedPort struct {
	service  object.Key
	name     string
	protocol corev1.Protocol
}

// readNumbers looks up a named port that no workload of the release has. It warns if it finds none.
func (f *portFinder) readNumbers(service *corev1.Service, p corev1.ServicePort) []int32 {
	id := namedPort{api.Service.Key(service.Namespace, service.Name), p.TargetPort.StrVal, p.Protocol}
	if numbers, ok := f.numbers[id]; ok {
		return numbers
	}

	// Templates come first, because they do not depend on which pods are running.
	numbers := listNumbers(f.readBackends(service), p)
	if len(numbers) == 0 {
		numbers = f.readEndpointNumbers(service, p)
	}
	if len(numbers) == 0 {
		f.warn("the number of the target port %s of %s is unknown, so the policies name it, which OpenShift does not support; give the number in the Service or in kubernetes.services", id.name, id.service)
	}

	f.numbers[id] = numbers
	return numbers
}

// readBackends returns the workloads outside the release that a Service selects.
func (f *portFinder) readBackends(service *corev1.Service) (backends []workload) {
	selector := labels.SelectorFromValidatedSet(service.Spec.Selector)
	for _, kind := range []api.Kind{api.Deployment, api.StatefulSet, api.DaemonSet, api.ReplicaSet} {
		for _, o := range f.Facts.List(kind, service.Namespace).Value {
			w, hasPods := readWorkload(o)
			isForeign := hasPods && access.IsWorkload(o) && !f.has(o.Key())
			if isForeign && !selector.Empty() && selector.Matches(w.labels) {
				backends = append(backends, w)
			}
		}
	}
	return backends
}

// readEndpointNumbers covers the pods that an operator creates, and ports that a webhook adds.
func (f *portFinder) readEndpointNumbers(service *corev1.Service, p corev1.ServicePort) (numbers []int32) {
	for _, o := range f.Facts.List(api.EndpointSlice, service.Namespace).Value {
		slice, err := api.Decode[discoveryv1.EndpointSlice](o)
		if err != nil || slice.Labels[discoveryv1.LabelServiceName] != service.Name {
			continue
		}

		for _, served := range slice.Ports {
			if served.Port != nil && *cmp.Or(served.Name, new("")) == p.Name {
				numbers = append(numbers, *served.Port)
			}
		}
	}

	slices.Sort(numbers)
	return numbers
}

// annotationPorts on an offered Service lists all ports that its pods are known to have.
const annotationPorts = "writ.dev/pod-ports"

// formatPodPorts returns the value of annotationPorts.
func (f *portFinder) formatPodPorts(service *corev1.Service) string {
	var numbers []string
	backends := f.workloads.findBackends(service)
	for _, w := range backends {
		for _, container := range slices.Concat(w.spec.InitContainers, w.spec.Containers) {
			for _, p := range container.Ports {
				numbers = append(numbers, fmt.Sprint(p.ContainerPort))
			}
		}
	}

	isBackend := func(w workload) bool {
		return slices.ContainsFunc(backends, func(b workload) bool { return b.key == w.key })
	}
	for o := range f.state.List("", api.Service.Kind, service.Namespace) {
		other := access.Find[corev1.Service](f.state, o.Key())
		if other == nil || !slices.ContainsFunc(f.workloads.findBackends(other), isBackend) {
			continue
		}
		for _, p := range listTargetPorts(other.Spec.Ports) {
			if p.Port != nil && p.Port.Type == intstr.Int {
				numbers = append(numbers, p.Port.String())
			}
		}
	}

	slices.Sort(numbers)
	return strings.Join(slices.Compact(numbers), ",")
}

// listFuturePorts returns the ports that a Service outside the release may lead to later, in place
// of its present targets. If its own policies limit who reaches which port, these are all numbers
// that its pods do not use. Otherwise they are the names of its targets.
func (f *portFinder) listFuturePorts(service *corev1.Service, wanted []corev1.ServicePort, present []port) (future []port) {
	if f.has(api.Service.Key(service.Namespace, service.Name)) {
		return nil
	}

	used, isEnforced := service.Annotations[annotationPorts]
	if !isEnforced {
		return slices.DeleteFunc(listTargetPorts(wanted), func(p port) bool {
			isPresent := slices.ContainsFunc(present, func(other port) bool { return reflect.DeepEqual(p, other) })
			return isPresent || p.Port == nil || p.Port.Type == intstr.Int || f.Facts.IsOffline() || f.Facts.IsOpenShift()
		})
	}

	bounds := []int32{0, math.MaxUint16 + 1}
	for _, text := range api.SplitList(used) {
		bounds = append(bounds, min(max(intstr.Parse(text).IntVal, 0), math.MaxUint16))
	}
	slices.Sort(bounds)

	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
		if !slices.ContainsFunc(present, func(p port) bool { return *p.Protocol == protocol }) {
			continue
		}
		for i, next := range bounds[1:] {
			if first := bounds[i] + 1; first < next {
				future = append(future, port{Protocol: &protocol, Port: new(intstr.FromInt32(first)), EndPort: new(next - 1)})
			}
		}
	}
	return future
}

// followsService reports whether the ports of a rule include a result of listFuturePorts.
func followsService(ports []port) bool {
	return slices.ContainsFunc(ports, func(p port) bool { return p.EndPort != nil || p.Port != nil && p.Port.Type == intstr.String })
}
