package access

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

// Decision is an answer with its reason.
type Decision struct {
	Allowed bool
	// Grant names the edge that decided, empty when refused.
	Grant string
	// Reason is one line for a person.
	Reason string
}

// Allow decides about one packet that opens a connection inside the pod network.
// protocol is "TCP" or "UDP".
func (p Policy) Allow(from, to netip.AddrPort, protocol string) Decision {
	known, closed := "", ""
	for _, e := range p.Edges {
		i := slices.IndexFunc(e.Spec.From, func(f api.GrantSource) bool { return f.IP == from.Addr().String() })
		if i < 0 {
			continue
		}
		known = e.Spec.Consumer
		declared, by := e.reaches(e.Spec.From[i].PodUID, to, protocol)
		if declared && by == "" {
			return Decision{Allowed: true, Grant: e.Grant, Reason: e.why()}
		}
		closed = cmp.Or(closed, by)
	}
	if known == "" {
		return Decision{Reason: fmt.Sprintf("%s is not a pod with declared dependencies", from.Addr())}
	}
	if closed != "" {
		return Decision{Reason: fmt.Sprintf("NetworkPolicy %s blocks access to %s/%s from %s", closed, to, protocol, known)}
	}
	return Decision{Reason: fmt.Sprintf("%s declares no dependency on %s/%s", known, to, protocol)}
}

// reaches reports whether to is the Service's address or one of the pods behind
// it, on a granted port, and which policies close all that is there to the pod
// from.
func (e Edge) reaches(from string, to netip.AddrPort, protocol string) (declared bool, closedBy string) {
	ip, port := to.Addr().String(), int32(to.Port())
	for i := range e.Spec.Ports {
		p := &e.Spec.Ports[i]
		if p.Protocol != protocol {
			continue
		}
		virtual := ip == e.Spec.ClusterIP && (port == p.Port || p.Port == 0)
		declared = declared || virtual
		for _, end := range slices.Concat(p.Endpoints, p.NotReady) {
			if !virtual && (end.IP != ip || end.Port != port) {
				continue
			}
			declared = true
			by := p.ClosedBy(from, end.PodUID)
			if by == "" {
				return true, ""
			}
			closedBy = cmp.Or(closedBy, by)
		}
	}
	return declared, closedBy
}

func (e Edge) why() string {
	service := e.Spec.ServiceNamespace + "/" + e.Spec.ServiceName
	if e.Spec.Observed {
		return fmt.Sprintf("namespace %s is in observe mode", e.Spec.ConsumerNamespace)
	}
	if e.Spec.Dependency == "" {
		return fmt.Sprintf("%s is itself a backend of Service %s", e.Spec.Consumer, service)
	}
	return fmt.Sprintf("Dependency %s lets %s use Service %s", e.Spec.Dependency, e.Spec.Consumer, service)
}

// Explain answers by name whether a workload may use a Service: all of the
// target's ports, or any port when it names none.
func Explain(s State, namespace string, consumer api.WorkloadReference, target api.ServiceTarget) Decision {
	if target.Namespace == "" {
		target.Namespace = namespace
	}
	name := consumer.Kind + "/" + consumer.Name
	service, outlook := api.Service.Key(target.Namespace, target.Name), NewOutlook(s)
	var lacking []string
	denial := ""
	for _, e := range ResolveConsumer(s, namespace, consumer).Edges {
		connections := slices.DeleteFunc(outlook.ListConnections(e), func(c Connection) bool {
			return c.Service != service && e.Spec.Alias != target.Namespace+"/"+target.Name
		})
		if len(connections) == 0 {
			continue
		}
		if e.Spec.Denied != "" {
			denial = e.Message
			continue
		}
		lacking = lacking[:0]
		by := findClosure(connections)
		for _, w := range target.Ports {
			port := slices.DeleteFunc(slices.Clone(connections), func(c Connection) bool { return c.Port == 0 || !c.HasPort(w) })
			if by = cmp.Or(by, findClosure(port)); len(port) == 0 {
				lacking = append(lacking, string(w))
			}
		}
		if len(lacking) > 0 {
			continue
		}
		if by != "" {
			if denial = e.Message; e.Reason != ReasonClosed {
				denial = fmt.Sprintf("NetworkPolicy %s blocks Service %s/%s for %s", by, target.Namespace, target.Name, name)
			}
			continue
		}
		reason := e.why()
		if e.Phase != Ready {
			reason += ", but " + e.Message
		}
		return Decision{Allowed: true, Grant: e.Grant, Reason: reason}
	}
	if denial != "" {
		return Decision{Reason: denial}
	}
	if len(lacking) > 0 {
		return Decision{Reason: fmt.Sprintf("%s declares Service %s/%s, but not its port %s", name, target.Namespace, target.Name, strings.Join(lacking, ", "))}
	}
	return Decision{Reason: fmt.Sprintf("%s does not declare Service %s/%s", name, target.Namespace, target.Name)}
}
