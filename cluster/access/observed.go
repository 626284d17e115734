package access

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// FindWorkloadKey returns the key of a workload. It is zero if the kind is not one of [api.Workloads].
func FindWorkloadKey(namespace string, w api.WorkloadReference) object.Key {
	return Connection{Namespace: namespace, Consumer: w.Kind + "/" + w.Name}.FindConsumer()
}

// EvaluateIncoming returns what the policies say of an incoming connection of an
// Observation in namespace.
func (a *AdditivePolicies) EvaluateIncoming(namespace string, c api.ObservedConnection) Verdict {
	backend := a.findWorkload(FindWorkloadKey(namespace, c.Workload))
	if backend == nil {
		return Unknown
	}

	if caller := a.findWorkload(FindWorkloadKey(c.Peer.Namespace, c.Peer.Workload)); caller != nil {
		return a.evaluatePort(caller.key, backend.key, c.Port, string(c.Protocol))
	}

	address, _ := netip.ParseAddr(c.Peer.Address)
	caller := stranger{namespace: c.Peer.Namespace, address: address, workload: c.Peer.Workload.Name, lacksLabels: c.CallerLacksLabels}
	return a.evaluateSide(a.findSide(backend, ingress), caller, backend.pods, portRange{string(c.Protocol), c.Port, c.Port})
}

// EvaluateOutgoing does the same for an outgoing connection. declared are the connections
// that generated policies were compiled from; they decide about host names, and about
// Services whose pods the state lacks.
func (a *AdditivePolicies) EvaluateOutgoing(namespace string, c api.ObservedConnection, declared []Connection) Verdict {
	consumer := a.findWorkload(FindWorkloadKey(namespace, c.Workload))
	if consumer == nil {
		return Unknown
	}

	if backends := a.listObservedBackends(c); len(backends) > 0 {
		v := Deny
		for _, b := range backends {
			v = chooseMorePermissive(v, a.evaluatePort(consumer.key, b.Backend, b.TargetPort, string(c.Protocol)))
		}
		return v
	}

	if slices.ContainsFunc(declared, func(d Connection) bool { return d.FindConsumer() == consumer.key && d.includes(c) }) {
		return a.evaluateTargetPorts(consumer, c)
	}

	// Generated rules are for declared Services only, so only custom ones can allow another.
	out := a.findSide(consumer, egress)
	ports := portRange{string(c.Protocol), c.Port, c.Port}
	if c.Peer.Service != "" {
		out.rules = slices.DeleteFunc(slices.Clone(out.rules), func(r selectedRule) bool { return r.policy == "" })
		ports = portRange{protocol: string(c.Protocol)} // the target port is unknown
	}

	v := a.evaluateSide(out, stranger{namespace: c.Peer.Namespace}, new(party), ports)
	if addresses := listObservedAddresses(c); len(addresses) > 0 {
		v = Deny
		for _, address := range addresses {
			v = chooseMorePermissive(v, a.evaluateSide(out, stranger{address: address}, new(party), ports))
		}
	}
	return v
}

// evaluateTargetPorts denies a declared Service if no rule has a port that it was seen to lead to.
func (a *AdditivePolicies) evaluateTargetPorts(consumer *maker, c api.ObservedConnection) Verdict {
	out := a.findSide(consumer, egress)
	if !out.isolated || len(c.Backends) == 0 {
		return Allow
	}

	for _, rule := range out.rules {
		if slices.ContainsFunc(rule.ports, func(p networkingv1.NetworkPolicyPort) bool { return p.Port != nil && p.Port.StrVal != "" }) {
			return Allow // the backend decides what a name means
		}

		for _, ports := range listPortRanges(rule.ports, new(party)) {
			isOpen := func(b api.ObservedBackend) bool { return ports.contains(portRange{string(c.Protocol), b.Port, b.Port}) }
			if slices.ContainsFunc(c.Backends, isOpen) {
				return Allow
			}
		}
	}
	return Deny
}

func (a *AdditivePolicies) evaluatePort(consumer, backend object.Key, port int32, protocol string) Verdict {
	connections, _ := a.Connect(consumer, backend)

	v := Deny
	for _, c := range connections {
		if c.HasTargetPort(port, protocol) {
			v = chooseMorePermissive(v, c.Verdict)
		}
	}
	return v
}

// listObservedBackends returns the workloads of the state that an outgoing connection leads to.
func (a *AdditivePolicies) listObservedBackends(c api.ObservedConnection) []Connection {
	if m := a.findWorkload(FindWorkloadKey(c.Peer.Namespace, c.Peer.Workload)); m != nil {
		return []Connection{{Backend: m.key, TargetPort: c.Port}}
	}

	service := Find[corev1.Service](a.outlook.r.s, api.Service.Key(c.Peer.Namespace, c.Peer.Service))
	if service == nil {
		return nil
	}
	ports := slices.DeleteFunc(slices.Clone(service.Spec.Ports), func(p corev1.ServicePort) bool {
		return p.Port != c.Port || cmp.Or(p.Protocol, corev1.ProtocolTCP) != c.Protocol
	})
	return a.outlook.ListEndpoints(service, ports)
}

// ListEndpoints returns a connection without a consumer for each workload and pod port that
// some ports of a Service lead to.
func (o *Outlook) ListEndpoints(service *corev1.Service, ports []corev1.ServicePort) (list []Connection) {
	for _, backend := range o.listSelected(service) {
		for _, p := range ports {
			c := Connection{Service: api.Service.Key(service.Namespace, service.Name), Port: p.Port, PortName: p.Name, Protocol: string(cmp.Or(p.Protocol, corev1.ProtocolTCP))}
			if c = o.connectTemplate(c, nil, backend, p); c.Verdict != Deny {
				list = append(list, c)
			}
		}
	}
	return list
}

func listObservedAddresses(c api.ObservedConnection) (addresses []netip.Addr) {
	for _, text := range append([]string{c.Peer.Address}, c.Addresses...) {
		if address, err := netip.ParseAddr(text); err == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// includes reports whether a declared connection is for the peer and port of an observed one.
func (c Connection) includes(observed api.ObservedConnection) bool {
	if c.Admitted || c.Protocol != "" && c.Protocol != string(observed.Protocol) {
		return false
	}

	if c.External != "" {
		if c.External == api.AnyPublicHost && len(listObservedAddresses(observed)) > 0 {
			possibly, _ := c.matchAddresses(observed) // the address decides, whatever name led to it
			return possibly
		}

		hasPort := c.Port == 0 || c.Port == observed.Port
		return hasPort && (api.ExternalTarget{Host: c.External}).MatchesHost(observed.Peer.Host)
	}

	number, err := strconv.Atoi(string(c.Declared))
	mayHavePort := c.Port == observed.Port || c.Port == 0 && (err != nil || number == int(observed.Port))
	return mayHavePort && c.Service == api.Service.Key(observed.Peer.Namespace, observed.Peer.Service)
}
