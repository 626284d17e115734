package access

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Outlook resolves the edges of a state to connections, and keeps the indexes for that.
// It needs no pods, so it serves bundles and plans.
type Outlook struct {
	r         *resolver
	workloads map[string]*workloadIndex // by namespace
	// uses has the pairs of consumer and backend that a Dependency connects.
	uses map[[2]object.Key]bool
	// isHidden is as in ListConnections.
	isHidden func(service object.Key) bool
}

// NewOutlook makes the Outlook of s, which must not change.
func NewOutlook(s State) *Outlook {
	return &Outlook{r: newResolver(s), workloads: map[string]*workloadIndex{}}
}

// DeclaredPort is a port of a Service that a Dependency declares.
type DeclaredPort struct {
	Port corev1.ServicePort
	// ClosedBy names the NetworkPolicies that close it, "" when it is open.
	ClosedBy string
}

// Ports lists the ports that a Dependency declares, of those that its Service has.
func (o *Outlook) Ports(namespace string, d *api.Dependency) []DeclaredPort {
	t := d.TargetService()
	if t == nil {
		return nil
	}
	to := Destination{Key: targetKey(namespace, d)}
	if to.Service = Find[corev1.Service](o.r.s, to.Key); to.Service == nil {
		return nil
	}
	// Admission calls this for each Dependency, and must not read workloads needlessly.
	isRestricted := len(o.r.restrictions(namespace))+len(o.r.restrictions(to.Key.Namespace)) > 0
	var out []DeclaredPort
	for _, p := range listReachablePorts(to.Service, namespace, t.Ports) {
		port := DeclaredPort{Port: p}
		if to.Ports = []corev1.ServicePort{p}; isRestricted {
			port.ClosedBy = findClosure(o.Connect(Connection{Namespace: namespace, Consumer: d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name}, nil, to))
		}
		out = append(out, port)
	}
	return out
}

// findClosure names NetworkPolicies that deny some of the connections, if none is allowed.
func findClosure(connections []Connection) (by string) {
	for _, c := range connections {
		if c.Verdict != Deny {
			return ""
		}
		by = cmp.Or(by, c.ClosedBy)
	}
	return by
}

// targetOf finds where a Service's port leads to at a pod.
func targetOf(p corev1.ServicePort, protocol corev1.Protocol, to *party) (int32, bool) {
	if name := p.TargetPort.StrVal; name != "" {
		i := slices.IndexFunc(to.ports, func(c corev1.ContainerPort) bool {
			return c.Name == name && cmp.Or(c.Protocol, corev1.ProtocolTCP) == protocol
		})
		if i < 0 {
			return 0, false
		}
		return to.ports[i].ContainerPort, true
	}
	return cmp.Or(p.TargetPort.IntVal, p.Port), true
}

// Warnings tells where declarations and NetworkPolicies are at odds: of a
// Dependency what is closed of it, of a NetworkPolicy a connection that it names,
// by the labels of both ends in its own namespace, and that nobody declares. One
// is enough to tell a person.
func (o *Outlook) Warnings(x object.Object) []api.Problem {
	switch x.Key() {
	case api.DependencyKind.Key(x.Namespace(), x.Name()):
		if d, err := api.Decode[api.Dependency](x); err == nil {
			return o.closed(x.Namespace(), d)
		}
	case api.NetworkPolicy.Key(x.Namespace(), x.Name()):
		p, err := api.Decode[networkingv1.NetworkPolicy](x)
		if err != nil {
			return nil
		}
		if from, to, found := o.undeclared(restrictionOf(p), x.Namespace()); found {
			return []api.Problem{{
				Code: api.CodePolicy, Path: ".spec",
				Message: fmt.Sprintf("allows %s/%s to use %s/%s, but no Dependency declares it, so it is still denied", from.Kind, from.Name, to.Kind, to.Name),
				Hint:    "add a Dependency: a NetworkPolicy can only restrict declared access",
			}}
		}
	}
	return nil
}

func (o *Outlook) closed(namespace string, d *api.Dependency) []api.Problem {
	var out []api.Problem
	for _, p := range o.Ports(namespace, d) {
		if p.ClosedBy == "" {
			continue
		}
		t := d.TargetService()
		path := ".spec.target.service"
		if i := slices.IndexFunc(t.Ports, func(w api.PortName) bool { return isPort(p.Port, w) }); i >= 0 {
			path = api.IndexPath(path+".ports", i)
		}
		out = append(out, api.Problem{
			Code: api.CodePolicy, Path: path,
			Message: fmt.Sprintf("NetworkPolicy %s blocks port %d of Service %s/%s for %s/%s", p.ClosedBy, p.Port.Port, cmp.Or(t.Namespace, namespace), t.Name, d.Spec.Consumer.Kind, d.Spec.Consumer.Name),
			Hint:    "allow it in the NetworkPolicy, or remove the Dependency",
		})
	}
	return out
}

// undeclared finds a connection that a policy names and nobody declares.
func (o *Outlook) undeclared(r *restriction, namespace string) (from, to api.WorkloadReference, found bool) {
	if r.pods.Empty() {
		return from, to, false
	}
	all := o.indexWorkloads(namespace).all
	for _, subject := range all {
		if !r.pods.Matches(subject.pods.labels) {
			continue
		}
		for _, other := range all {
			if other.ref == subject.ref {
				continue
			}
			if o.isNamed(r, ingress, other) && !o.declares(other, subject) {
				return other.ref, subject.ref, true
			}
			if o.isNamed(r, egress, other) && !o.declares(subject, other) {
				return subject.ref, other.ref, true
			}
		}
	}
	return from, to, false
}

// isNamed reports whether a policy allows a workload by labels of its pods.
func (o *Outlook) isNamed(r *restriction, d direction, other *maker) bool {
	return r.restricts[d] && slices.ContainsFunc(r.rules[d], func(a allowance) bool {
		return slices.ContainsFunc(a.peers, func(p peer) bool {
			return !p.block.IsValid() && !p.pods.Empty() && o.r.isPeer(p, other.pods)
		})
	})
}

// declares reports whether a Dependency lets a workload use a Service that
// another is behind.
func (o *Outlook) declares(from, to *maker) bool {
	if o.uses == nil {
		o.uses = map[[2]object.Key]bool{}
		for _, d := range ListDependencies(o.r.s, "") {
			for _, backend := range o.ListBackends(FindDestination(o.r.s, d).Key) {
				o.uses[[2]object.Key{ConsumerKey(d), backend}] = true
			}
		}
	}
	return o.uses[[2]object.Key{from.key, to.key}]
}
