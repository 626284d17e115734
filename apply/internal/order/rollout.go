package order

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// rollout is the change of one node. It adds the edges by which the node waits for its needs.
type rollout struct {
	*node
	graph *graph
}

// orderRollouts lets each node that takes over from a serving one wait until its needs are met.
func orderRollouts(g *graph) (successors []object.Key) {
	for _, n := range slices.Concat(g.nodes, g.hooks) {
		for _, c := range n.nextCalls {
			if s := g.services[c.service]; s != nil && s.live != nil && s.lacksPort(c) {
				s.widensPorts = true
			}
		}
	}

	for _, n := range g.nodes {
		r := rollout{n, g}
		r.attachToWorkload()
		if instance := g.findNamedInstance(n); instance != nil {
			n.follow(instance, edge{})
		}
		if s := g.services[n.CheckedBy]; s != nil {
			r.awaitWebhook(s)
		}

		if !r.takesOver() {
			continue
		}

		if n.next != nil && n.isCreated() {
			successors = append(successors, n.Key)
		}
		for _, c := range n.nextCalls {
			r.awaitAnswer(c, map[*node]bool{n: true})
			r.awaitRepair(c)
		}
		r.avoidLoops()
	}
	return successors
}

// awaitAnswer lets the node wait until a call gets an answer. A new provider, which an earlier attempt
// may have made ready, gives none while its own calls get none.
func (r rollout) awaitAnswer(c call, isVisited map[*node]bool) {
	if !r.graph.isMet(c) && !r.isBrokenAlready(c) {
		r.awaitCall(c)
	}

	// An ingress controller of Kubernetes must see the endpoints of a Service before the route.
	if s := r.graph.services[c.service]; r.graph.IsKubernetes && c.caller == r.node && r.next == nil && s != nil && s.isNew() {
		r.follow(s.node, edge{isStrict: true, isOptional: true})
	}

	for _, provider := range r.graph.listProviders(r.graph.findService(c).final) {
		if isVisited[provider] || !provider.isNew() {
			continue
		}

		isVisited[provider] = true
		for _, next := range provider.nextCalls {
			if next.service != r.Key {
				r.awaitAnswer(next, isVisited)
			}
		}
	}
}

// awaitRepair lets a workload with a canary wait for the changes of a provider that is down. The
// canary would otherwise fail, and stop the apply before these changes.
func (r rollout) awaitRepair(c call) {
	if !manifest.DeclaresCanary(r.Desired) {
		return
	}
	if r.isBrokenAlready(c) {
		r.awaitCall(c)
	}

	// On Writ's cluster, only the Dependencies show the state of an instance.
	isReady := func(live call) bool {
		return live.rule != nil && isDependencyReady(live.rule.Live)
	}
	instance := r.graph.findNamedInstance(c.rule)
	if instance != nil && instance.IsWritten && !slices.ContainsFunc(r.graph.callers[c.service], isReady) {
		r.follow(instance, edge{isStrict: true, isOptional: true})
	}
}

// awaitWebhook lets the node wait for every change that may repair the webhook behind s, even for
// that of a workload without pods. What cannot be written without the node waits with it.
func (r rollout) awaitWebhook(s *service) {
	r.awaitService(s)

	for _, other := range r.graph.nodes {
		if !other.IsWritten {
			continue
		}

		isConfiguration := webhook.CallsService(other.Live, s.Key)
		isRepair := isConfiguration || other == s.node || s.final.selects(other.next)
		switch {
		case isConfiguration && other.isDeleted():
			other.follow(s.node, edge{}) // a deletion without edges would be last
			r.follow(other, edge{})
		case other.isDeleted():
		case isRepair && other.CheckedBy != s.Key:
			r.follow(other, edge{isStrict: true})
		case other.needsObject(r.node):
			other.follow(r.node, edge{isOptional: true})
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
	return n.next != nil && Reads(n.Desired, other.Key)
}

// takesOver reports whether the desired version of a node gets requests that succeed now.
func (r rollout) takesOver() bool {
	switch {
	case len(r.nextCalls) == 0:
		return false
	case r.next == nil:
		return r.IsWritten && r.replacesRoute()
	case !r.wantsPods() || !r.IsWritten && !r.rolls() && !slices.ContainsFunc(r.attached, func(a *node) bool { return a.IsWritten }):
		return false
	case r.hasReadyPods():
		return true
	}

	isServing := func(s *service) bool { return s.widen().selects(r.next) && len(r.graph.listReady(s.live)) > 0 }
	succeeds := func(old *node) bool { return old.retires() && old.hasReadyPods() && maySucceed(r.node, old) }
	return slices.ContainsFunc(r.graph.workloads, succeeds) || slices.ContainsFunc(r.graph.serviceList, isServing)
}

// replacesRoute reports whether a route gets requests that succeed now: its own, the requests of
// a pruned route, or a part of another route's. A new route changes together with a pruned route
// that does not stay, because a controller may refuse two routes for one host.
func (r rollout) replacesRoute() (isServing bool) {
	isServing = slices.ContainsFunc(r.liveCalls, r.graph.isAnswered)
	if isServing || !reference.IsRoute(r.Key) {
		return isServing
	}

	hosts := reference.ListRouteHosts(r.Desired)
	for _, other := range r.graph.nodes {
		if !reference.IsRoute(other.Key) || !slices.ContainsFunc(other.liveCalls, r.graph.isAnswered) {
			continue
		}

		if r.isCreated() && other.isDeleted() && !other.IsDeferred && other.Key.Namespace == r.Key.Namespace {
			r.goWith(other)
			isServing = true
		}
		isServing = isServing || mayShareHost(hosts, reference.ListRouteHosts(other.Live))
	}
	return isServing
}

// precedesConsumer reports whether the Dependency of a call is written first, so that its instance
// is ready for the consumer's new pods. A Dependency with variables would restart running pods.
// It then goes with its consumer instead, and the server holds the new pods back.
func (r rollout) precedesConsumer(c call) bool {
	if r.graph.findNamedInstance(c.rule) != nil {
		return false // the instance starts without it
	}
	return r.graph.lacksInstance(c) && !c.caller.isCreated() && !decode[api.Dependency](api.DependencyKind, c.rule.Desired).Spec.HasVariables()
}

// isBrokenAlready reports whether the running version makes the same call, and gets no answer either.
func (r rollout) isBrokenAlready(c call) bool {
	s := r.graph.services[c.service]
	isSame := func(live call) bool {
		return live.service == c.service && (live.rule == nil || !live.rule.Recorded.IsZero())
	}
	return s != nil && !s.isNew() && len(r.graph.listReady(s.live)) == 0 && slices.ContainsFunc(c.caller.liveCalls, isSame) && c.caller.hasReadyPods()
}

// awaitCall lets the node wait until a call, its own or that of a provider, gets an answer.
func (r rollout) awaitCall(c call) {
	if s := r.graph.services[c.service]; s != nil {
		r.awaitService(s)
	} else if instance := r.graph.findNamedInstance(c.rule); instance != nil {
		r.follow(instance, edge{isStrict: true, isOptional: true})
	} else if r.node != c.caller || r.precedesConsumer(c) {
		r.follow(c.rule, edge{isStrict: true, isOptional: true})
	} else if r.isCreated() {
		r.findEarlySuccessor(c)
	}
}

// findEarlySuccessor reports a renamed workload that starts before its new instance is ready. Its
// Dependency cannot precede it.
func (r rollout) findEarlySuccessor(c call) {
	if decode[api.Dependency](api.DependencyKind, c.rule.Desired).Spec.Start == "ready" {
		return
	}

	// Only a Service shows that it takes over from other pods.
	i := slices.IndexFunc(r.graph.serviceList, func(s *service) bool {
		return (s.final.selects(c.caller.next) || s.widen().selects(c.caller.next)) && len(r.graph.listReady(s.live)) > 0
	})
	if i < 0 {
		return
	}

	r.graph.addInterruption(Interruption{
		Key: c.caller.Key, Reason: ReasonUnordered,
		Why:  fmt.Sprintf("its pods start before the instance of %s is ready", c.rule.Key),
		Hint: "declare the instance by name, or give the Dependency start: ready",
	}, r.graph.callers[r.graph.serviceList[i].Key])
}

func (r rollout) awaitService(s *service) {
	if s.isDelayed && !s.final.selects(r.next) {
		r.follow(s.node, edge{isStrict: r.graph.IsKubernetes && r.next == nil, isOptional: true})
	}
	for _, provider := range r.graph.listStarting(s.final) {
		r.awaitProvider(provider)
	}
}

// awaitProvider lets the node wait for a workload, and for all that the workload needs to answer.
func (r rollout) awaitProvider(provider *node) {
	if r.node == provider || slices.ContainsFunc(r.edges, func(e edge) bool { return e.to == provider && e.isStrict }) {
		return
	}
	r.follow(provider, edge{isStrict: true, isOptional: !r.is(api.Service)})

	for _, c := range provider.nextCalls {
		if c.service != r.Key {
			r.awaitAnswer(c, map[*node]bool{r.node: true, provider: true})
		}
	}
}

// attachToWorkload gives an object that is about one workload the stage of that workload.
// Policies only add access, so they go first.
func (r rollout) attachToWorkload() {
	consumer := r.graph.byKey[FindConsumer(cmp.Or(r.Desired, r.Live))]
	hasConsumer := consumer != nil && !consumer.isDeleted() && !slices.Contains(r.graph.hooks, consumer)
	if hasConsumer && !r.Desired.IsZero() {
		r.Wave = consumer.Wave
	}
	if !r.IsWritten || lower.IsPolicy(r.Desired) || r.IsDeferred && !r.isUnbound {
		return
	}

	if successor := r.graph.byKey[r.MakesWayFor]; successor != nil {
		r.goWith(successor)
	}
	if workload := r.graph.byKey[findSubject(r.Desired)]; workload != nil && workload.isCreated() {
		r.follow(workload, edge{})
	}

	if hasConsumer && !slices.ContainsFunc(consumer.nextCalls, func(c call) bool { return c.rule == r.node && r.precedesConsumer(c) }) {
		r.goWith(consumer)
	}
}

// findSubject returns the workload that an Offer or a Monitor names, or the zero Key.
func findSubject(o object.Object) object.Key {
	if offer := decode[api.Offer](api.OfferKind, o); offer != nil && offer.Spec.Backend.Workload != nil {
		return offer.Spec.Backend.Workload.Key(o.Namespace())
	}
	if monitor := decode[api.Monitor](api.MonitorKind, o); monitor != nil {
		return monitor.Spec.Workload.Key(o.Namespace())
	}
	return object.Key{}
}

// avoidLoops keeps the new calls of a workload from leading back to it through old pods, as when
// a dependency changes its direction. The workload then waits for all that it is to call.
func (r rollout) avoidLoops() {
	added := slices.DeleteFunc(slices.Clone(r.nextCalls), func(c call) bool {
		isFromAttempt := c.rule != nil && c.rule.IsFromAttempt // a rule may precede its consumer
		return !isFromAttempt && slices.ContainsFunc(r.liveCalls, func(live call) bool { return live.service == c.service })
	})
	if r.next == nil || len(added) == 0 {
		return
	}

	providers := r.listReached(added, func(w *node) []call { return w.nextCalls })
	mixed := r.listReached(added, func(w *node) []call { return slices.Concat(w.liveCalls, w.nextCalls) })
	if slices.Contains(providers, r.node) || !slices.Contains(mixed, r.node) {
		return
	}

	for _, provider := range providers {
		if provider.hasReadyPods() && provider.isStarting() {
			r.follow(provider, edge{isStrict: true, isOptional: true})
		}
	}
}

// listReached returns the workloads that some calls lead to, directly or through the calls that listCalls returns.
func (r rollout) listReached(calls []call, listCalls func(*node) []call) (reached []*node) {
	isReached := map[*node]bool{}
	for calls = slices.Clone(calls); len(calls) > 0; calls = calls[1:] {
		for _, provider := range r.graph.listProviders(r.graph.findService(calls[0]).final) {
			if !isReached[provider] {
				isReached[provider] = true
				reached = append(reached, provider)
				calls = append(calls, listCalls(provider)...)
			}
		}
	}
	return reached
}
