package mention

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/internal/envvar"
	"github.com/writ-dev/writ/render"
)

// findExternal returns the external hosts that a workload names without a Dependency.
func (x Index) findExternal(d render.Document, pod *corev1.PodTemplateSpec, settings []setting) (found []Undeclared) {
	workload := d.Object.Key()
	for _, s := range settings {
		for _, h := range envvar.FindHosts(s.key, s.text) {
			host := findExternalName(s.key, s.text, h)
			if host == "" || x.isInCluster(workload.Namespace, host) || x.isOwnRouteHost(workload.Namespace, pod, host) {
				continue
			}

			isKnown := slices.ContainsFunc(found, func(o Undeclared) bool { return o.External == host && o.Port == h.Port })
			if !isKnown && !x.isExternalDeclared(workload, host, h.Port) {
				found = append(found, Undeclared{Workload: d, Path: s.path, Setting: s.name, External: host, Port: h.Port})
			}
		}
	}
	return found
}

// isInCluster recognizes SERVICE.NAMESPACE and POD.SERVICE, also for a Service of another project.
func (x Index) isInCluster(namespace, host string) bool {
	first, rest, _ := strings.Cut(host, ".")
	for _, name := range []string{host, rest} {
		if _, service := x.findService(namespace, name); service != nil {
			return true
		}
	}
	if _, hasDependencies := x.dependencies[rest]; hasDependencies || rest == namespace {
		return true
	}

	return slices.ContainsFunc(x.dependencies[namespace], func(d *api.Dependency) bool {
		target := d.Spec.Target.Service
		return target != nil && target.Name == first && target.Namespace == rest
	})
}

// isOwnRouteHost reports whether a route leads from a host to the pod.
func (x Index) isOwnRouteHost(namespace string, pod *corev1.PodTemplateSpec, host string) bool {
	routes := x.routes[namespace]
	return slices.ContainsFunc(routes, func(rule reference.RouteRule) bool {
		isDefaultBackend := rule.Host == "" && rule.Path == ""
		isNamed := func(other reference.RouteRule) bool {
			return other.Route == rule.Route && matchesHost(other.Host, host)
		}
		if !matchesHost(rule.Host, host) && !(isDefaultBackend && slices.ContainsFunc(routes, isNamed)) {
			return false
		}

		_, service := x.findService(namespace, rule.Backend.Target.Name)
		return service != nil && IsBackend(service, pod)
	})
}

func (x Index) isExternalDeclared(workload object.Key, host string, port int) bool {
	return slices.ContainsFunc(x.dependencies[workload.Namespace], func(dependency *api.Dependency) bool {
		switch d := dependency.Spec; {
		case d.Consumer.Kind != workload.Kind || d.Consumer.Name != workload.Name:
			return false
		case d.Target.External != nil:
			return allowsExternal(d.Target.External, host, port)
		case d.Target.Service != nil:
			return x.allowsExternalName(workload.Namespace, d.Target.Service, host, port)
		}
		return false
	})
}

func allowsExternal(target *api.ExternalTarget, host string, port int) bool {
	if !target.AllPorts && !slices.Contains(target.Ports, int32(port)) {
		return false
	}
	if address, err := netip.ParseAddr(host); err == nil {
		return target.MatchesAddress(address)
	}
	return matchesHost(target.Host, host)
}

// allowsExternalName reports whether the target is an ExternalName Service for the host.
func (x Index) allowsExternalName(namespace string, target *api.ServiceTarget, host string, port int) bool {
	_, service := x.findService(cmp.Or(target.Namespace, namespace), target.Name)
	if service == nil || !matchesHost(service.Spec.ExternalName, host) {
		return false
	}

	i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return int(p.Port) == port })
	if len(target.Ports) == 0 {
		return i >= 0 || len(service.Spec.Ports) == 0
	}
	if i >= 0 && slices.Contains(target.Ports, api.PortName(service.Spec.Ports[i].Name)) {
		return true
	}
	return slices.Contains(target.Ports, api.PortName(strconv.Itoa(port)))
}

// matchesHost takes a name, or a wildcard such as *.example.com.
func matchesHost(pattern, host string) bool {
	pattern = strings.TrimSuffix(pattern, ".")
	if suffix, isWildcard := strings.CutPrefix(pattern, "*"); isWildcard {
		return strings.HasSuffix(host, suffix)
	}
	return pattern == host
}
