package access

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// Destination is where a Dependency leads, as far as that needs no pods.
type Destination struct {
	// Key names the Service, or the one that it is an alias for. Service is nil if
	// that does not exist, and Ports are its declared ports.
	Key      object.Key
	Service  *corev1.Service
	Ports    []corev1.ServicePort
	External []api.ExternalTarget
}

// FindDestination resolves a Dependency's target. It does not check consent.
func FindDestination(s State, d *api.Dependency) Destination {
	t := d.TargetService()
	if t == nil {
		return Destination{External: ExternalTargets(s, d)}
	}
	to := Destination{Key: resolveAlias(s, targetKey(d.Namespace, d))}
	if to.Service = Find[corev1.Service](s, to.Key); externalName(to.Service) != "" {
		to.External = serviceTargets(to.Service, t.Ports)
	} else if to.Service != nil {
		to.Ports = listReachablePorts(to.Service, d.Namespace, t.Ports)
	}
	return to
}

func resolveAlias(s State, service object.Key) object.Key {
	g := api.GrantSpec{ServiceNamespace: service.Namespace, ServiceName: service.Name}
	(&resolver{s: s}).followAlias(&g)
	return api.Service.Key(g.ServiceNamespace, g.ServiceName)
}

// IsExposed reports whether a Service has an address outside the cluster.
func IsExposed(service *corev1.Service) bool {
	t := service.Spec.Type
	return t == corev1.ServiceTypeNodePort || t == corev1.ServiceTypeLoadBalancer || len(service.Spec.ExternalIPs) > 0
}

// RetiringPrefix starts the names of the Dependencies, policies and Service ports that an apply
// keeps until the old pods have ended.
const RetiringPrefix = "writ-retiring-"

// IsRetiringPort reports whether an apply keeps a port only for old pods.
func IsRetiringPort(p corev1.ServicePort) bool { return strings.HasPrefix(p.Name, RetiringPrefix) }

// SelectPorts returns the wanted ports of a Service; none means all.
func SelectPorts(service *corev1.Service, want []api.PortName) []corev1.ServicePort {
	return slices.DeleteFunc(slices.Clone(service.Spec.Ports), func(p corev1.ServicePort) bool { return !isWanted(p, want) })
}

// target fills in the Service's side of g: its address, the wanted ports (all
// when there are none) and the endpoints behind them; only, if set, limits the
// endpoints to one workload's pods. It returns the wanted ports that the
// Service lacks. A Service that does not exist has no ports.
func (r *resolver) target(g *api.GrantSpec, want []api.PortName, only *Workload) (missing []string) {
	service := getService(r.s, g.ServiceNamespace, g.ServiceName)
	if service == nil {
		return nil
	}
	g.ClusterIP = service.Spec.ClusterIP
	reachable := listReachablePorts(service, g.ConsumerNamespace, want)
	if address := api.FindStableAddress(service); address != "" {
		g.ClusterIP, g.Headless = address, true
		if only != nil { // a pod that calls its own name may be sent to any pod of its workload
			reachable = append(reachable, listReachablePorts(service, g.ConsumerNamespace, []api.PortName{api.AnyPort})...)
		}
	}

	if WantsAnyPort(want) && len(reachable) == 0 {
		return []string{string(api.AnyPort)}
	}
	for _, w := range want {
		if w != api.AnyPort && !slices.ContainsFunc(offeredPorts(service, want), func(p corev1.ServicePort) bool { return isPort(p, w) }) {
			missing = append(missing, string(w))
		}
	}
	if g.ClusterIP == api.APIServiceIP || externalName(service) != "" {
		if only == nil { // no workload is behind these Services, whatever an EndpointSlice says
			g.External = serviceTargets(service, want)
		}
		return missing
	}
	for _, p := range reachable {
		port := api.GrantPort{Name: p.Name, Protocol: string(cmp.Or(p.Protocol, corev1.ProtocolTCP)), Port: p.Port}
		r.endpoints(&port, g.ServiceNamespace, g.ServiceName, only)
		r.bridgeSlices(g, &port, service, p, only)
		r.addDraining(g, &port, only)
		g.Ports = append(g.Ports, port)
	}
	return missing
}

// serviceTargets returns what the API's Service or an ExternalName leads to.
func serviceTargets(service *corev1.Service, want []api.PortName) []api.ExternalTarget {
	switch {
	case service.Spec.ClusterIP == api.APIServiceIP:
		return []api.ExternalTarget{{CIDR: api.APIServiceIP + "/32", Ports: []int32{api.APIServicePort}}}
	case WantsAnyPort(want):
		return nil
	case api.IsClusterName(externalName(service)):
		return nil // followAlias could not follow it
	}
	return externalNameTargets(service, want)
}

// isWanted reports whether p is among the wanted ports; none means all.
func isWanted(p corev1.ServicePort, want []api.PortName) bool {
	return len(want) == 0 || slices.ContainsFunc(want, func(w api.PortName) bool { return isPort(p, w) })
}

// isPort reports whether w names p, by name or by number.
func isPort(p corev1.ServicePort, w api.PortName) bool {
	return w == api.AnyPort || (p.Name != "" && string(w) == p.Name) || string(w) == strconv.Itoa(int(p.Port))
}

// endpoints fills in the live pods behind a port. An endpoint counts only when
// its slice names the pod and the pod holds the address.
func (r *resolver) endpoints(p *api.GrantPort, namespace, service string, only *Workload) {
	offer := FindOffer(r.s, namespace, service)
	for _, o := range r.finder.Find(api.EndpointSlice, namespace, index.ByLabel(namespace, discoveryv1.LabelServiceName, service)) {
		slice := decodeSlice(o)
		if slice == nil {
			continue
		}
		number, ok := slicePort(slice, p)
		if !ok {
			continue
		}
		for i := range slice.Endpoints {
			e := &slice.Endpoints[i]
			b, ok := r.findPod(namespace, podUID(e))
			if !ok || !slices.Contains(e.Addresses, b.ip) || !b.isAdmitted(only, offer) {
				continue
			}
			end := api.GrantEndpoint{IP: b.ip, Port: number, PodUID: podUID(e)}
			if e.Hostname != nil {
				end.Hostname = *e.Hostname
			}
			if ready := e.Conditions.Ready; ready == nil || *ready {
				p.Endpoints = append(p.Endpoints, end)
			} else {
				p.NotReady = append(p.NotReady, end)
			}
		}
	}
	p.Endpoints = sortEndpoints(p.Endpoints)
	p.NotReady = slices.DeleteFunc(sortEndpoints(p.NotReady), func(e api.GrantEndpoint) bool {
		return slices.Contains(p.Endpoints, e) // two slices may disagree for a moment
	})
	if len(p.NotReady) == 0 {
		p.NotReady = nil
	}
}

// isAdmitted reports whether a pod may be an endpoint of a Service with that Offer, in a
// Grant that may be limited to one workload.
func (b backend) isAdmitted(only *Workload, offer *api.Offer) bool {
	return (only == nil || b.workload == *only) && b.workload.serves(offer)
}

func sortEndpoints(list []api.GrantEndpoint) []api.GrantEndpoint {
	slices.SortFunc(list, func(a, b api.GrantEndpoint) int {
		return cmp.Or(compareIPs(a.IP, b.IP), cmp.Compare(a.Port, b.Port), strings.Compare(a.PodUID, b.PodUID))
	})
	return slices.Compact(list)
}

// slicePort finds the target port: slices are made per resolved target port,
// and their ports are named as the Service's.
func slicePort(slice *discoveryv1.EndpointSlice, p *api.GrantPort) (int32, bool) {
	if p.Port == 0 {
		return 0, true
	}

	for _, sp := range slice.Ports {
		name, protocol := "", corev1.ProtocolTCP
		if sp.Name != nil {
			name = *sp.Name
		}
		if sp.Protocol != nil {
			protocol = *sp.Protocol
		}
		if name == p.Name && string(protocol) == p.Protocol && sp.Port != nil {
			return *sp.Port, true
		}
	}
	return 0, false
}

// decodeSlice returns an IPv4 EndpointSlice, or nil.
func decodeSlice(o object.Object) *discoveryv1.EndpointSlice {
	if s, err := api.Decode[discoveryv1.EndpointSlice](o); err == nil && s.AddressType == discoveryv1.AddressTypeIPv4 {
		return s
	}
	return nil
}

// podUID returns the UID of the pod behind e, or "".
func podUID(e *discoveryv1.Endpoint) string {
	if e.TargetRef == nil || e.TargetRef.Kind != api.Pod.Kind {
		return ""
	}
	return string(e.TargetRef.UID)
}
