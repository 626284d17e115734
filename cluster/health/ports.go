package health

import (
	"fmt"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

const portUnreachable = "PortUnreachable"

// checkPorts reports the nodes whose Ingress ports a client cannot use.
func checkPorts(r *Report, f Facts) {
	agents := indexAgents(f)
	for _, n := range f.Nodes {
		agent, about := agents[n.Name], nameNode(n.Name)
		if hasReported(agent) {
			checkNodePorts(r, about, agent.Ports)
			continue
		}

		r.markUnknown(about, portUnreachable)
	}
}

// checkNodePorts makes one finding of a node's ports.
func checkNodePorts(r *Report, about subject, ports []api.PublishedPort) {
	var causes []string
	var remedy string
	for _, port := range ports {
		switch {
		case port.OpenError != "":
			causes = append(causes, fmt.Sprintf("its agent cannot open %s for %s: %s", port.Address, strings.ToUpper(port.Scheme), port.OpenError))
			remedy = fmt.Sprintf("stop the program that uses the port, or choose another one with 'writ agent --%s-port'", port.Scheme)
		case port.RequestError != "":
			causes = append(causes, fmt.Sprintf("the leader's request to %s://%s failed: %s", port.Scheme, port.Address, port.RequestError))
			remedy = fmt.Sprintf("open the port in the firewalls; if only a load balancer may reach it, run 'kubectl annotate %s %s=true'", about.text, api.AnnotationSkipPortRequests)
		}
	}

	if len(causes) > 0 {
		r.report(portUnreachable, about, "it does not serve Ingresses: "+strings.Join(causes, "; "), remedy)
	}
}
