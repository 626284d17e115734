package execute

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/forward"
)

// listDependencies returns the Dependencies of a workload. Kubernetes does not store them, so
// there they come from the project.
func (s *session) listDependencies(ctx context.Context, workload object.Object) ([]*api.Dependency, error) {
	var objects []object.Object
	if s.cluster.IsKubernetes() {
		site, err := s.loadSite(ctx)
		if err != nil {
			return nil, fmt.Errorf("on Kubernetes, --local reads the dependencies from the project: %w", err)
		}
		for _, d := range site.Rendered.Documents {
			objects = append(objects, d.Object)
		}
		if !slices.ContainsFunc(objects, func(o object.Object) bool { return o.Key() == workload.Key() }) {
			s.ui.Step("warning", "the project does not have %s, so its dependencies are unknown and none is forwarded", workload.Key())
		}
	} else {
		list, err := s.cluster.Direct.List(ctx, api.DependencyKind, api.ListOptions{Namespace: s.Namespace})
		if err != nil {
			return nil, err
		}
		objects = list.Items
	}

	consumer := api.WorkloadReference{Kind: workload.Kind(), Name: workload.Name()}
	return access.ListDependenciesOf(access.NewObjects(objects), s.Namespace, consumer), nil
}

// forwardDependencies forwards a port of loopback to each declared port of a Service. This
// machine reaches external hosts by itself.
func (s *session) forwardDependencies(ctx context.Context, f *forward.Forwarder, dependencies []*api.Dependency, container *corev1.Container, variables map[string]string) (routes, error) {
	var ports []forward.Port
	var withoutPort []string
	for _, d := range dependencies {
		if d.Spec.Target.External != nil {
			continue
		}

		declared, reasons := s.listServicePorts(ctx, d, variables)
		if len(declared)+len(reasons) == 0 {
			withoutPort = append(withoutPort, d.TargetService().Name)
		}
		for _, reason := range reasons {
			s.ui.Step("warning", "Dependency %s is not forwarded: %s", d.Name, reason)
		}
		ports = append(ports, declared...)
	}

	if len(withoutPort) > 0 {
		s.ui.Step("note", "no port of %s is forwarded, because neither its app's ports nor a variable names one", strings.Join(withoutPort, ", "))
	}

	release := reservePorts(container)
	_, err := f.Update(ctx, ports)
	release()

	r := routes{namespace: s.Namespace}
	for _, p := range ports {
		next := route{p.Namespace, p.Service, int(p.Port), f.FindLocalPort(p)}
		if next.local != 0 && !slices.Contains(r.list, next) {
			r.list = append(r.list, next)
			s.ui.Step("forward", "%s:%d → %s:%d", loopback, next.local, p.Service, p.Port)
		}
	}
	return r, err
}

// listServicePorts returns the ports that a Dependency declares, and why any cannot be forwarded.
// For a Dependency on every port, these are the ports that the Service lists or the variables name.
func (s *session) listServicePorts(ctx context.Context, d *api.Dependency, variables map[string]string) (ports []forward.Port, reasons []string) {
	target := d.TargetService()
	if target == nil {
		return nil, []string{"it is not known which instance it uses"}
	}

	service, err := controller.Get[corev1.Service](ctx, s.cluster.Direct, api.Service.Key(cmp.Or(target.Namespace, d.Namespace), target.Name))
	if err != nil {
		return nil, []string{err.Error()}
	}

	declared := access.SelectPorts(service, target.Ports)
	if access.WantsAnyPort(target.Ports) {
		probe := routes{namespace: s.Namespace, list: []route{{namespace: service.Namespace, service: service.Name}}}
		for _, port := range probe.listNamedPorts(variables) {
			declared = append(declared, corev1.ServicePort{Port: port})
		}
	}

	for _, port := range declared {
		if reason := forward.ExplainUnforwardable(service, port); reason != "" {
			reasons = append(reasons, reason)
			continue
		}
		ports = append(ports, forward.Port{Namespace: service.Namespace, Service: service.Name, Port: port.Port})
	}
	return ports, reasons
}

// reservePorts holds the ports on which the command will probably listen, so that no forward takes them.
func reservePorts(container *corev1.Container) (release func()) {
	var held []net.Listener
	for _, port := range container.Ports {
		listener, err := net.Listen("tcp4", net.JoinHostPort(loopback, strconv.Itoa(int(port.ContainerPort))))
		if err == nil {
			held = append(held, listener)
		}
	}

	return func() {
		for _, listener := range held {
			_ = listener.Close()
		}
	}
}
