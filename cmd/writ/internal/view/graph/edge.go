package graph

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// classifyStatus translates a Dependency's phase and reason.
func classifyStatus(phase, reason string) Verdict {
	switch reason {
	case access.ReasonNoEndpoints, access.ReasonNotBound:
		return Allowed
	case access.ReasonServiceMissing, access.ReasonConsumerMissing, access.ReasonNoInstance, access.ReasonTargetGone:
		return Denied
	}
	switch phase {
	case access.Ready:
		return Allowed
	case access.Denied, access.AwaitingConsent:
		return Denied
	}
	return Unknown // it may differ by port
}

// expandDependency returns an edge for each backend and port of a Dependency.
func (m *Model) expandDependency(r access.Edge) []Edge {
	d := *access.Find[api.Dependency](m.state, r.Dependency.Key()) // Resolve has decoded it
	e := Edge{From: m.addNode(newWorkload(d.Namespace, r.Spec.Consumer)), Dependency: r.Spec.Dependency, Alias: r.Spec.Alias}
	if !m.canResolve(&d) {
		return m.expandRecorded(e, &d)
	}
	d.Status.Offer = r.Offer
	e.Verdict, e.Reason = classifyStatus(r.Phase, r.Reason), r.Message
	if m.kube.isEnforced() {
		return m.expandCompiled(e, &d)
	}
	if m.cluster != nil {
		e.Phase = r.Phase
	}
	if e.Verdict == Denied || len(r.Spec.Ports)+len(r.Spec.ListExternal()) == 0 {
		absent := r.Reason == access.ReasonServiceMissing || r.Reason == access.ReasonConsumerMissing || r.Reason == access.ReasonNoInstance
		if e.Verdict = Denied; m.cluster == nil && absent {
			e.Verdict, e.Reason = Unknown, "it depends on the cluster; in these documents, "+r.Message
		}
		return m.expandDeclared(e, &d)
	}
	e.Verdict, e.Reason = Allowed, "declared by Dependency "+e.Dependency
	m.describeConsent(&e, &d)
	if e.Phase == access.Pending || r.Reason == access.ReasonPortMissing {
		e.Reason += "; " + r.Message
	}
	return m.addConnections(e, m.outlook.ListConnections(r))
}

// canResolve reports whether everything that decides about a Dependency was readable.
func (m *Model) canResolve(d *api.Dependency) bool {
	if t := d.TargetService(); t != nil && !m.cluster.canRead(cmp.Or(t.Namespace, d.Namespace)) {
		return false
	}
	return m.cluster.canRead(d.Namespace) && !slices.ContainsFunc(access.ListForeignServices(m.state, d), func(k object.Key) bool {
		return !m.cluster.canRead(k.Namespace)
	})
}

// describeConsent adds what the consent of a granted Dependency rests on.
func (m *Model) describeConsent(e *Edge, d *api.Dependency) {
	for _, k := range access.ListForeignServices(m.state, d) {
		name := k.Namespace + "/" + k.Name
		switch offer := access.FindOffer(m.state, k.Namespace, k.Name); {
		case offer == nil && m.cluster == nil:
			e.Reason += "; whoever applies it must be allowed to update Service " + name
		case offer == nil:
			e.Reason += "; consent for Service " + name + " is recorded in its status"
		case offer.Spec.Approval != api.ApprovalManual:
			e.Reason += "; Offer " + name + " admits it"
		case m.cluster == nil:
			e.Verdict, e.Reason = Unknown, e.Reason+"; Offer "+name+" requires its owner's approval"
		default:
			e.Reason += "; approved in Offer " + name
		}
	}
}

// expandRecorded uses the server's decision in a Dependency's status.
func (m *Model) expandRecorded(e Edge, d *api.Dependency) []Edge {
	e.Phase, e.Verdict, e.Reason = d.Status.Phase, Unknown, "the server has not resolved Dependency "+e.Dependency+" yet"
	if c := meta.FindStatusCondition(d.Status.Conditions, "Ready"); c != nil && c.ObservedGeneration == d.Generation {
		e.Verdict, e.Reason = classifyStatus(e.Phase, c.Reason), "status of Dependency "+e.Dependency+": "+c.Message
		if t := d.TargetService(); t != nil && len(t.Ports) == 1 && (c.Reason == access.ReasonClosed || c.Reason == access.ReasonPortMissing) {
			e.Verdict = Denied
		}
	}
	return m.expandDeclared(e, d)
}

// expandDeclared returns the edges that a Dependency asks for, when there is no grant to read.
func (m *Model) expandDeclared(e Edge, d *api.Dependency) (edges []Edge) {
	t := d.TargetService()
	switch {
	case d.Spec.Target.External != nil:
		to := access.Destination{External: []api.ExternalTarget{*d.Spec.Target.External}}
		return m.addConnections(e, m.outlook.Connect(access.Connection{Namespace: d.Namespace, Consumer: d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name}, nil, to))
	case t == nil:
		e.To = m.addNode(newNode("", api.ServiceClassKind.Kind, d.Spec.Target.Class))
		return []Edge{e}
	}
	e.Service = cmp.Or(t.Namespace, d.Namespace) + "/" + t.Name
	for _, k := range access.ListForeignServices(m.state, d) {
		if name := k.Namespace + "/" + k.Name; name != e.Service {
			e.Alias, e.Service = e.Service, name
		}
	}
	ports := t.Ports
	if len(ports) == 0 {
		ports = []api.PortName{""}
	}
	for _, backend := range m.listBackends(e.Service) {
		for _, p := range ports {
			e.To, e.Port = m.addNode(backend), newPort(string(p))
			edges = append(edges, e)
		}
	}
	return edges
}

// addConnections returns an edge for each connection to a port that exists. A
// connection can only lower the verdict of base.
func (m *Model) addConnections(base Edge, connections []access.Connection) (edges []Edge) {
	for _, c := range connections {
		if c.Protocol == "" {
			continue
		}
		e, to := base, newNode(c.Service.Namespace, api.Service.Kind, c.Service.Name)
		if c.Service.Name != "" {
			e.Service = c.Service.Namespace + "/" + c.Service.Name
		}
		switch {
		case c.IsAPI():
			to = newNode(api.APIServiceNamespace, api.Service.Kind, api.APIServiceName)
		case c.External != "":
			to = newNode("", kindExternal, c.External)
		case c.Backend.Name != "":
			to = newNode(c.Backend.Namespace, c.Backend.Kind, c.Backend.Name)
		}
		e.To, e.Port = m.addNode(to), Port{Name: c.PortName, Number: c.Port, Protocol: c.Protocol}
		switch {
		case c.Verdict == Denied && e.Verdict != Denied:
			e.Verdict, e.Reason = Denied, e.Reason+"; but "+c.Reason
		case c.Verdict == Unknown && e.Verdict == Allowed:
			e.Verdict, e.Reason = Unknown, e.Reason+"; "+c.Reason
		}
		// During a rollout, a named port can have two numbers at one backend.
		if last := len(edges) - 1; last < 0 || edges[last] != e {
			edges = append(edges, e)
		}
	}
	return edges
}
