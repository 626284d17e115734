package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
)

const upgradeAgent = "restart its agent with the servers' binary"

// Node summarizes a node.
type Node struct {
	Name     string `json:"name"`
	Ready    bool   `json:"ready"`
	Cordoned bool   `json:"cordoned"`
	Version  string `json:"version"`
	// Agent is absent if the agent could not be asked.
	Agent *api.NodeHealth `json:"agent,omitempty"`
}

func checkNodes(r *Report, f Facts) {
	if f.Nodes == nil {
		return
	}
	r.Nodes = []Node{}
	if len(f.Nodes) == 0 {
		r.report("NoNodes", wholeCluster, "it has no nodes, so no pod can run", "join an agent with 'writ token create'")
	}

	agents := indexAgents(f)
	for _, n := range f.Nodes {
		node := Node{Name: n.Name, Ready: affinity.IsReady(n) && !isShuttingDown(n), Cordoned: n.Spec.Unschedulable, Version: CleanText(n.Status.NodeInfo.KubeletVersion)}
		node.Agent = agents[n.Name]
		if node.Agent == nil && f.Agents != nil {
			r.AddUnchecked(Nodes, "agent of node "+n.Name, "it joined during the check")
		}
		r.Nodes = append(r.Nodes, node)
		checkConditions(r, n)
		checkAgent(r, node)
		checkAgentRelease(r, f.Servers.Members, n)
	}
}

// checkAgentRelease reports an agent that is older than a server.
func checkAgentRelease(r *Report, servers []api.MemberStatus, n *corev1.Node) {
	running := CleanText(n.Status.NodeInfo.KubeletVersion)
	level := api.ReadAgentProtocol(n)

	if slices.ContainsFunc(servers, func(m api.MemberStatus) bool { return m.GetProtocol() > level }) {
		r.report("AgentOutdated", nameNode(n.Name), fmt.Sprintf("its agent has the older protocol level %d, so the servers' release refuses to apply", level), upgradeAgent)
	} else if newer := findNewerVersion(servers, running); newer != "" {
		r.report("AgentOutdated", nameNode(n.Name), fmt.Sprintf("its agent runs %s, and the servers %s", running, newer), upgradeAgent)
	}
}

func nameNode(name string) subject { return subject{text: "node " + name, node: name} }

func indexAgents(f Facts) map[string]*api.NodeHealth {
	agents := make(map[string]*api.NodeHealth, len(f.Agents))
	for i, a := range f.Agents {
		agents[a.Name] = &f.Agents[i]
	}
	return agents
}

func isShuttingDown(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == affinity.NodeShuttingDown })
}

func hasReported(a *api.NodeHealth) bool { return a != nil && a.Error == "" }

func checkConditions(r *Report, n *corev1.Node) {
	about := nameNode(n.Name)
	cause := "its agent has not reported"
	for _, c := range n.Status.Conditions {
		switch {
		case c.Type == corev1.NodeReady:
			cause = cmp.Or(c.Message, c.Reason, cause)
		case c.Type == affinity.NodeShuttingDown && affinity.IsReady(n):
			r.report("NodeNotReady", about, "it is shutting down", "wait for it to start again")
		case c.Status == corev1.ConditionTrue && strings.HasSuffix(string(c.Type), "Pressure"):
			resource := strings.ToLower(strings.TrimSuffix(string(c.Type), "Pressure"))
			r.report("NodePressure", about, fmt.Sprintf("it has %s, and evicts pods", c.Type),
				fmt.Sprintf("free %s space there, or move its pods with 'writ drain %s'", resource, n.Name))
		}
	}
	if !affinity.IsReady(n) {
		r.report("NodeNotReady", about, "not ready: "+cause,
			"read its agent's log and start or reconnect it; if the machine is gone for good, run 'writ drain "+n.Name+" --lost'")
	}
	if n.Spec.Unschedulable {
		r.report("NodeCordoned", about, "it is cordoned, and gets no new pods", "run 'writ uncordon "+n.Name+"'")
	}
}

func checkAgent(r *Report, n Node) {
	about := nameNode(n.Name)
	a := n.Agent
	if !hasReported(a) {
		r.markUnknown(about, "NodeDiskLow", "RuntimeDown", "CertificateExpiring", "CertificateExpired", "ClockSkew")
	}

	details := "disk, runtime, certificate and clock of " + about.text
	switch {
	case a == nil:
		return
	case a.Error != "":
		if n.Ready {
			r.report("AgentUnreachable", about, "the leader cannot reach its agent: "+a.Error,
				"read the agent's log and start it, and check the firewall between the servers and the node")
		} else {
			r.markUnknown(about, "AgentUnreachable") // NodeNotReady replaces the problem, which has not ended
		}
		r.addConsequence(Nodes, details, "its agent is unreachable: "+a.Error)
		return
	}
	if a.RuntimeError != "" {
		r.report("RuntimeDown", about, "its container runtime does not answer, so no container can start: "+a.RuntimeError,
			"start containerd on that machine, such as with 'systemctl restart containerd'")
	}
	for _, d := range []api.DiskSpace{a.Disk, a.VolumeDisk} {
		switch {
		case d.Error != "":
			r.AddUnchecked(Nodes, "disk of "+about.text, d.Error)
			r.markUnknown(about, "NodeDiskLow")
		case d.LowOnInodes:
			r.report("NodeDiskLow", about, d.Path+" has few inodes left", "delete files on the file system of "+d.Path)
		case d.IsLow():
			r.report("NodeDiskLow", about, "low disk space: "+describeSpace(d), describeSpaceRemedy(d))
		}
	}
}

// findNewerVersion returns a server's version that is newer than an agent's.
// Development builds have no order.
func findNewerVersion(servers []api.MemberStatus, agent string) string {
	have, err := version.ParseSemantic(agent)
	if err != nil {
		return ""
	}
	for _, m := range servers {
		if want, err := version.ParseSemantic(m.Version); err == nil && have.LessThan(want) {
			return m.Version
		}
	}
	return ""
}
