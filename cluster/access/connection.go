package access

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Verdict says whether a connection is permitted.
type Verdict string

// The verdicts. Unknown depends on something that the State lacks.
const (
	Allow   Verdict = "allowed"
	Deny    Verdict = "denied"
	Unknown Verdict = "unknown"
)

// Connection is one consumer's access to one port of one backend.
type Connection struct {
	// Consumer is "Kind/name" in Namespace.
	Namespace, Consumer string
	// Source is the object that declares the connection, if any.
	Source object.Key
	// Service is the Service that it goes through, if any.
	Service object.Key
	// Backend is the workload behind Service. It is zero if none is known.
	Backend object.Key
	// External is the host or range of a destination outside the pod network.
	External string
	// Class is set while no instance has been chosen for the Dependency.
	Class string

	// Declared is the port as the Dependency spells it, or "" for all ports.
	Declared api.PortName
	// Port, PortName and Protocol describe the port of Service or External, and
	// TargetPort is that of Backend. Each is zero if it is not known.
	Port, TargetPort int32
	PortName         string
	Protocol         string
	// EndPort ends a range of target ports. See OpenedBy.
	EndPort int32

	Verdict Verdict
	// Reason explains a verdict other than Allow.
	Reason string
	// ClosedBy names the NetworkPolicies that deny the connection.
	ClosedBy string
	// Refused says that the provider has not consented.
	Refused bool

	// OpenedBy names the custom NetworkPolicy that opens it on Kubernetes. It then has no
	// Service, and a zero TargetPort or Protocol means all of them.
	OpenedBy string
	// Admitted marks the provider's half of a connection, which an Offer opens on
	// Kubernetes. Namespace and Consumer may be "*", and Consumer may lack a kind.
	Admitted bool
	// Presumed says that the consumer's Dependency is not readable. See ListOffered.
	Presumed bool
}

// ListConnections resolves every Dependency of s to the workloads and ports that it
// leads to. Pods decide where s has them, and pod templates otherwise, so s may be a
// cluster, a bundle or the outcome of a plan. isHidden, which may be nil, reports
// whether a Service may have an Offer that s lacks.
func ListConnections(s State, isHidden func(service object.Key) bool) (all []Connection) {
	o := NewOutlook(s)
	o.isHidden = isHidden
	for _, e := range Resolve(s, "").Edges {
		if !e.Dependency.IsZero() {
			all = append(all, o.ListConnections(e)...)
		}
	}
	return all
}

// ListConnections returns the connections of one edge of the Outlook's state.
func (o *Outlook) ListConnections(e Edge) []Connection {
	g := &e.Spec
	base := Connection{Namespace: g.ConsumerNamespace, Consumer: g.Consumer, Verdict: Allow}
	var declared []api.PortName
	if !e.Dependency.IsZero() {
		base.Source = e.Dependency.Key()
		d := *Find[api.Dependency](o.r.s, base.Source) // Resolve has decoded it
		d.Status.Offer = e.Offer
		if t := d.TargetService(); t != nil {
			declared = t.Ports
		}
		if g.ServiceName == "" && d.Spec.Target.External == nil {
			return o.listRefused(base, e, &d)
		}
	}
	to := Destination{External: g.ListExternal()}
	if g.ServiceName != "" {
		to.Key = api.Service.Key(g.ServiceNamespace, g.ServiceName)
		if to.Service = Find[corev1.Service](o.r.s, to.Key); to.Service != nil && len(g.Ports) > 0 {
			to.Ports = listReachablePorts(to.Service, g.ConsumerNamespace, declared)
		}
	}
	return o.connect(base, declared, to, g)
}

// listRefused returns what a Dependency without consent or an instance asks for.
func (o *Outlook) listRefused(c Connection, e Edge, d *api.Dependency) []Connection {
	c.Verdict, c.Reason = Unknown, e.Message
	t := d.TargetService()
	if t == nil {
		c.Class = d.Spec.Target.Class
		return []Connection{c}
	}
	c.Service = resolveAlias(o.r.s, targetKey(d.Namespace, d))
	isPending := e.Reason == ReasonNoInstance || e.Reason == ReasonTargetGone && d.Spec.Target.Provisions()
	if _, r := Decide(o.r.s, d); !isPending && (r == nil || o.isHidden == nil || !o.isHidden(r.Service)) {
		c.Verdict, c.Refused = Deny, true
	}
	return listDeclared(c, t.Ports)
}

func listDeclared(c Connection, ports []api.PortName) (list []Connection) {
	if len(ports) == 0 {
		return []Connection{c}
	}
	for _, c.Declared = range ports {
		list = append(list, c)
	}
	return list
}

// Connect returns the connections to a destination that the caller has resolved.
// base names the consumer and the source.
func (o *Outlook) Connect(base Connection, declared []api.PortName, to Destination) []Connection {
	base.Verdict = Allow
	return o.connect(base, declared, to, new(api.GrantSpec))
}

func (o *Outlook) connect(c Connection, declared []api.PortName, to Destination, g *api.GrantSpec) (list []Connection) {
	c.Service = to.Key
	consumer := o.findPods(c.Namespace, c.Consumer)
	for _, t := range to.External {
		list = append(list, connectExternal(c, consumer, t)...)
	}
	if len(list) > 0 {
		return list
	}
	if to.Service == nil {
		c.Verdict, c.Reason = Unknown, fmt.Sprintf("Service %s/%s does not exist", to.Key.Namespace, to.Key.Name)
		return listDeclared(c, declared)
	}
	selected := o.listSelected(to.Service)
	for _, p := range to.Ports {
		c := c
		c.Port, c.PortName, c.Protocol = p.Port, p.Name, string(cmp.Or(p.Protocol, corev1.ProtocolTCP))
		if i := slices.IndexFunc(declared, func(w api.PortName) bool { return isPort(p, w) }); i >= 0 {
			c.Declared = declared[i]
		}
		found := o.connectPods(c, g)
		for _, w := range selected {
			if !slices.ContainsFunc(found, func(x Connection) bool { return x.Backend == w.key }) {
				found = append(found, o.connectTemplate(c, consumer, w, p))
			}
		}
		if len(found) == 0 {
			found = []Connection{c}
		}
		list = append(list, found...)
	}
	missing := slices.DeleteFunc(slices.Clone(declared), func(w api.PortName) bool {
		return slices.ContainsFunc(to.Ports, func(p corev1.ServicePort) bool { return isPort(p, w) })
	})
	if len(missing) > 0 || len(list) == 0 {
		c.Verdict, c.Reason = Deny, fmt.Sprintf("Service %s/%s has no such port", to.Key.Namespace, to.Key.Name)
		list = append(list, listDeclared(c, missing)...)
	}
	return list
}

// connectTemplate predicts a connection from the pod templates of both ends.
// consumer is nil if the state lacks it.
func (o *Outlook) connectTemplate(c Connection, consumer *party, backend *maker, p corev1.ServicePort) Connection {
	protocol, served := corev1.Protocol(c.Protocol), false
	c.Backend = backend.key
	if c.TargetPort, served = targetOf(p, protocol, backend.pods); !served {
		c.Verdict, c.Reason = Deny, fmt.Sprintf("%s/%s has no port named %s", backend.key.Kind, backend.key.Name, p.TargetPort.StrVal)
	} else if consumer != nil {
		c.block(o.r.closedBy(consumer, destination{party: backend.pods, protocol: protocol, port: c.TargetPort}))
	}
	return c
}

// connectPods reads the connections of a port from a grant's endpoints. One pair of
// pods that may connect is enough to allow a connection.
func (o *Outlook) connectPods(c Connection, g *api.GrantSpec) (list []Connection) {
	i := slices.IndexFunc(g.Ports, func(p api.GrantPort) bool { return p.Port == c.Port && p.Protocol == c.Protocol })
	if i < 0 {
		return nil
	}
	p := &g.Ports[i]
	for _, end := range slices.Concat(p.Endpoints, p.NotReady) {
		b, _ := o.r.findPod(g.ServiceNamespace, end.PodUID)
		kind, known := workloadKind(b.workload.Kind)
		if !known {
			continue
		}
		next := c
		next.Backend, next.TargetPort = kind.Key(g.ServiceNamespace, b.workload.Name), end.Port
		next.block(o.findClosingPolicies(next, g.From, p, end))
		j := slices.IndexFunc(list, func(x Connection) bool { return x.Backend == next.Backend && x.TargetPort == next.TargetPort })
		if j < 0 {
			list = append(list, next)
		} else if next.Verdict == Allow {
			list[j] = next
		}
	}
	return list
}

// findClosingPolicies names the NetworkPolicies that close an endpoint to all of a
// consumer's pods, or to its template if it has none.
func (o *Outlook) findClosingPolicies(c Connection, from []api.GrantSource, p *api.GrantPort, end api.GrantEndpoint) (by string) {
	for _, source := range from {
		if source.Workload != "" && source.Workload != c.Consumer {
			continue
		}
		if by = p.ClosedBy(source.PodUID, end.PodUID); by == "" {
			return ""
		}
	}
	if consumer := o.findPods(c.Namespace, c.Consumer); by == "" && consumer != nil {
		by = o.r.closedBy(consumer, destination{party: o.r.party(c.Service.Namespace, end.PodUID), protocol: corev1.Protocol(p.Protocol), port: end.Port})
	}
	return by
}

// block denies c, unless policies is empty.
func (c *Connection) block(policies string) {
	if policies != "" {
		c.Verdict, c.ClosedBy, c.Reason = Deny, policies, "NetworkPolicy "+policies+" blocks it"
	}
}

// IsAPI reports whether c leads to the cluster's API.
func (c Connection) IsAPI() bool { return c.External == api.APIServiceIP+"/32" }

// FindConsumer returns the consumer's key. It is zero if Consumer is a pattern.
func (c Connection) FindConsumer() object.Key {
	kind, name, _ := strings.Cut(c.Consumer, "/")
	if k, ok := workloadKind(kind); ok {
		return k.Key(c.Namespace, name)
	}
	return object.Key{}
}

// HasPort reports whether a port name or number means the port of c.
func (c Connection) HasPort(w api.PortName) bool {
	return w != "" && (w == c.Declared || c.Declared == api.AnyPort || string(w) == c.PortName || string(w) == strconv.Itoa(int(c.Port)))
}
