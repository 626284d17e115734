package nodeagent

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/egress"
)

// limitPublicHosts tells the data plane which addresses and names belong to the cluster,
// if a pod may reach any public host.
func (a *agent) limitPublicHosts(access *dataplane.Access, machines []netip.Addr) {
	isNeeded := false
	for ip, p := range access.Pods {
		if p.MayReachPublicHosts() {
			p.Machines = machines
			access.Pods[ip] = p
			isNeeded = true
		}
	}
	if !isNeeded {
		return
	}

	for _, s := range a.services.services.all() {
		ip, _ := netip.ParseAddr(cmp.Or(api.FindStableAddress(s), s.Spec.ClusterIP)) // a headless Service may have none
		access.Services = append(access.Services, dns.Service{Namespace: s.Namespace, Name: s.Name, IP: ip})
	}
	slices.SortFunc(access.Services, func(x, y dns.Service) int {
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Name, y.Name))
	})
}

// listMachines returns the sorted addresses of the nodes, and of the servers that the
// agent knows by address.
func (a *agent) listMachines(nodes []*corev1.Node) (machines []netip.Addr) {
	for _, n := range nodes {
		machines = append(machines, readPeer(n).Endpoint.Addr())
		for _, address := range n.Status.Addresses {
			ip, _ := netip.ParseAddr(address.Address)
			machines = append(machines, ip)
		}
	}

	servers := []string{"https://" + a.findAPIAddress()}
	if c, ok := a.o.Client.(interface{ Servers() []string }); ok {
		servers = append(servers, c.Servers()...)
	}
	for _, server := range servers {
		if u, err := url.Parse(server); err == nil {
			ip, _ := netip.ParseAddr(u.Hostname())
			machines = append(machines, ip)
		}
	}

	machines = slices.DeleteFunc(machines, func(ip netip.Addr) bool { return !ip.IsValid() })
	slices.SortFunc(machines, netip.Addr.Compare)
	return slices.Compact(machines)
}

// reportNonPublic records that a pod that may reach any public host tried another address.
func (a *agent) reportNonPublic(p *corev1.Pod, r egress.Report) {
	from := workload(a.grants.all(), p)
	a.events.pod(p, event{
		kind: corev1.EventTypeWarning, reason: api.ReasonUndeclared, key: r.Target, count: 1,
		message:     fmt.Sprintf("%s does not declare %s: refused (%s); %s", from, r.Target, r.Detail, r.NotPublic),
		annotations: map[string]string{api.AnnotationFrom: from, api.AnnotationTo: r.Target, api.AnnotationNotPublic: r.NotPublic},
	})
}
