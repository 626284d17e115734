package nodeagent

import (
	"context"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/egress"
)

// findAPIAddress follows the failover of the agent's client, which heartbeats keep current.
func (a *agent) findAPIAddress() string {
	if c, ok := a.o.Client.(interface{ CurrentAddress() string }); ok && a.o.APIAddress != "" {
		return c.CurrentAddress()
	}
	return a.o.APIAddress
}

// groupExternalGrants returns the grants with external targets by local pod.
func groupExternalGrants(grants []*api.Grant, pods tenants, networks api.Networks) map[netip.Addr]egress.Pod {
	out := map[netip.Addr]egress.Pod{}
	for _, g := range grants {
		if len(g.Spec.ListExternal()) == 0 {
			continue
		}
		for _, f := range g.Spec.From {
			ip, _ := netip.ParseAddr(f.IP)
			if here, ok := pods.holds(ip, f.PodUID); here && ok {
				out[ip] = egress.Pod{UID: f.PodUID, Grants: append(out[ip].Grants, &g.Spec), Networks: networks}
			}
		}
	}
	return out
}

// reportOutbound turns a report of the egress gateway into an Event.
func (a *agent) reportOutbound(r egress.Report) {
	p := a.pods.at(r.From)
	if p == nil {
		return
	}
	switch r.Reason {
	case api.ReasonObserved:
		a.reportObserved(p, r.Target, 1)
	case api.ReasonUndeclared:
		if r.NotPublic != "" {
			a.reportNonPublic(p, r)
			return
		}
		a.reportUndeclared(p, r.Target, r.Detail, 1)
	case api.ReasonClosed:
		a.reportClosed(p, r.Target, r.Detail, r.ClosedBy, 1)
	default:
		a.events.pod(p, event{kind: corev1.EventTypeWarning, reason: r.Reason, key: r.Target, message: fmt.Sprintf("cannot reach %s: %s", r.Target, r.Detail)})
	}
}

// countExternal reports the traffic of a grant's external targets.
func (a *agent) countExternal(g *api.GrantSpec) []api.AccessCount {
	var out []api.AccessCount
	for _, t := range g.ListExternal() {
		for _, destination := range t.Destinations() {
			c := api.AccessCount{Namespace: g.ConsumerNamespace, Consumer: g.Consumer, Declared: true, External: true, Target: destination}
			if g.ClusterIP == api.APIServiceIP {
				c.Target = fmt.Sprintf("%s/%s:%d", g.ServiceNamespace, g.ServiceName, api.APIServicePort)
			}
			total, hosts := a.plane.Traffic(g.DependencyUID, destination)
			c.Connections, c.Bytes = total.Connections, total.Bytes
			out = append(out, c)

			c.Via, c.Declared = destination, false
			for host, traffic := range hosts {
				c.Target = host
				c.Connections = traffic.Connections
				c.Bytes = traffic.Bytes
				out = append(out, c)
			}
		}
	}
	return out
}

// applyNetworks reserves the cluster's ranges, which the registered Node names.
func (a *agent) applyNetworks() error {
	node := a.node.registered.Load()
	a.networks = api.ReadNetworks(node.Annotations)
	for flag, prefix := range map[string]netip.Prefix{"--pod-cidr": a.networks.Pods, "--service-cidr": a.networks.Services} {
		if prefix.Contains(a.o.Address) {
			a.warnAboutNode(node, "OverlappingCIDR", fmt.Sprintf(
				"the node's address %s is inside the cluster's %s %s, so pods cannot reach hosts in that range; create the cluster with another range", a.o.Address, flag, prefix))
		}
	}
	return a.fabric.SetNetworks(a.networks)
}

// restoreEgress reopens the external hosts that adopted pods may have resolved.
func (a *agent) restoreEgress(context.Context) error {
	if !a.fabric.Adopted() {
		return nil
	}
	if err := a.plane.ResolveDeclared(); err != nil {
		a.log.Warn("resolve declared hosts", "error", err.Error())
	}
	return nil
}
