package lower

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// publication has the references to a Service that make something outside the release connect to it.
type publication struct {
	// routed are those of Ingresses and routes, and hooked those that the API server follows.
	routed, hooked []reference.Reference
	// routes have the references in routed.
	routes []object.Object
}

func findPublishedPorts(documents []render.Document) map[object.Key]publication {
	published := map[object.Key]publication{}
	for _, d := range documents {
		for _, ref := range reference.ListRouteBackends(d.Object) {
			p := published[ref.Target]
			p.routed = append(p.routed, ref)
			p.routes = append(p.routes, d.Object)
			published[ref.Target] = p
		}
		for _, ref := range ListHookedServices(d.Object) {
			p := published[ref.Target]
			p.hooked = append(p.hooked, ref)
			published[ref.Target] = p
		}
	}
	return published
}

// ListHookedServices returns the Services that the API server calls because of a webhook or an APIService.
func ListHookedServices(o object.Object) (services []reference.Reference) {
	if reference.IsRoute(o.Key()) {
		return nil
	}

	for _, ref := range reference.List(o, reference.Published) {
		if ref.Target.Kind == api.Service.Kind {
			ref.Port = cmp.Or(ref.Port, "443")
			services = append(services, ref)
		}
	}
	return services
}

// SelectReferencedPorts returns the ports of a Service that any of the references lead to.
// pods are the specs of its backends.
func SelectReferencedPorts(service *corev1.Service, references []reference.Reference, pods []*corev1.PodSpec) []corev1.ServicePort {
	leadsTo := func(r reference.Reference, p corev1.ServicePort) bool {
		number := intstr.Parse(r.Port).IntVal
		switch {
		case r.Port == "":
			return true
		case number == 0:
			return r.Port == p.Name
		case !r.Is(reference.TargetPort):
			return number == p.Port
		}

		return slices.ContainsFunc(pods, func(spec *corev1.PodSpec) bool {
			target, _ := access.FindTargetPort(p, spec)
			return target == number
		})
	}

	return slices.DeleteFunc(slices.Clone(service.Spec.Ports), func(p corev1.ServicePort) bool {
		return !slices.ContainsFunc(references, func(r reference.Reference) bool { return leadsTo(r, p) })
	})
}

func (x *workloadIndex) selectReferencedPorts(service *corev1.Service, references []reference.Reference) []corev1.ServicePort {
	var pods []*corev1.PodSpec
	for _, w := range x.findBackends(service) {
		pods = append(pods, w.spec)
	}
	return SelectReferencedPorts(service, references, pods)
}

// allowPublic admits every source to published ports, and to those that the API server calls.
func (b *policyBuilder) allowPublic(k object.Key, service *corev1.Service, published publication) {
	ports := service.Spec.Ports
	if !access.IsExposed(service) {
		ports = b.workloads.selectReferencedPorts(service, published.hooked)
	}
	b.admit(policy{cause: k, name: publicPolicy + k.Name}, nil, service, ports)
}

func (b *policyBuilder) allowHostPorts() {
	for _, w := range b.workloads.list() {
		var ports []corev1.ServicePort
		for _, container := range slices.Concat(w.spec.InitContainers, w.spec.Containers) {
			for _, p := range container.Ports {
				if p.HostPort != 0 {
					ports = append(ports, corev1.ServicePort{Port: p.ContainerPort, Protocol: p.Protocol})
				}
			}
		}
		if w.spec.HostNetwork {
			b.warn("%s uses the host network, where NetworkPolicies do not apply", w.key)
		} else if len(ports) > 0 {
			b.addPolicy(policy{
				cause: w.key, namespace: w.key.Namespace, name: hostPortPolicy + w.formatName(),
				pods: w.selector, ingress: []ingressRule{{Ports: listTargetPorts(ports)}},
			})
		}
	}
}
