package graph

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
)

// compilation is what a bundle becomes on Kubernetes.
type compilation struct {
	apply.KubernetesAccess
	settings render.Kubernetes
	errors   diag.List
	// foreignPolicy names a policy of a network plugin's own kind, if there is one.
	foreignPolicy string
}

func (c *compilation) isEnforced() bool {
	return c != nil && c.settings.IsEnforced()
}

// ReadKubernetes builds the graph of a release whose target is kube.
func ReadKubernetes(b *render.Bundle, release string) (*Model, error) {
	objects, err := admitDocuments(chartaccess.Predict(b).Documents)
	if err != nil {
		return nil, err
	}
	compiled := apply.Precompile(b, release)
	m := &Model{kube: &compilation{KubernetesAccess: compiled.ResolveAccess(), settings: compiled.Settings, errors: compiled.Errors}}
	for _, o := range objects {
		if strings.HasSuffix(o.Kind(), "NetworkPolicy") && !api.NetworkPolicy.Is(o) {
			m.kube.foreignPolicy = o.Key().String()
		}
	}
	if m.kube.isEnforced() { // a NetworkPolicy cannot close what a generated one opens
		objects = slices.DeleteFunc(objects, api.NetworkPolicy.Is)
	} else {
		m.notes = append(m.notes, "Dependencies are not enforced, because kubernetes.dependencies is not enforce")
	}
	for _, d := range compiled.Errors {
		m.notes = append(m.notes, d.Object+" cannot be compiled for Kubernetes: "+d.Message)
	}
	if err := m.addObjects(objects); err != nil {
		return nil, err
	}
	seen := map[Edge]bool{}
	for _, c := range m.kube.Policies.ListCustom() {
		if e := m.describeOpening(c); !seen[e] {
			m.edges, seen[e] = append(m.edges, e), true
		}
	}
	return m, nil
}

// expandCompiled returns the edges of the policy that a Dependency is compiled to.
func (m *Model) expandCompiled(e Edge, d *api.Dependency) []Edge {
	k := api.DependencyKind.Key(d.Namespace, d.Name)
	connections := m.kube.ListDeclared(k)
	failure := slices.IndexFunc(m.kube.errors, func(x diag.Diagnostic) bool { return x.Object == k.String() })
	switch {
	case len(connections) == 0 && e.Verdict == Denied && e.Reason != "":
	case failure >= 0:
		e.Verdict, e.Reason = Unknown, "it cannot be compiled: "+m.kube.errors[failure].Message
	case len(connections) == 0:
		e.Verdict, e.Reason = Denied, "Dependency "+e.Dependency+" opens nothing, because it lacks approval or leads to no port"
	case d.Spec.Binding != nil && d.Spec.Binding.Operator != nil:
		e.Verdict = Allowed
		e.Reason = "declared by Dependency " + e.Dependency + "; the operator of class " + d.Spec.Binding.Class + " serves it"
	case connections[0].External == "" && access.Find[corev1.Service](m.state, connections[0].Service) == nil, connections[0].Service == apiServiceKey:
		e.Verdict, e.Reason = Unknown, "declared by Dependency "+e.Dependency+"; its provider is outside these documents"
	default:
		e.Verdict, e.Reason = Allowed, "declared by Dependency "+e.Dependency
		if edges := m.addConnections(e, connections); len(edges) > 0 {
			return edges
		}
	}
	return m.expandDeclared(e, d)
}

var apiServiceKey = api.Service.Key(api.APIServiceNamespace, api.APIServiceName)

// describeOpening returns the edge of a connection that no Dependency declares.
func (m *Model) describeOpening(c access.Connection) Edge {
	e := Edge{
		From: m.addNode(newWorkload(c.Namespace, c.Consumer)), To: m.addNode(newNode(c.Backend.Namespace, c.Backend.Kind, c.Backend.Name)),
		Port: Port{Number: c.TargetPort, Protocol: c.Protocol}, NetworkPolicy: c.OpenedBy, Verdict: c.Verdict,
	}
	if c.EndPort > c.TargetPort {
		e.Port.End = c.EndPort
	}
	switch {
	case c.OpenedBy == "" && c.Verdict == Unknown:
	case c.OpenedBy == "" && m.kube.isEnforced():
		e.Reason = "the generated NetworkPolicies allow it"
	case c.OpenedBy == "":
		e.Reason = "no NetworkPolicy restricts it"
	case c.Verdict == Allowed:
		e.Reason = "NetworkPolicy " + c.OpenedBy + " allows it"
	default:
		e.Reason = "NetworkPolicy " + c.OpenedBy + " may allow it"
	}
	e.Reason = strings.Trim(e.Reason+"; "+c.Reason, "; ")
	return e
}

// explainPolicies adds the ways to a target that Kubernetes leaves open without a Dependency.
func (m *Model) explainPolicies(a *Answer, from Node, to target) {
	if a.Verdict == Allowed {
		return
	}
	consumer := access.Connection{Namespace: from.Namespace, Consumer: from.Kind + "/" + from.Name}
	backends := m.listBackendPorts(consumer, to)
	isKnown := len(backends) > 0
	for _, backend := range backends {
		connections, known := m.kube.Policies.Connect(consumer.FindConsumer(), backend.Backend)
		isKnown = isKnown && known
		for _, c := range connections {
			switch e := m.describeOpening(c); {
			case backend.TargetPort != 0 && !c.HasTargetPort(backend.TargetPort, backend.Protocol):
			case backend.TargetPort == 0 && to.port.Name != "" && c.Protocol != "":
				a.add(Unknown, "%s: %s; name the port by its number", e.formatLabel(), e.Reason)
			default:
				a.add(e.Verdict, "%s: %s", e.formatLabel(), e.Reason)
			}
		}
	}
	switch {
	case a.Verdict != Denied:
	case m.kube.foreignPolicy != "":
		a.add(Unknown, "%s may allow it; Writ evaluates only standard NetworkPolicies", m.kube.foreignPolicy)
	case !isKnown && !m.kube.Policies.IsConfined(consumer.FindConsumer()):
		a.add(Unknown, "%s is not confined to its Dependencies, and the target is no workload of these documents", from.ID)
	case to.Kind == kindExternal && m.kube.settings.Hosts == render.HostsAnyAddress && slices.ContainsFunc(m.edges, func(e Edge) bool {
		possibly, _ := e.Port.covers(to.port)
		declared := m.nodes[e.To]
		isHostName := declared.Kind == kindExternal && !strings.Contains(declared.Name, "/") && declared.Name != anyPublicHost
		return possibly && e.From == from.ID && isHostName
	}):
		a.add(Unknown, "a declared host opens its ports to every external address, because kubernetes.hosts is any-address")
	}
}

// listBackendPorts returns the workloads that a target stands for, each with the port
// of its pods unless any port will do.
func (m *Model) listBackendPorts(consumer access.Connection, to target) []access.Connection {
	if IsWorkload(to.Kind) {
		backend := access.Connection{Namespace: to.Namespace, Consumer: to.Kind + "/" + to.Name}.FindConsumer()
		return []access.Connection{{Backend: backend, TargetPort: to.port.Number, Protocol: cmp.Or(to.port.Protocol, "TCP")}}
	}
	d := access.Destination{Key: api.Service.Key(to.Namespace, to.Name)}
	if d.Service = access.Find[corev1.Service](m.state, d.Key); d.Service == nil {
		return nil
	}
	d.Ports = d.Service.Spec.Ports
	return filter(m.outlook.Connect(consumer, nil, d), func(c access.Connection) bool {
		possibly, _ := Port{Name: c.PortName, Number: c.Port, Protocol: c.Protocol}.covers(to.port)
		return possibly && c.TargetPort != 0 && c.Backend != object.Key{}
	})
}
