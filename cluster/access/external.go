package access

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ReasonExternal is why a Dependency on something outside the pod network is
// Ready: access is granted, and the destination is not probed.
const ReasonExternal = "External"

const anyAddress = "0.0.0.0/0"

func getService(s State, namespace, name string) *corev1.Service {
	return Find[corev1.Service](s, api.Service.Key(namespace, name))
}

// externalName returns the host that an ExternalName Service stands for, and ""
// for any other Service or nil.
func externalName(service *corev1.Service) string {
	if service == nil || service.Spec.Type != corev1.ServiceTypeExternalName {
		return ""
	}
	return strings.TrimSuffix(service.Spec.ExternalName, ".")
}

// followAlias retargets a grant whose Service is an ExternalName for another
// Service of this cluster. It follows one step only.
func (r *resolver) followAlias(g *api.GrantSpec) {
	if k, ok := ParseServiceHost(externalName(getService(r.s, g.ServiceNamespace, g.ServiceName))); ok {
		g.Alias = g.ServiceNamespace + "/" + g.ServiceName
		g.ServiceName, g.ServiceNamespace = k.Name, k.Namespace
	}
}

// ParseServiceHost returns the Service that a host name of this cluster stands for.
func ParseServiceHost(host string) (object.Key, bool) {
	name, ok := api.ParseServiceName(host)
	if !ok || !name.IsQualified() || !name.IsWholeService() {
		return object.Key{}, false
	}
	return api.Service.Key(name.Namespace, name.Name), true
}

// ExternalTargets returns the hosts and ranges that a Dependency declares,
// directly or through an ExternalName Service.
func ExternalTargets(s State, d *api.Dependency) []api.ExternalTarget {
	switch t := d.Spec.Target; {
	case t.External != nil:
		return []api.ExternalTarget{*t.External}
	case t.Service != nil:
		return externalNameTargets(getService(s, cmp.Or(t.Service.Namespace, d.Namespace), t.Service.Name), t.Service.Ports)
	}
	return nil
}

// externalNameTargets returns the wanted ports of an ExternalName Service. Such
// Services often list no ports: then the wanted numbers count, and without any,
// all TCP ports.
func externalNameTargets(service *corev1.Service, want []api.PortName) []api.ExternalTarget {
	host := externalName(service)
	if host == "" {
		return nil
	}
	if len(service.Spec.Ports) == 0 && len(want) == 0 {
		return []api.ExternalTarget{{Host: host}}
	}
	var out []api.ExternalTarget
	for _, p := range offeredPorts(service, want) {
		if isWanted(p, want) {
			out = append(out, api.ExternalTarget{Host: host, Ports: []int32{p.Port}, Protocol: string(p.Protocol)})
		}
	}
	return out
}

// offeredPorts returns a Service's ports. An ExternalName Service without ports
// offers every port that is wanted by number.
func offeredPorts(service *corev1.Service, want []api.PortName) []corev1.ServicePort {
	if externalName(service) == "" || len(service.Spec.Ports) > 0 {
		return service.Spec.Ports
	}
	var ports []corev1.ServicePort
	for _, w := range want {
		if n, err := strconv.ParseUint(string(w), 10, 16); err == nil {
			ports = append(ports, corev1.ServicePort{Port: int32(n)})
		}
	}
	return ports
}

// limitEgress records what NetworkPolicies leave of a grant's external targets.
// Only the node knows the addresses behind a host name, so it gets the ranges.
func (r *resolver) limitEgress(g *api.GrantSpec) {
	for _, f := range g.From {
		limit := findEgressLimit(r.party(g.ConsumerNamespace, f.PodUID))
		if i := slices.IndexFunc(g.Limits, func(l api.EgressLimit) bool { return l.By == limit.By }); i >= 0 {
			g.Limits[i].From = append(g.Limits[i].From, f.PodUID)
		} else if limit.By != "" {
			limit.From = []string{f.PodUID}
			g.Limits = append(g.Limits, limit)
		}
	}
}

// externalRanges returns what a rule allows outside the pod network, where pod
// selectors and named ports match nothing.
func (a *allowance) externalRanges() []api.EgressRange {
	var blocks []api.EgressRange
	if len(a.peers) == 0 {
		blocks = append(blocks, api.EgressRange{CIDR: anyAddress, EndPort: math.MaxUint16})
	}
	for _, p := range a.peers {
		if !p.block.IsValid() {
			continue
		}
		block := api.EgressRange{CIDR: p.block.String(), EndPort: math.MaxUint16}
		for _, e := range p.except {
			block.Except = append(block.Except, e.String())
		}
		blocks = append(blocks, block)
	}
	if len(a.ports) == 0 {
		return blocks
	}
	var out []api.EgressRange
	for _, p := range a.ports {
		if p.Port != nil && p.Port.Type == intstr.String {
			continue
		}
		for _, block := range blocks {
			block.Protocol = string(corev1.ProtocolTCP)
			if p.Protocol != nil {
				block.Protocol = string(*p.Protocol)
			}
			if p.Port != nil {
				block.Port, block.EndPort = p.Port.IntVal, p.Port.IntVal
			}
			if p.EndPort != nil {
				block.EndPort = *p.EndPort
			}
			out = append(out, block)
		}
	}
	return out
}
