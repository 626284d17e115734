package access

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Outlook says what the NetworkPolicies of a state do to what is declared in it,
// judged by the pods that workloads are going to make: it needs none to exist, so
// it serves bundles and plans. What it cannot know it takes for open.
type Outlook struct {
	r *resolver
	// makers are the workloads of a namespace that no other made, uses the
	// Services that each declares.
	makers map[string][]maker
	uses   map[node][]*corev1.Service
}

// maker is a workload with what its pods will be.
type maker struct {
	node
	pods *party
}

// NewOutlook makes the Outlook of s, which must not change.
func NewOutlook(s State) *Outlook { return &Outlook{r: newResolver(s), makers: map[string][]maker{}} }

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
	target := cmp.Or(t.Namespace, namespace)
	found, ok := o.r.s.Get(api.Service.Key(target, t.Name))
	if !ok {
		return nil
	}
	service, err := api.Decode[corev1.Service](found)
	if err != nil {
		return nil
	}
	var consumer *party
	var behind []*party
	if len(o.r.restrictions(namespace)) > 0 || len(o.r.restrictions(target)) > 0 {
		for _, m := range o.of(namespace) {
			if m.ref == d.Spec.Consumer {
				consumer = m.pods
			}
		}
		behind = o.behind(target, service.Spec.Selector)
	}
	var out []DeclaredPort
	for _, p := range service.Spec.Ports {
		if isWanted(p, t.Ports) {
			out = append(out, DeclaredPort{Port: p, ClosedBy: o.closedBy(consumer, behind, p)})
		}
	}
	return out
}

// closedBy names the policies that close a Service's port, if they close it at all
// that is behind it.
func (o *Outlook) closedBy(consumer *party, behind []*party, p corev1.ServicePort) string {
	by := ""
	for _, b := range behind {
		protocol := cmp.Or(p.Protocol, corev1.ProtocolTCP)
		port, ok := targetOf(p, protocol, b)
		if !ok || consumer == nil {
			continue
		}
		closed := o.r.closedBy(consumer, destination{party: b, protocol: protocol, port: port})
		if closed == "" {
			return ""
		}
		by = cmp.Or(by, closed)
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

func (o *Outlook) behind(namespace string, selector map[string]string) []*party {
	if len(selector) == 0 {
		return nil
	}
	var out []*party
	s := labels.SelectorFromSet(selector)
	for _, m := range o.of(namespace) {
		if s.Matches(m.pods.labels) {
			out = append(out, m.pods)
		}
	}
	return out
}

// of returns the workloads of a namespace.
func (o *Outlook) of(namespace string) []maker {
	if list, ok := o.makers[namespace]; ok {
		return list
	}
	var list []maker
	for _, k := range api.Workloads {
		for w := range o.r.s.List(k.Group, k.Kind, namespace) {
			if t, _ := api.PodTemplate(w); t != nil && w.Controller() == nil {
				ref := api.WorkloadReference{Kind: k.Kind, Name: w.Name()}
				list = append(list, maker{node{namespace, ref}, o.r.newParty(namespace, t.ObjectMeta, &t.Spec, "")})
			}
		}
	}
	o.makers[namespace] = list
	return list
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
	all := o.of(namespace)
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
func (o *Outlook) isNamed(r *restriction, d direction, other maker) bool {
	return r.restricts[d] && slices.ContainsFunc(r.rules[d], func(a allowance) bool {
		return slices.ContainsFunc(a.peers, func(p peer) bool {
			return !p.block.IsValid() && !p.pods.Empty() && o.r.isPeer(p, other.pods)
		})
	})
}

// declares reports whether a Dependency lets a workload use a Service that
// another is behind.
func (o *Outlook) declares(from, to maker) bool {
	if o.uses == nil {
		o.uses = map[node][]*corev1.Service{}
		for x := range o.r.s.List(api.Group, api.DependencyKind.Kind, "") {
			d, err := api.Decode[api.Dependency](x)
			if err != nil || d.TargetService() == nil {
				continue
			}
			if found, ok := o.r.s.Get(targetKey(x.Namespace(), d)); ok {
				if service, err := api.Decode[corev1.Service](found); err == nil && len(service.Spec.Selector) > 0 {
					consumer := node{x.Namespace(), d.Spec.Consumer}
					o.uses[consumer] = append(o.uses[consumer], service)
				}
			}
		}
	}
	return slices.ContainsFunc(o.uses[from.node], func(s *corev1.Service) bool {
		return s.Namespace == to.namespace && labels.SelectorFromSet(s.Spec.Selector).Matches(to.pods.labels)
	})
}
