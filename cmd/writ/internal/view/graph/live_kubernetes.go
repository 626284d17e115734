package graph

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/view/liveaccess"
)

// ReadLiveKubernetes builds the graph of a Kubernetes cluster from its policies and
// Observations. Without cluster-wide rights, it reads home and its readable peers.
func ReadLiveKubernetes(ctx context.Context, c *client.Client, home string) (*Model, error) {
	s, err := liveaccess.Read(ctx, c, "", home)
	if err != nil {
		return nil, err
	}

	objects := s.ListObjects(append([]api.Kind{api.Service, api.Namespace}, api.Workloads...)...)
	m := &Model{
		live:    s,
		cluster: &snapshot{objects: objects},
		kube:    &compilation{Policies: s.Policies},
		notes:   slices.Clone(s.Notes),
	}
	m.build(objects)
	m.implicit = nil // the policies decide
	m.addHealth()

	if len(s.Dependencies) == 0 {
		m.notes = append(m.notes, liveaccess.NoteEnforcement)
	}
	declared := m.addDeclaredEdges()
	for _, c := range s.Policies.ListCustom() {
		if e := m.describeOpening(c); s.CanRead(c.Namespace) && s.CanRead(c.Backend.Namespace) {
			e.markCaller(s.FindCallerPolicy(c))
			m.edges = append(m.edges, e)
		}
	}
	m.addRecords(declared)
	m.edges = dropRepeatedEdges(m.edges)
	return m, nil
}

func dropRepeatedEdges(edges []Edge) []Edge {
	seen := map[Edge]bool{}
	return slices.DeleteFunc(edges, func(e Edge) bool {
		isRepeated := seen[e]
		seen[e] = true
		return isRepeated
	})
}

// declaredEdge is a connection of a Dependency, and the index of its edge.
type declaredEdge struct {
	access.Connection
	index int
}

// addDeclaredEdges returns the edges that it adds, by the ID of their consumer.
func (m *Model) addDeclaredEdges() map[string][]declaredEdge {
	declared := map[string][]declaredEdge{}
	for _, d := range m.live.Dependencies {
		for _, c := range d.Connections {
			e := m.describeDeclared(d, c)
			declared[e.From] = append(declared[e.From], declaredEdge{c, len(m.edges)})
			m.edges = append(m.edges, e)
		}
	}
	return declared
}

func (m *Model) describeDeclared(d liveaccess.Dependency, c access.Connection) Edge {
	e := Edge{From: m.addNode(newWorkload(d.Namespace, d.Consumer)), Dependency: d.Namespace + "/" + d.Name, Verdict: c.Verdict}
	e.Reason = strings.TrimSuffix("declared by Dependency "+e.Dependency+"; "+c.Reason, "; ")

	e.Port = Port{Name: c.PortName, Number: c.Port, Protocol: c.Protocol}
	if c.Port == 0 {
		e.Port = newPort(string(c.Declared))
	}

	to := newNode("", kindExternal, c.External)
	if c.External == "" {
		e.Service = c.Service.Namespace + "/" + c.Service.Name
		to = newNode(c.Service.Namespace, api.Service.Kind, c.Service.Name)
	}
	if c.Backend.Name != "" {
		to = newNode(c.Backend.Namespace, c.Backend.Kind, c.Backend.Name)
	}
	e.To = m.addNode(to)

	if backend := m.nodes[e.To]; e.Verdict == Allowed && backend.Availability.IsDown() {
		e.Phase = access.Pending
		e.Reason += "; " + backend.Name + ": " + backend.Health.Message
	}
	return e
}

// addRecords counts the refused attempts of declared edges, and adds the other observed connections.
func (m *Model) addRecords(declared map[string][]declaredEdge) {
	custom := filter(m.edges, func(e Edge) bool { return e.NetworkPolicy != "" && e.Verdict == Allowed })
	targets := map[string]int{}
	for _, r := range m.live.Records {
		own, exists := m.nodes[newWorkload(r.Namespace, r.FormatWorkload()).ID]
		if !exists || !r.IsIncoming && m.countDeclared(declared[own.ID], r) {
			continue
		}

		e, peers := m.describeRecord(r)
		if host := findPossibleHost(declared[own.ID], r); host != "" {
			e.Reason += "; it may be the declared host " + host
		}

		isShown := func(peer Node) bool {
			return peer.ID == own.ID || slices.ContainsFunc(custom, func(x Edge) bool { return x.From == own.ID && x.To == peer.ID })
		}
		if e.Verdict == Allowed && !r.IsIncoming {
			peers = slices.DeleteFunc(peers, isShown)
		}
		if len(peers) == 0 {
			continue
		}

		targets[own.ID]++
		if targets[own.ID] == maxUndeclared+1 {
			m.notes = append(m.notes, fmt.Sprintf("only the latest %d undeclared peers of %s are shown; its Observations have all", maxUndeclared, own.ID))
		}
		if targets[own.ID] > maxUndeclared {
			continue
		}

		for _, peer := range peers {
			e.From, e.To = own.ID, m.addNode(peer)
			if r.IsIncoming {
				e.From, e.To = e.To, e.From
			}
			m.edges = append(m.edges, e)
		}
	}
}

// countDeclared adds a record to the declared edges that it concerns, and reports whether there are any.
func (m *Model) countDeclared(edges []declaredEdge, r liveaccess.Record) (found bool) {
	for _, d := range edges {
		if possibly, certainly := d.MatchesObserved(r.ObservedConnection); possibly && certainly {
			found = true
			m.edges[d.index].addRecord(r)
		}
	}
	return found
}

// findPossibleHost returns a declared host that may have the bare address of a record.
func findPossibleHost(edges []declaredEdge, r liveaccess.Record) string {
	for _, d := range edges {
		if possibly, _ := d.MatchesObserved(r.ObservedConnection); possibly && d.External != "" {
			return d.External
		}
	}
	return ""
}

func (e *Edge) addRecord(r liveaccess.Record) {
	e.Observed = true
	if !r.IsRefused(e.Verdict) {
		return
	}

	e.Attempts += r.Unanswered
	if r.LastUnanswered.After(e.LastAttempt) {
		e.LastAttempt = r.LastUnanswered.UTC()
	}
}

// markCaller makes an allowed edge a declared one, unless policy is empty.
func (e *Edge) markCaller(policy string) {
	if policy == "" || e.Verdict != Allowed {
		return
	}

	e.AdmittedBy = policy
	e.Undeclared = false
	e.Reason += "; the provider declares this caller (NetworkPolicy " + policy + ")"
}

// describeRecord returns the edge of a connection that no readable Dependency declares,
// without its ends, and the nodes that its peer stands for.
func (m *Model) describeRecord(r liveaccess.Record) (Edge, []Node) {
	e := Edge{Port: Port{Number: r.Port, Protocol: string(r.Protocol)}, Undeclared: !r.IsIncoming, Verdict: m.live.Evaluate(r)}
	e.addRecord(r)

	outcome := map[Verdict]string{
		Allowed: "the NetworkPolicies allow it",
		Denied:  "the NetworkPolicies deny it",
		Unknown: "it is unknown whether the NetworkPolicies allow it",
	}[e.Verdict]
	e.Reason = fmt.Sprintf("observed %s ago (%d answered, %d unanswered); %s",
		duration.HumanDuration(max(0, m.live.Now.Sub(r.LastSeen.Time))), r.Answered, r.Unanswered, outcome)
	if !r.IsIncoming {
		e.markCaller(m.live.FindRecordCallerPolicy(r))
	}

	switch peer := r.Peer; {
	case peer.Service != "":
		e.Service = peer.Namespace + "/" + peer.Service
		return e, m.listBackends(e.Service)
	case peer.Workload.Name != "":
		return e, []Node{newNode(peer.Namespace, peer.Workload.Kind, peer.Workload.Name)}
	case peer.Node != "":
		return e, []Node{newNode("", api.Node.Kind, peer.Node)}
	default:
		return e, []Node{newNode("", kindExternal, cmp.Or(peer.Host, peer.Address))}
	}
}

// describeUnenforced names the releases in the namespaces of some nodes whose rollout policies remain.
func (m *Model) describeUnenforced(nodes []Node) (notes []string) {
	if m.live == nil {
		return nil
	}

	for _, u := range m.live.Unenforced {
		if slices.ContainsFunc(nodes, func(n Node) bool { return n.Namespace == u.Namespace }) {
			notes = append(notes, u.Describe())
		}
	}
	return notes
}

// DescribeCoverage says how the namespaces of some workloads were observed, if the cluster is Kubernetes.
func (m *Model) DescribeCoverage(nodes ...Node) []string {
	if m.live == nil {
		return nil
	}

	var namespaces []string
	for _, n := range nodes {
		if IsWorkload(n.Kind) {
			namespaces = append(namespaces, n.Namespace)
		}
	}
	return m.live.DescribeCoverage(namespaces)
}
