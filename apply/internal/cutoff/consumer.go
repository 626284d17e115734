package cutoff

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// checkDependencies covers the consumers in other releases.
func (f *finder) checkDependencies() {
	for _, d := range f.Before.Declared {
		consumer := d.FindConsumer()
		if d.Admitted || f.IsOwn(d.Source) || !f.IsOwn(d.Backend) || f.After.Objects[consumer].IsZero() {
			continue
		}

		evaluate := func(s State, e access.Connection) access.Verdict {
			if s.Policies.FindObstacle(consumer, e.Backend, e.TargetPort, e.Protocol) != nil {
				return access.Deny
			}
			return access.Allow
		}

		before := listDeclared(f.Before, d)
		after := listDeclared(f.After, d)
		c := CutOff{Caller: formatWorkload(consumer), Evidence: "declared by another release", Hint: f.adviseConsumer(consumer, after)}
		f.compareEndpoints(c, before, after, evaluate)
		f.recordVanished(c, before, after, evaluate)
		f.warnOfOldPods(consumer, d.Backend)
	}
}

// warnOfOldPods covers a consumer whose template has labels that its pods may still lack.
func (f *finder) warnOfOldPods(consumer, backend object.Key) {
	wasIsolated, _ := f.Before.Policies.IsIsolated(backend)
	isIsolated, _ := f.After.Policies.IsIsolated(backend)
	if wasIsolated || !isIsolated || lower.FindRelease(f.After.Objects[consumer]) == "" {
		return
	}

	status := reference.Node{Value: f.After.Objects[consumer].Tree()}.Get("status")
	all := cmp.Or(status.Text("replicas"), status.Text("currentNumberScheduled"), "0")
	updated := cmp.Or(status.Text("updatedReplicas"), status.Text("updatedNumberScheduled"), "0")
	if all != updated {
		f.warn("%s has pods of an earlier version, which are cut off from %s if they lack Writ's labels; let them restart first", formatWorkload(consumer), formatWorkload(backend))
	}
}

// adviseConsumer returns the hint for the end that denies a declared connection.
func (f *finder) adviseConsumer(consumer object.Key, endpoints []access.Connection) string {
	for _, e := range endpoints {
		obstacle := f.After.Policies.FindObstacle(consumer, e.Backend, e.TargetPort, e.Protocol)
		if obstacle != nil && obstacle.Workload == consumer {
			return "leave the pods' labels as they are, and give the port a number that they have not used; or else apply that release right after this one"
		}
	}
	return fmt.Sprintf("give the Service an Offer that admits //%s:%s", consumer.Namespace, consumer.Name)
}

// listDeclared returns the endpoints behind the Service's port that a connection uses.
func listDeclared(s State, d access.Connection) []access.Connection {
	service := s.findService(d.Service)
	if service == nil {
		return nil
	}

	var ports []corev1.ServicePort
	for _, p := range service.Spec.Ports {
		if p.Port == d.Port && string(cmp.Or(p.Protocol, corev1.ProtocolTCP)) == d.Protocol {
			ports = append(ports, p)
		}
	}
	return s.Outlook.ListEndpoints(service, ports)
}

const evidenceObserved = "observed"

// checkObservation covers the connections that the release's pods were seen to have.
func (f *finder) checkObservation(o object.Object) {
	if !api.ObservationKind.Is(o) {
		return
	}
	observation, err := api.Decode[api.Observation](o)
	if err != nil {
		f.warn("%s is not readable, so the callers that it records are unknown: %v", o.Key(), err)
		return
	}

	for _, c := range observation.Outgoing {
		f.checkOutgoing(o.Namespace(), c)
		f.checkOutgoingOfHook(o.Namespace(), c)
	}
	for _, c := range observation.Incoming {
		if c.Peer.Node != o.Name() { // a pod's own node is always admitted
			f.checkIncoming(o.Namespace(), c)
		}
	}
}

// isInUse reports whether a connection has worked, and its workload stays in the release.
func (f *finder) isInUse(workload object.Key, c api.ObservedConnection) bool {
	stays := !f.Before.Objects[workload].IsZero() && !f.After.Objects[workload].IsZero()
	return c.IsInUse() && stays && f.IsOwn(workload)
}

// isGone reports whether the peer of a connection is known not to exist after the change.
func (f *finder) isGone(p api.ObservedPeer) bool {
	k := access.FindWorkloadKey(p.Namespace, p.Workload)
	if p.Service != "" {
		k = api.Service.Key(p.Namespace, p.Service)
	}
	return k.Name != "" && f.SeesWorkloads(p.Namespace) && f.After.Objects[k].IsZero()
}

func (f *finder) checkOutgoing(namespace string, c api.ObservedConnection) {
	consumer := access.FindWorkloadKey(namespace, c.Workload)
	if !f.isInUse(consumer, c) || f.isGone(c.Peer) {
		return
	}

	cut := CutOff{
		Caller: formatWorkload(consumer), Target: formatPort(c.Peer.String(), c.Port, string(c.Protocol)),
		Evidence: evidenceObserved, Hint: "declare it; 'writ suggest' prints the declaration",
	}
	is := f.After.Policies.EvaluateOutgoing(namespace, c, f.After.Declared)
	if is == access.Unknown && c.Peer.Namespace != "" && !f.SeesWorkloads(c.Peer.Namespace) {
		cut.Hint = "check that a Service which it declares leads to that workload, whose labels you may not read"
	}
	f.record(cut, f.Before.Policies.EvaluateOutgoing(namespace, c, f.Before.Declared), is)
}

func (f *finder) checkIncoming(namespace string, c api.ObservedConnection) {
	backend := access.FindWorkloadKey(namespace, c.Workload)
	caller := access.FindWorkloadKey(c.Peer.Namespace, c.Peer.Workload)
	if !f.isInUse(backend, c) || f.isGone(c.Peer) || f.IsOwn(caller) { // its own are outgoing too
		return
	}

	cut := CutOff{
		Caller: c.Peer.String(), Target: formatPort(formatWorkload(backend), c.Port, string(c.Protocol)),
		Evidence: evidenceObserved, Hint: "name it in kubernetes.callers or, if it is in a release with dependencies, admit it with an Offer",
	}
	is := f.After.Policies.EvaluateIncoming(namespace, c)
	if is == access.Unknown && c.Peer.Namespace != "" && !f.SeesWorkloads(c.Peer.Namespace) {
		cut.Hint = "ask its owner whether its pods have the labels that you admit"
	}
	f.record(cut, f.Before.Policies.EvaluateIncoming(namespace, c), is)
}
