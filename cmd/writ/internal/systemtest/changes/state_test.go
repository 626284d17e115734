package changes

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

// state says what a request would do in a namespace. It shares no code with the planner
// or with package access.
type state struct {
	pods         []*corev1.Pod
	services     map[string]*corev1.Service
	offers       map[string]*api.Offer
	routes       []route
	dependencies []*api.Dependency
	policies     []*networkingv1.NetworkPolicy
	// owners has the ReplicaSets and the Deployments by UID.
	owners map[string]object.Object
	router router
	// isUnknown, if set, reports whether the network has yet to learn a port's name.
	isUnknown func(portName) bool
}

// portName identifies a port as an EndpointSlice does.
type portName struct{ service, name string }

// stateKinds are the kinds that a state is made of.
var stateKinds = []api.Kind{api.Pod, api.ReplicaSet, api.Deployment, api.Service, api.OfferKind, api.Ingress, httpRoute, api.DependencyKind, api.NetworkPolicy}

func listObjects(view store.Snapshot) (objects []object.Object) {
	for _, kind := range stateKinds {
		objects = slices.AppendSeq(objects, view.List(kind.Group, kind.Kind, namespace))
	}
	return objects
}

func readState(view store.Snapshot) *state { return buildState(listObjects(view)) }

func buildState(objects []object.Object) *state {
	s := &state{services: map[string]*corev1.Service{}, offers: map[string]*api.Offer{}, owners: map[string]object.Object{}}
	for _, o := range objects {
		switch o.Kind() {
		case api.Pod.Kind:
			s.pods = append(s.pods, decode[corev1.Pod](o))
		case api.ReplicaSet.Kind, api.Deployment.Kind:
			s.owners[o.Meta().UID] = o
		case api.Service.Kind:
			s.services[o.Name()] = decode[corev1.Service](o)
		case api.OfferKind.Kind:
			s.offers[o.Name()] = decode[api.Offer](o)
		case api.Ingress.Kind, httpRoute.Kind:
			s.routes = append(s.routes, readRoute(o))
		case api.DependencyKind.Kind:
			s.dependencies = append(s.dependencies, decode[api.Dependency](o))
		case api.NetworkPolicy.Kind:
			s.policies = append(s.policies, decode[networkingv1.NetworkPolicy](o))
		}
	}
	return s
}

// findWorkload returns the name of a pod's Deployment, StatefulSet or Job.
func findWorkload(pod *corev1.Pod) string {
	owner := metav1.GetControllerOf(pod)
	switch {
	case owner == nil:
		return ""
	case owner.Kind != api.ReplicaSet.Kind:
		return owner.Name
	}
	return owner.Name[:strings.LastIndex(owner.Name, "-")]
}

// actsFor reports whether Writ's cluster gives a pod the access of a workload. That needs all its owners.
func (s *state) actsFor(pod *corev1.Pod, workload string) bool {
	owner := metav1.GetControllerOf(pod)
	if owner == nil || owner.Kind != api.ReplicaSet.Kind {
		return findWorkload(pod) == workload
	}

	set := s.owners[string(owner.UID)]
	return findWorkload(pod) == workload && !set.IsZero() && set.Controller() != nil && !s.owners[set.Controller().UID].IsZero()
}

// readVariable returns a variable that a pod has started with.
func readVariable(pod *corev1.Pod, name string) string {
	for variable := range strings.FieldsSeq(pod.Status.Message) {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value
		}
	}
	return ""
}

// address is a port of a Service.
type address struct {
	service string
	port    int32
}

// listCalls returns what a pod calls, by the ID of the app that it expects there.
func listCalls(pod *corev1.Pod) map[string]address {
	calls := map[string]address{}
	for variable := range strings.FieldsSeq(pod.Status.Message) {
		name, value, _ := strings.Cut(variable, "=")
		id, isCall := strings.CutPrefix(name, "CALL_")
		parsed, err := url.Parse(value)
		if !isCall || err != nil {
			continue
		}

		service, _, _ := strings.Cut(parsed.Hostname(), ".")
		port, err := strconv.Atoi(parsed.Port())
		if err != nil {
			port = 80
		}
		calls[id] = address{service, int32(port)}
	}
	return calls
}

// isWorking reports whether a pod makes calls: a ready or stopping pod of an app, or a running hook.
func isWorking(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning && (hasCondition(pod, corev1.PodReady) || readVariable(pod, "ONCE") != "")
}

// explainFailure says why a request may fail, or returns "". from is nil for a route. A backend
// answers only if its own calls succeed.
func (s *state) explainFailure(from *corev1.Pod, to address, visited map[*corev1.Pod]bool) string {
	service := s.services[to.service]
	if service == nil {
		return "there is no Service " + to.service
	}
	i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == to.port })
	if i < 0 {
		return fmt.Sprintf("Service %s has no port %d", to.service, to.port)
	}

	port := service.Spec.Ports[i]
	if s.isUnknown != nil && s.isUnknown(portName{service.Name, port.Name}) {
		return fmt.Sprintf("no EndpointSlice of Service %s has the port %q yet", to.service, port.Name)
	}

	// A pod that lacks the name of a target is no endpoint of that port.
	backends := slices.DeleteFunc(s.listBackends(service), func(pod *corev1.Pod) bool {
		return port.TargetPort.Type == intstr.String && findListener(pod, port) == nil
	})
	if len(backends) == 0 {
		return fmt.Sprintf("Service %s has no ready pod for port %d", to.service, to.port)
	}

	for _, backend := range backends {
		switch {
		case findListener(backend, port) == nil:
			return fmt.Sprintf("%s does not listen on port %d", backend.Name, port.TargetPort.IntVal)
		case !s.allows(from, backend, service, port):
			return fmt.Sprintf("the connection to %s through Service %s is denied", backend.Name, to.service)
		case visited[backend]:
			continue
		}

		visited[backend] = true
		for _, next := range listCalls(backend) {
			if why := s.explainFailure(backend, next, visited); why != "" {
				return "for " + backend.Name + ", " + why
			}
		}
	}
	return ""
}

// findListener returns the port of a pod that a port of a Service leads to, or nil.
func findListener(pod *corev1.Pod, port corev1.ServicePort) *corev1.ContainerPort {
	for _, own := range pod.Spec.Containers[0].Ports {
		if port.TargetPort == intstr.FromString(own.Name) || port.TargetPort == intstr.FromInt32(own.ContainerPort) {
			return &own
		}
	}
	return nil
}

// leadsInCircle reports whether the calls of a pod lead back to it, or to a pod on the path to it.
func (s *state) leadsInCircle(from *corev1.Pod, path []*corev1.Pod) bool {
	if slices.Contains(path, from) {
		return true
	}

	for _, call := range listCalls(from) {
		service := s.services[call.service]
		if service != nil && slices.ContainsFunc(s.listBackends(service), func(to *corev1.Pod) bool { return s.leadsInCircle(to, append(path, from)) }) {
			return true
		}
	}
	return false
}

func (s *state) listBackends(service *corev1.Service) (backends []*corev1.Pod) {
	offer := s.offers[service.Name]
	for _, pod := range s.pods {
		isOffered := offer == nil || s.actsFor(pod, offer.Spec.Backend.Workload.Name)
		isReady := hasCondition(pod, corev1.PodReady) && pod.DeletionTimestamp == nil
		if isOffered && isReady && labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(pod.Labels)) {
			backends = append(backends, pod)
		}
	}
	return backends
}

// allows applies the NetworkPolicies if there are any, and otherwise the Dependencies.
func (s *state) allows(from, to *corev1.Pod, service *corev1.Service, port corev1.ServicePort) bool {
	if len(s.policies) > 0 {
		listener := findListener(to, port)
		return listener != nil && s.admits(from, to, listener) && (from == nil || s.releases(from, to, listener))
	}

	return from == nil || slices.ContainsFunc(s.dependencies, func(d *api.Dependency) bool {
		return s.actsFor(from, d.Spec.Consumer.Name) && d.TargetService().Name == service.Name && declaresPort(d, port)
	})
}

func declaresPort(d *api.Dependency, port corev1.ServicePort) bool {
	ports := d.TargetService().Ports
	return len(ports) == 0 || slices.Contains(ports, api.PortName(port.Name)) || slices.Contains(ports, api.PortName(fmt.Sprint(port.Port)))
}

func (s *state) admits(from, to *corev1.Pod, listener *corev1.ContainerPort) bool {
	return slices.ContainsFunc(s.policies, func(p *networkingv1.NetworkPolicy) bool {
		return selects(&p.Spec.PodSelector, to) && slices.ContainsFunc(p.Spec.Ingress, func(rule networkingv1.NetworkPolicyIngressRule) bool {
			isRouter := from == nil && slices.ContainsFunc(rule.From, s.router.isPeer)
			return (isRouter || hasPeer(rule.From, from)) && hasPort(rule.Ports, listener)
		})
	})
}

func (s *state) releases(from, to *corev1.Pod, listener *corev1.ContainerPort) bool {
	return slices.ContainsFunc(s.policies, func(p *networkingv1.NetworkPolicy) bool {
		return selects(&p.Spec.PodSelector, from) && slices.ContainsFunc(p.Spec.Egress, func(rule networkingv1.NetworkPolicyEgressRule) bool {
			return hasPeer(rule.To, to) && hasPort(rule.Ports, listener)
		})
	})
}

func selects(selector *metav1.LabelSelector, pod *corev1.Pod) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && parsed.Matches(labels.Set(pod.Labels))
}

func hasPeer(peers []networkingv1.NetworkPolicyPeer, pod *corev1.Pod) bool {
	return len(peers) == 0 || pod != nil && slices.ContainsFunc(peers, func(peer networkingv1.NetworkPolicyPeer) bool {
		return peer.PodSelector != nil && selects(peer.PodSelector, pod)
	})
}

func hasPort(ports []networkingv1.NetworkPolicyPort, own *corev1.ContainerPort) bool {
	return len(ports) == 0 || slices.ContainsFunc(ports, func(p networkingv1.NetworkPolicyPort) bool {
		return p.Port.IntVal == own.ContainerPort || p.Port.StrVal == own.Name
	})
}

// mayConnect reports whether any connection from one pod to another is allowed.
func (s *state) mayConnect(from, to *corev1.Pod) bool {
	for _, service := range s.services {
		if !slices.Contains(s.listBackends(service), to) {
			continue
		}
		if slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return s.allows(from, to, service, p) }) {
			return true
		}
	}
	return false
}
