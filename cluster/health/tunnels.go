package health

import (
	"cmp"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// tunnelEnd is a node whose agent sends and answers probes.
type tunnelEnd struct {
	name     string
	endpoint netip.AddrPort
	probes   map[string]api.TunnelProbe
}

// checkTunnels makes one finding of each pair of nodes. A probe is a round trip, so it
// does not show which of the two drops the packets.
func checkTunnels(r *Report, f Facts) {
	if len(f.Nodes) < 2 {
		return
	}

	var ends []tunnelEnd
	agents := indexAgents(f)
	for _, n := range f.Nodes {
		agent := agents[n.Name]
		if hasReported(agent) {
			ends = append(ends, newTunnelEnd(n, agent))
			continue
		}

		r.markUnknown(nameNode(n.Name), "TunnelDown")
	}

	for i, a := range ends {
		for _, b := range ends[i+1:] {
			checkTunnel(r, a, b)
		}
	}
}

func newTunnelEnd(n *corev1.Node, agent *api.NodeHealth) tunnelEnd {
	endpoint, _ := netip.ParseAddrPort(n.Annotations[api.AnnotationTunnel]) // without one, the probes are Unusable
	return tunnelEnd{name: n.Name, endpoint: endpoint, probes: agent.Tunnels}
}

func checkTunnel(r *Report, a, b tunnelEnd) {
	there, knowsB := a.probes[b.name]
	back, knowsA := b.probes[a.name]
	about := subject{text: nameNode(a.name).text + subjectSeparator + nameNode(b.name).text}
	failure := cmp.Or(there.Error, back.Error)
	unusable := cmp.Or(there.Unusable, back.Unusable)

	switch {
	case !knowsA || !knowsB || failure != "":
		r.AddUnchecked(Nodes, "tunnel between "+about.text, cmp.Or(failure, "one has not learned of the other yet"))
		r.markUnknown(about, "TunnelDown")
	case unusable != "":
		r.report("TunnelDown", about, "their pods cannot reach each other: "+unusable, "correct that, and restart the agent")
	case there.Unanswered || back.Unanswered:
		r.report("TunnelDown", about, fmt.Sprintf("their pods cannot reach each other: no packet passes the tunnel between %s and %s", a.endpoint, b.endpoint),
			fmt.Sprintf("allow UDP port %d in the firewalls of both machines, and between them; see docs/servers.md", a.endpoint.Port()))
	case there.LostBytes > 0 && back.LostBytes > 0: // TCP uses the smaller of two MTUs
		r.report("TunnelDown", about, fmt.Sprintf("the tunnel between them loses packets of %d bytes, so large transfers hang", min(there.LostBytes, back.LostBytes)),
			"set 'writ agent --mtu' to 50 bytes less than the network between them carries, and restart their pods")
	}
}
