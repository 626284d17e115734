package reach

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// State is one side of a comparison on Kubernetes.
type State struct {
	access.Snapshot
	objects  map[object.Key]object.Object
	Outlook  *access.Outlook
	Policies *access.AdditivePolicies
}

// ResolvePolicies returns the connections that the included generated policies were compiled from.
func ResolvePolicies(objects map[object.Key]object.Object, isIncluded func(object.Key) bool) State {
	// On Kubernetes a NetworkPolicy never narrows what another one allows.
	var generated, others []object.Object
	for k, o := range objects {
		if lower.IsPolicy(o) && isIncluded(k) {
			generated = append(generated, o)
		} else if !manifest.HasKind(k, api.NetworkPolicy) {
			others = append(others, o)
		}
	}
	slices.SortFunc(generated, func(a, b object.Object) int { return manifest.CompareKeys(a.Key(), b.Key()) })

	s := State{objects: objects, Policies: access.NewAdditivePolicies(buildState(objects), lower.IsPolicy),
		State: access.NewObjects(others)}
	s.Outlook = access.NewOutlook(s.State)
	for _, o := range generated {
		s.Connections = append(s.Connections, lower.ListConnections(s.State, s.Outlook, o)...)
	}
	return s
}

// resolveCompiled returns what the release's generated policies allow, and what
// custom policies add to that.
func (c *comparison) resolveCompiled(objects map[object.Key]object.Object) State {
	s := ResolvePolicies(objects, func(k object.Key) bool { return !c.foreign[k] })
	s.Connections = append(s.Connections, s.Policies.ListCustom()...)
	return s
}

// compareCompiled compares what the generated policies allow on Kubernetes.
func (c *comparison) compareCompiled() (opened, closed []plan.Access) {
	before := c.resolveCompiled(c.before)
	after := c.resolveCompiled(c.after)
	opened, closed = c.compare(before.Snapshot, after.Snapshot)
	for _, d := range after.Subtract(before.Snapshot) {
		if reason := after.explainObstacle(d.Connection); reason != "" {
			markBlocked(opened, c.describe(d), reason)
		}
	}
	for _, d := range before.Subtract(after.Snapshot) {
		if before.explainObstacle(d.Connection) != "" || c.staysOpen(d.Connection) {
			unchanged := c.describe(d)
			closed = slices.DeleteFunc(closed, func(a plan.Access) bool { return compareAccesses(a, unchanged) == 0 })
		}
	}
	opened = append(opened, c.listUnblocked(before, after)...)

	opened = append(mergeConsumers(opened, c.after), c.subtractSources(after, before, true)...)
	closed = append(mergeConsumers(closed, c.before), c.subtractSources(before, after, false)...)

	// Pods that lose or gain their default policy gain or lose everything else.
	for _, namespace := range listIsolated(c.after, c.before) {
		closed = append(closed, describeUndeclared(namespace, false))
	}
	for _, namespace := range listIsolated(c.before, c.after) {
		opened, closed = append(opened, describeUndeclared(namespace, false)), nil
	}
	return sortAccesses(opened), sortAccesses(closed)
}

// staysOpen reports whether a connection loses its policy only because enforcement ends.
func (c *comparison) staysOpen(x access.Connection) bool {
	consumer := x.FindConsumer()
	isDeleted := !c.before[consumer].IsZero() && c.after[consumer].IsZero()
	if x.Admitted || x.OpenedBy != "" || isDeleted {
		return false
	}

	return !lower.FindDefaultPolicy(c.before, c.before[consumer]).IsZero() && lower.FindDefaultPolicy(c.after, c.after[consumer]).IsZero()
}

func markBlocked(list []plan.Access, blocked plan.Access, reason string) {
	for i, a := range list {
		if compareAccesses(a, blocked) == 0 {
			list[i].Blocked = reason
		}
	}
}

// listUnblocked returns the declared connections whose other end begins to allow them.
func (c *comparison) listUnblocked(before, after State) (opened []plan.Access) {
	existed := map[access.Connection]bool{}
	for _, x := range before.Connections {
		existed[x] = true
	}

	for _, x := range after.Connections {
		isDeclared := existed[x] && x.Verdict == access.Allow && !x.Admitted && x.OpenedBy == ""
		if !isDeclared || after.explainObstacle(x) != "" {
			continue
		}

		obstacle := before.Policies.FindObstacle(x.FindConsumer(), x.Backend, x.TargetPort, x.Protocol)
		if obstacle != nil && !obstacle.IsManaged {
			opened = append(opened, c.describe(access.Difference{Connection: x, Indirect: true}))
		}
	}
	return opened
}

const reasonUnlabeled = "its pods lack the labels by which an Offer admits them; name it in kubernetes.callers instead"

// markUnlabeled blocks the consumers of Offers that were observed without Writ's labels. That
// is all that a user knows of a namespace which they may not read.
func (c *comparison) markUnlabeled(opened []plan.Access, observations []*api.Observation) {
	if len(opened) == 0 || len(observations) == 0 {
		return
	}

	policies := access.NewAdditivePolicies(buildState(c.after), lower.IsPolicy)
	for _, o := range observations {
		for _, x := range o.Incoming {
			if !x.CallerLacksLabels || policies.EvaluateIncoming(o.Namespace, x) != access.Deny {
				continue
			}

			for i, a := range opened {
				isCaller := a.Namespace == x.Peer.Namespace && strings.TrimPrefix(a.Consumer, x.Peer.Workload.Kind+"/") == x.Peer.Workload.Name
				isBackend := strings.HasPrefix(a.Target, o.Namespace+"/") && a.Backend == x.Workload.Kind+"/"+x.Workload.Name
				if isCaller && isBackend && a.Port == x.Port && a.Blocked == "" {
					opened[i].Blocked = reasonUnlabeled
				}
			}
		}
	}
}

// explainObstacle says why a connection fails although the release's policies allow their
// end of it. It returns "" if the other end allows it too, or is not known.
func (s State) explainObstacle(c access.Connection) (reason string) {
	for _, consumer := range s.listConsumers(c) {
		obstacle := s.Policies.FindObstacle(consumer, c.Backend, c.TargetPort, c.Protocol)
		if obstacle == nil {
			return ""
		}

		switch isAtBackend := obstacle.Workload == c.Backend; {
		case isAtBackend && c.Admitted:
			reason = reasonUnlabeled
		case !obstacle.IsManaged:
			reason = "NetworkPolicy " + strings.Join(obstacle.Policies, ", ") + " blocks it"
		case isAtBackend:
			reason = "the provider's release has no Offer that admits it"
		default:
			reason = "its own policies do not allow it; its release must declare it, or be applied again"
		}
	}
	return reason
}

// listConsumers returns the workloads of the state that a connection names. An Offer may omit the kind.
func (s State) listConsumers(c access.Connection) (consumers []object.Key) {
	for _, kind := range api.Workloads {
		k := kind.Key(c.Namespace, strings.TrimPrefix(c.Consumer, kind.Kind+"/"))
		if !s.objects[k].IsZero() {
			consumers = append(consumers, k)
		}
	}
	return consumers
}

// subtractSources returns the sources other than declared consumers that the release's
// policies admit in s, and that nothing admits in other.
func (c *comparison) subtractSources(s, other State, isLater bool) (list []plan.Access) {
	for k, o := range s.objects {
		if c.foreign[k] || !access.IsWorkload(o) {
			continue
		}

		known, isIsolated := other.Policies.ListAdmissions(k)
		exists := !other.objects[k].IsZero()
		if exists && !isIsolated || !exists && !isLater {
			continue
		}

		withNeighbours := exists && isLater && lower.FindDefaultPolicy(other.objects, other.objects[k]).IsZero()

		admissions, _ := s.Policies.ListAdmissions(k)
		for _, a := range admissions {
			isCovered := slices.ContainsFunc(known, func(x access.Admission) bool { return other.Policies.Covers(x, a) })
			switch {
			case isCovered:
			case s.isUnmanaged(a, withNeighbours):
				source := c.describeSource(a)
				if isLater {
					source.Blocked = s.explainBlockedSource(a)
				}
				list = append(list, source)
			case s.isUnmanaged(a, true):
				list = append(list, c.subtractNeighbours(a, s, other)...)
			}
		}
	}
	return list
}

// explainBlockedSource is explainObstacle for the workloads that a selector admits.
func (s State) explainBlockedSource(a access.Admission) (reason string) {
	namespace, _ := a.DescribeSource()
	if namespace == "" || namespace == "*" {
		return ""
	}

	for _, caller := range s.Policies.ListAdmitted(a, namespace) {
		reason = s.explainObstacle(access.Connection{Namespace: namespace, Consumer: caller.Kind + "/" + caller.Name, Backend: a.Backend, TargetPort: a.Port, Protocol: a.Protocol})
		if reason == "" {
			return ""
		}
	}
	return reason
}

// subtractNeighbours returns the workloads of other releases that an Offer of their namespace
// connects in s, and not in other.
func (c *comparison) subtractNeighbours(a access.Admission, s, other State) (list []plan.Access) {
	for _, k := range s.Policies.ListAdmitted(a, a.Backend.Namespace) {
		isOpen := s.Policies.FindObstacle(k, a.Backend, a.Port, a.Protocol) == nil
		isOpenInOther := !other.objects[a.Backend].IsZero() && other.Policies.FindObstacle(k, a.Backend, a.Port, a.Protocol) == nil
		if c.foreign[k] && isOpen && !isOpenInOther {
			neighbour := c.describeSource(a)
			neighbour.Consumer = k.Kind + "/" + k.Name
			list = append(list, neighbour)
		}
	}
	return list
}

// isUnmanaged reports whether a generated rule admits a source that no declaration names.
// The other releases of an Offer's namespace count only if asked, since they still need a
// Dependency of their own, and are news only where other policies kept them out.
func (s State) isUnmanaged(a access.Admission, withNeighbours bool) bool {
	policy := s.objects[a.Policy]
	switch lower.FindAudience(policy) {
	case lower.Everyone, lower.Routers, lower.Callers, lower.Scrapers:
		return true
	case lower.Offered:
		_, source := a.DescribeSource()
		return withNeighbours && source == lower.Neighbours
	}
	return false
}

func (c *comparison) describeSource(x access.Admission) plan.Access {
	a := plan.Access{Target: fmt.Sprintf("%s/%s/%s:%d", x.Backend.Namespace, x.Backend.Kind, x.Backend.Name, x.Port), Unmanaged: true, Pos: c.origins[x.Policy].Pos}
	a.Namespace, a.Consumer = x.DescribeSource()
	if a.Namespace == lower.PredictedRouter {
		a.Namespace, a.Consumer = "", "the controller of its route"
	}
	if x.Protocol != "TCP" {
		a.Protocol = x.Protocol
	}
	return a
}

// ComparePolicies is [CompareDocuments] for documents that are compiled for Kubernetes.
func ComparePolicies(before, after []render.Document) (opened, closed []plan.Access) {
	return newComparison(before, after).compareCompiled()
}

// ResolveDocuments returns what the policies among compiled documents allow.
func ResolveDocuments(documents []render.Document) State {
	c := newComparison(nil, documents)
	return c.resolveCompiled(c.after)
}
