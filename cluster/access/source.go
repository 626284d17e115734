package access

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Admission is one source that a NetworkPolicy admits to ports of a workload. It describes
// the source as the policy does, so it also covers those that are no known workload.
type Admission struct {
	Policy, Backend object.Key
	// Port and Protocol are zero for all ports and all protocols.
	Port     int32
	Protocol string

	ports portRange
	// from is nil for every source.
	from *peer
}

// ListAdmissions returns what the policies admit to a workload. If isIsolated is false, no
// policy restricts that, or the state lacks the workload.
func (a *AdditivePolicies) ListAdmissions(backend object.Key) (list []Admission, isIsolated bool) {
	m := a.findWorkload(backend)
	if m == nil {
		return nil, false
	}

	in := a.findSide(m, ingress)
	for _, rule := range in.rules {
		namespace, name, _ := strings.Cut(rule.owner, "/")
		for _, ports := range listPortRanges(rule.ports, m.pods) {
			next := Admission{Policy: api.NetworkPolicy.Key(namespace, name), Backend: backend, Port: ports.first, Protocol: ports.protocol, ports: ports}
			if len(rule.peers) == 0 {
				list = append(list, next)
			}
			for i := range rule.peers {
				next.from = &rule.peers[i]
				list = append(list, next)
			}
		}
	}
	return list, in.isolated
}

// HasPort reports whether x includes a port of the backend's pods.
func (x Admission) HasPort(port int32, protocol string) bool {
	return x.ports.contains(portRange{protocol, port, port})
}

// IsFromEverywhere reports whether x admits every source.
func (x Admission) IsFromEverywhere() bool { return x.from == nil }

// IsFromWholeNamespace reports whether x admits all pods of one or more namespaces.
func (x Admission) IsFromWholeNamespace() bool { return x.from != nil && x.from.pods.Empty() }

// DescribeSource returns a namespace with "*" or "pods(SELECTOR)", or no namespace with an
// address range. The namespace is "*" if there may be several. Every source is "*" and "*".
func (x Admission) DescribeSource() (namespace, source string) {
	switch {
	case x.from == nil:
		return "*", "*"
	case x.from.block.IsValid():
		return "", x.from.block.String()
	case x.from.pods.Empty():
		return x.from.nameNamespace(), "*"
	}
	return x.from.nameNamespace(), "pods(" + formatSelector(x.from.pods) + ")"
}

func (p peer) nameNamespace() string {
	if p.namespaces == nil {
		return p.own
	}
	name, _ := p.namespaces.RequiresExactMatch(corev1.LabelMetadataName)
	return cmp.Or(name, "*")
}

func formatSelector(s labels.Selector) string { return strings.Join(listTerms(s), ",") }

func listTerms(s labels.Selector) (terms []string) {
	requirements, _ := s.Requirements()
	for _, r := range requirements {
		terms = append(terms, r.String())
	}

	slices.Sort(terms)
	return terms
}

// Covers reports whether x is known to admit all that other does.
func (a *AdditivePolicies) Covers(x, other Admission) bool {
	switch {
	case !x.ports.contains(other.ports):
		return false
	case x.from == nil || other.from == nil:
		return x.from == nil
	case x.from.block.IsValid() || other.from.block.IsValid():
		inner := other.from.block
		return inner.IsValid() && x.from.block.Contains(inner.Addr()) && x.from.block.Bits() <= inner.Bits() && !slices.ContainsFunc(x.from.except, inner.Overlaps)
	}

	narrower := listTerms(other.from.pods)
	if slices.ContainsFunc(listTerms(x.from.pods), func(term string) bool { return !slices.Contains(narrower, term) }) {
		return false
	}
	if namespace := other.from.nameNamespace(); namespace != "*" {
		return a.matchNamespace(*x.from, namespace) == Allow
	}
	return x.from.namespaces != nil && (x.from.namespaces.Empty() || formatSelector(x.from.namespaces) == formatSelector(other.from.namespaces))
}

// ListAdmitted returns the workloads of a namespace that x may admit, and that are on the pod network.
func (a *AdditivePolicies) ListAdmitted(x Admission, namespace string) (workloads []object.Key) {
	for _, m := range a.outlook.indexWorkloads(namespace).all {
		if !m.hostNetwork && (x.from == nil || a.matchPeer(*x.from, false, m) != Deny) {
			workloads = append(workloads, m.key)
		}
	}
	return workloads
}

// Obstacle is the end of a connection whose NetworkPolicies deny it.
type Obstacle struct {
	// Workload is that end. It is the consumer or the backend.
	Workload object.Key
	// Policies names those that isolate it, as "namespace/name".
	Policies []string
	// IsManaged says that a generated policy is among them.
	IsManaged bool
}

// FindObstacle returns what denies a connection to a port of a workload's pods. It returns
// nil if nothing is known to, as when the state lacks one of the two.
func (a *AdditivePolicies) FindObstacle(consumer, backend object.Key, port int32, protocol string) *Obstacle {
	from, to := a.findWorkload(consumer), a.findWorkload(backend)
	if from == nil || to == nil || from.hostNetwork || to.hostNetwork {
		return nil
	}

	hasPort := func(o opening) bool { return o.contains(portRange{protocol, port, port}) }
	if in := a.findSide(to, ingress); !slices.ContainsFunc(a.listOpenings(in, from, to), hasPort) {
		return &Obstacle{backend, in.policies, in.managed}
	}
	if out := a.findSide(from, egress); !slices.ContainsFunc(a.listOpenings(out, to, to), hasPort) {
		return &Obstacle{consumer, out.policies, out.managed}
	}
	return nil
}

// IsIsolated reports whether any policy may restrict the connections to a workload, and
// those from it.
func (a *AdditivePolicies) IsIsolated(workload object.Key) (incoming, outgoing bool) {
	m := a.findWorkload(workload)
	if m == nil {
		return false, false
	}
	return len(a.findSide(m, ingress).policies) > 0, len(a.findSide(m, egress).policies) > 0
}

// LabelWorkload has the name of a pod's workload on Kubernetes, if policies cannot select the pod
// by its own labels. A name that is too long for a label is shortened.
const LabelWorkload = "writ.dev/workload"

// stranger is one end of a connection that is no workload of the state.
type stranger struct {
	// namespace is set for a pod, whose labels are unknown.
	namespace string
	// address is not valid if it is unknown.
	address netip.Addr
	// workload is the name of the pod's workload, if that is known.
	workload string
	// lacksLabels says that the pod is known not to have LabelWorkload.
	lacksLabels bool
}

// evaluateSide returns what one end's policies say of a stranger. backend resolves named ports.
func (a *AdditivePolicies) evaluateSide(s side, other stranger, backend *party, ports portRange) Verdict {
	if !s.isolated {
		return Allow
	}

	v := Deny
	for _, rule := range s.rules {
		hasPort := func(r portRange) bool {
			_, overlap := r.intersect(ports)
			return overlap
		}
		if !slices.ContainsFunc(listPortRanges(rule.ports, backend), hasPort) {
			continue
		}

		if len(rule.peers) == 0 {
			return Allow
		}
		for _, p := range rule.peers {
			v = chooseMorePermissive(v, a.matchStranger(p, rule.policy != "", other))
		}
	}
	return v
}

func (a *AdditivePolicies) matchStranger(p peer, isCustom bool, other stranger) Verdict {
	switch {
	case p.block.IsValid() && other.address.IsValid() && p.holds(other.address):
		return Allow
	case p.block.IsValid() && !other.address.IsValid() && (isCustom || other.namespace == ""):
		return Unknown
	case p.block.IsValid() || other.namespace == "":
		return Deny
	}

	name, namesWorkload := p.pods.RequiresExactMatch(LabelWorkload)
	isComparable := other.workload != "" && len(other.workload) <= content.LabelValueMaxLength
	isAnother := isComparable && name != other.workload
	if namesWorkload && (isAnother || other.lacksLabels) {
		return Deny
	}

	v := a.matchNamespace(p, other.namespace)
	if v == Allow && !p.pods.Empty() {
		return Unknown
	}
	return v
}

func chooseMorePermissive(v, w Verdict) Verdict {
	if v == Allow || w == Deny {
		return v
	}
	return w
}
