package order

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// orderRollouts lets each node that takes over from a serving one wait until its needs are met.
func (g *graph) orderRollouts() {
	for _, n := range slices.Concat(g.nodes, g.hooks) {
		for _, c := range n.nextCalls {
			if s := g.services[c.service]; s != nil && s.live != nil && s.lacksPort(c) {
				s.widensPorts = true
			}
		}
	}

	for _, n := range g.nodes {
		g.attachToWorkload(n)
		if instance := g.findNamedInstance(n); instance != nil {
			n.follow(instance, edge{})
		}
		if s := g.services[n.CheckedBy]; s != nil {
			g.awaitWebhook(n, s)
		}

		if !g.takesOver(n) {
			continue
		}

		if n.next != nil && n.isCreated() {
			g.result.Successors = append(g.result.Successors, n.Key)
		}
		for _, c := range n.nextCalls {
			g.awaitAnswer(n, c, map[*node]bool{n: true})
		}
		g.avoidLoops(n)
	}
}

// isLacking reports whether a desired call gets no answer yet, unlike the calls that it replaces.
func (g *graph) isLacking(c call) bool { return !g.isMet(c) && !g.isBrokenAlready(c) }

// awaitAnswer lets n wait until a call gets an answer. A new provider, which an earlier attempt
// may have made ready, gives none while its own calls get none.
func (g *graph) awaitAnswer(n *node, c call, isVisited map[*node]bool) {
	if g.isLacking(c) {
		g.awaitCall(n, c)
	}

	// An ingress controller of Kubernetes must see the endpoints of a Service before the route.
	if s := g.services[c.service]; g.IsKubernetes && c.caller == n && n.next == nil && s != nil && s.isNew() {
		n.follow(s.node, edge{isStrict: true, isOptional: true})
	}

	for _, provider := range g.listProviders(g.findService(c).final) {
		if isVisited[provider] || !provider.isNew() {
			continue
		}

		isVisited[provider] = true
		for _, next := range provider.nextCalls {
			if next.service != n.Key {
				g.awaitAnswer(n, next, isVisited)
			}
		}
	}
}

// awaitWebhook lets n wait for every change that may repair the webhook behind s, even for
// that of a workload without pods. What cannot be written without n waits with it.
func (g *graph) awaitWebhook(n *node, s *service) {
	g.awaitService(n, s)

	for _, other := range g.nodes {
		if !other.IsWritten {
			continue
		}

		isConfiguration := webhook.CallsService(other.Live, s.Key)
		isRepair := isConfiguration || other == s.node || s.final.selects(other.next)
		switch {
		case isConfiguration && other.isDeleted():
			other.follow(s.node, edge{}) // a deletion without edges would be last
			n.follow(other, edge{})
		case other.isDeleted():
		case isRepair && other.CheckedBy != s.Key:
			n.follow(other, edge{isStrict: true})
		case other.needsObject(n):
			other.follow(n, edge{isOptional: true})
		}
	}
}

// needsObject reports whether n is in the Namespace or of the CRD that other creates, or has
// pods that refer to other.
func (n *node) needsObject(other *node) bool {
	switch {
	case !other.IsWritten || other.isDeleted():
		return false
	case other.is(api.Namespace):
		return other.isCreated() && n.Key.Namespace == other.Key.Name
	case other.is(api.Definition):
		crd := decode[api.CustomResourceDefinition](api.Definition, other.Desired)
		return crd != nil && crd.Spec.Group == n.Key.Group && crd.Spec.Names.Kind == n.Key.Kind
	}

	refers := func(r reference.Reference) bool { return r.Target == other.Key }
	return n.next != nil && slices.ContainsFunc(reference.List(n.Desired, reference.Pod), refers)
}

// takesOver reports whether the desired version of a node gets requests that succeed now.
func (g *graph) takesOver(n *node) bool {
	switch {
	case len(n.nextCalls) == 0:
		return false
	case n.next == nil:
		return n.IsWritten && g.replacesRoute(n)
	case !n.wantsPods() || !n.IsWritten && !n.rolls() && !slices.ContainsFunc(n.attached, func(a *node) bool { return a.IsWritten }):
		return false
	case n.hasReadyPods():
		return true
	}

	isServing := func(s *service) bool { return s.widen().selects(n.next) && len(g.listReady(s.live)) > 0 }
	succeeds := func(old *node) bool { return old.retires() && old.hasReadyPods() && maySucceed(n, old) }
	return slices.ContainsFunc(g.workloads, succeeds) || g.hasReadyPods() && slices.ContainsFunc(g.serviceList, isServing)
}

func (g *graph) hasReadyPods() bool { return slices.ContainsFunc(g.workloads, (*node).hasReadyPods) }

// isMet reports whether a desired call gets an answer from the start of the apply. Only a
// Service of the release can be known not to.
func (g *graph) isMet(c call) bool {
	s := g.services[c.service]
	if s == nil || s.final == nil {
		return !g.lacksInstance(c)
	}

	during := s.final
	if s.isDelayed {
		during = s.live
	}
	ready := g.listReady(during)
	serving := during.addUpcoming(ready)

	for _, port := range s.final.selectPorts(c.ports) {
		if s.isDelayed {
			port, _ = s.live.findPort(port)
		}
		if slices.ContainsFunc(serving, func(v *version) bool { return !s.isServedBy(v, port) }) {
			return false
		}
	}

	// Pods that the Service is not to keep may be the unready rest of an earlier attempt.
	isUnreadyRest := func(n *node) bool { return !slices.Contains(listWorkloads(ready), n) && !n.isCreated() }
	return len(ready) > 0 && (s.live != nil || !slices.ContainsFunc(g.listStarting(s.final), isUnreadyRest))
}

// lacksInstance reports whether Writ's server provisions the target of a call for this revision,
// and has not found it ready yet.
func (g *graph) lacksInstance(c call) bool {
	if c.rule == nil || (!c.rule.isNew() && g.findNamedInstance(c.rule) == nil) {
		return false
	}
	if d := decode[api.Dependency](api.DependencyKind, c.rule.Desired); d == nil || !d.Spec.Target.Provisions() {
		return false
	}

	isReady := func(live call) bool {
		d := decode[api.Dependency](api.DependencyKind, live.rule.Live)
		return !live.rule.isNew() || (d != nil && d.Status.Phase == access.Ready)
	}
	return !slices.ContainsFunc(g.callers[c.service], func(live call) bool { return live.rule != nil && isReady(live) })
}

// findNamedInstance returns the ServiceInstance of the release that a Dependency is to use, or nil.
func (g *graph) findNamedInstance(rule *node) *node {
	if rule == nil {
		return nil
	}
	if n := g.byKey[access.ReadInstanceKey(rule.Desired)]; n != nil && !n.Desired.IsZero() {
		return n
	}
	return nil
}

// precedesConsumer reports whether the Dependency of a call is written first, so that its instance
// is ready for the consumer's new pods. A Dependency with variables would restart running pods.
// It then goes with its consumer instead, and the server holds the new pods back.
func (g *graph) precedesConsumer(c call) bool {
	if g.findNamedInstance(c.rule) != nil {
		return false // the instance starts without it
	}
	return g.lacksInstance(c) && !c.caller.isCreated() && !decode[api.Dependency](api.DependencyKind, c.rule.Desired).Spec.HasVariables()
}

// isBrokenAlready reports whether the running version makes the same call, and gets no answer either.
func (g *graph) isBrokenAlready(c call) bool {
	s := g.services[c.service]
	isSame := func(live call) bool {
		return live.service == c.service && (live.rule == nil || !live.rule.Recorded.IsZero())
	}
	return s != nil && !s.isNew() && len(g.listReady(s.live)) == 0 && slices.ContainsFunc(c.caller.liveCalls, isSame) && c.caller.hasReadyPods()
}

// lacksPort reports whether a call needs a port that the live Service does not have.
func (s *service) lacksPort(c call) bool {
	for _, port := range s.final.selectPorts(c.ports) {
		if _, exists := s.live.findPort(port); !exists {
			return true
		}
	}
	return false
}

// awaitCall lets n wait until a call, its own or that of a provider, gets an answer.
func (g *graph) awaitCall(n *node, c call) {
	if s := g.services[c.service]; s != nil {
		g.awaitService(n, s)
	} else if instance := g.findNamedInstance(c.rule); instance != nil {
		n.follow(instance, edge{isStrict: true, isOptional: true})
	} else if n != c.caller || g.precedesConsumer(c) {
		n.follow(c.rule, edge{isStrict: true, isOptional: true})
	} else if n.isCreated() {
		g.findEarlySuccessor(c)
	}
}

// findEarlySuccessor reports a renamed workload that starts before its new instance is ready. Its
// Dependency cannot precede it.
func (g *graph) findEarlySuccessor(c call) {
	if decode[api.Dependency](api.DependencyKind, c.rule.Desired).Spec.Start == "ready" {
		return
	}

	// Only a Service shows that it takes over from other pods.
	i := slices.IndexFunc(g.serviceList, func(s *service) bool {
		return (s.final.selects(c.caller.next) || s.widen().selects(c.caller.next)) && len(g.listReady(s.live)) > 0
	})
	if i < 0 {
		return
	}

	g.addInterruption(Interruption{
		Key: c.caller.Key, Reason: ReasonUnordered,
		Why:  fmt.Sprintf("its pods start before the instance of %s is ready", c.rule.Key),
		Hint: "declare the instance by name, or give the Dependency start: ready",
	}, g.callers[g.serviceList[i].Key])
}

func (g *graph) awaitService(n *node, s *service) {
	if s.isDelayed && !s.final.selects(n.next) {
		n.follow(s.node, edge{isStrict: g.IsKubernetes && n.next == nil, isOptional: true})
	}
	for _, provider := range g.listStarting(s.final) {
		g.awaitProvider(n, provider)
	}
}

// awaitProvider lets n wait for a workload, and for all that the workload needs to answer.
func (g *graph) awaitProvider(n, provider *node) {
	if n == provider || slices.ContainsFunc(n.edges, func(e edge) bool { return e.to == provider && e.isStrict }) {
		return
	}
	n.follow(provider, edge{isStrict: true, isOptional: !n.is(api.Service)})

	for _, c := range provider.nextCalls {
		if c.service != n.Key {
			g.awaitAnswer(n, c, map[*node]bool{n: true, provider: true})
		}
	}
}

// attachToWorkload gives an object that is about one workload the stage of that workload.
// Policies only add access, so they go first.
func (g *graph) attachToWorkload(n *node) {
	if consumer := g.byKey[FindConsumer(n.Desired)]; consumer != nil && !consumer.isDeleted() && !slices.Contains(g.hooks, consumer) {
		n.Wave = consumer.Wave
	}
	if !n.IsWritten || lower.IsPolicy(n.Desired) || n.IsDeferred && !n.isUnbound {
		return
	}

	if successor := g.byKey[n.MakesWayFor]; successor != nil {
		n.goWith(successor)
	}
	if workload := g.byKey[findSubject(n.Desired)]; workload != nil && workload.isCreated() {
		n.follow(workload, edge{})
	}

	consumer := g.byKey[FindConsumer(n.Desired)]
	if n.Desired.IsZero() {
		consumer = g.byKey[FindConsumer(n.Live)]
	}
	if consumer == nil || consumer.isDeleted() || slices.Contains(g.hooks, consumer) {
		return
	}

	if !slices.ContainsFunc(consumer.nextCalls, func(c call) bool { return c.rule == n && g.precedesConsumer(c) }) {
		n.goWith(consumer)
	}
}

// findSubject returns the workload that an Offer or a Monitor names, or the zero Key.
func findSubject(o object.Object) object.Key {
	var named *api.WorkloadReference
	if offer := decode[api.Offer](api.OfferKind, o); offer != nil {
		named = offer.Spec.Backend.Workload
	}
	if monitor := decode[api.Monitor](api.MonitorKind, o); monitor != nil {
		named = &monitor.Spec.Workload
	}

	for _, kind := range api.Workloads {
		if named != nil && named.Kind == kind.Kind {
			return kind.Key(o.Namespace(), named.Name)
		}
	}
	return object.Key{}
}
