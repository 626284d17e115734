package order

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/cluster/reference"
)

// Deferral is a pruned object that stays until the pods that need it have ended.
type Deferral struct {
	Key object.Key
	// NeededBy lists, for a workload, the workloads whose old pods call it.
	NeededBy []object.Key
	// IsUnbound says that a Dependency loses its variables when its consumer changes, so that
	// its deletion restarts nothing.
	IsUnbound bool
}

// keepNeeds keeps what the callers that end still need, and finds the callers that stay and lose it.
func (g *graph) keepNeeds() {
	for _, n := range g.nodes {
		for _, c := range n.liveCalls {
			if !c.isRunning() {
				continue
			}

			g.keepAccess(c)
			if !g.RevokesAtOnce || !c.isRevoked() {
				g.keepService(c)
			}
		}
	}

	for _, n := range g.nodes {
		switch {
		case IsCopy(n.Live) && n.isDeleted():
			n.IsDeferred = n.IsDeferred || !g.RevokesAtOnce
		case n.retires():
			g.keepServicesOf(n)
		}
	}
	g.keepRoutes()
	g.keepPolicies()
	g.keepClasses()
	g.collectDeferrals()
}

// keepAccess keeps the rule of a live call if the apply changes what that allows.
func (g *graph) keepAccess(c call) {
	if c.rule == nil || g.staysAllowed(c) {
		return
	}

	switch isRevoked := c.isRevoked(); {
	case !c.isEnding(), g.RevokesAtOnce && isRevoked:
		if isRevoked && !g.movesExternally(c) && !g.isOnlyAttempted(c) {
			g.interruptRevoked(c)
		}
	case c.rule.isDeleted():
		g.deferRule(c)
	case isCopyable(c.rule.Live):
		for _, half := range g.listHalves(c.rule) {
			g.keepRule(half)
		}
	case FindConsumer(c.rule.Desired) != c.caller.Key:
		g.interrupt(c.caller, ReasonRevoked, fmt.Sprintf("its pods lose their instance while they still serve, because %s passes to another workload", c.rule.Key),
			"declare the instance by name, and give the Dependency a new name too")
	case isRevoked:
		g.interrupt(c.caller, ReasonRevoked, fmt.Sprintf("its pods lose their instance while they still serve, because %s moves to another provider", c.rule.Key),
			"give the Dependency a new name too, or apply in a maintenance window")
	}
}

// isOnlyAttempted reports whether a failed attempt has pointed a rule at the target of a live call.
// The pods that stay are older than that.
func (g *graph) isOnlyAttempted(c call) bool {
	recorded, isRecorded := g.readRule(c.rule, c.rule.Recorded)
	return c.rule.IsFromAttempt && isRecorded && recorded.service != c.service && !c.isEnding()
}

// movesExternally reports whether a rule for a target outside the cluster is only edited.
func (g *graph) movesExternally(c call) bool { return c.service.Name == "" && !c.rule.isDeleted() }

// staysAllowed reports whether the desired form of a call's rule allows all that the live form does.
func (g *graph) staysAllowed(c call) bool {
	s := g.findService(c)
	if !c.rule.IsWritten && (s.node == nil || !s.IsWritten) {
		return true
	}

	next, exists := g.readRule(c.rule, c.rule.Desired)
	switch {
	case !exists || next.caller != c.caller || next.service != c.service || c.caller.changesRelease():
		return false
	case c.service.Name == "":
		return string(c.rule.Live.MemberJSON("spec")) == string(c.rule.Desired.MemberJSON("spec"))
	case s.live == nil:
		return len(next.ports) == 0 || slices.Equal(c.ports, next.ports)
	}
	return s.keepsNumbers(c.ports, next.ports)
}

// keepsNumbers reports whether some names cover the ports of the final form that others cover now.
func (s *service) keepsNumbers(before, after []api.PortName) bool {
	isLost := func(port corev1.ServicePort) bool {
		isNumber := slices.Contains(after, api.PortName(fmt.Sprint(port.Port)))
		return !isNumber && !slices.ContainsFunc(s.final.selectPorts(after), func(p corev1.ServicePort) bool { return isSamePort(p, port) })
	}
	return len(after) == 0 || !slices.ContainsFunc(s.live.selectPorts(before), isLost)
}

// listHalves returns a rule and, on Kubernetes, the provider's policies that belong to it.
func (g *graph) listHalves(rule *node) []*node {
	halves := []*node{rule}
	if !lower.IsPolicy(rule.Live) {
		return halves
	}

	for _, n := range g.nodes {
		if n.is(api.NetworkPolicy) && lower.IsIngressFor(n.Live, rule.Live) {
			halves = append(halves, n)
		}
	}
	return halves
}

// keepRule keeps the live form of a rule in force.
func (g *graph) keepRule(rule *node) {
	switch {
	case rule.isDeleted():
		rule.IsDeferred = true
	case rule.IsWritten, rule.is(api.DependencyKind):
		g.copyRule(rule)
	}
}

func (g *graph) copyRule(rule *node) {
	if !rule.isCopied {
		rule.isCopied = true
		g.result.Copied = append(g.result.Copied, rule.Key)
	}
}

// deferRule keeps a pruned rule, with the credentials that go with it.
func (g *graph) deferRule(c call) {
	d := decode[api.Dependency](api.DependencyKind, c.rule.Live)
	if d != nil && g.takesBindingName(c.caller, d) {
		g.interruptRevoked(c)
		return
	}

	for _, half := range g.listHalves(c.rule) {
		g.keepRule(half)
	}

	// The name of a port follows it to its new number, which the old pods do not call.
	if s := g.findService(c); d != nil && s.final != nil && isCopyable(c.rule.Live) && !s.keepsNumbers(c.ports, c.ports) && !IsCopy(c.rule.Live) {
		g.copyRule(c.rule)
	}
	c.rule.isUnbound = d != nil && c.caller.next != nil && (d.Spec.HasVariables() || d.Spec.Start == "ready")
}

// takesBindingName reports whether another Dependency of a workload is to have the files of d.
func (g *graph) takesBindingName(workload *node, d *api.Dependency) bool {
	return d.Spec.HasBindingFiles() && slices.ContainsFunc(workload.attached, func(n *node) bool {
		next := decode[api.Dependency](api.DependencyKind, n.Desired)
		return next != nil && next.Spec.HasBindingFiles() && access.NameBinding(next) == access.NameBinding(d)
	})
}

// keepService keeps the Service and the ports that a live call goes to.
func (g *graph) keepService(c call) {
	s := g.services[c.service]
	if s == nil || s.live == nil || !s.IsWritten {
		return
	}

	if s.isDeleted() {
		if c.isEnding() {
			s.deferDeletion()
		}
		return
	}

	needed := s.live.selectPorts(c.ports)
	getsFormerPortBack := c.isOfEarlierRevision() && s.hasSparePort()
	for _, port := range s.live.Spec.Ports {
		isNeeded := slices.Contains(needed, port) && !c.isByName()
		_, stays := s.final.findPort(port)

		switch {
		case stays:
		case access.IsRetiringPort(port), s.isLeftByApply(port), isNeeded && (c.isEnding() || getsFormerPortBack):
			g.keepPort(s, port)
		case isNeeded && (len(c.ports) > 0 || len(needed) == 1):
			g.interruptService(s, ReasonRemoved, fmt.Sprintf("it loses port %d, which %s still uses", port.Port, c.caller.Key),
				"keep the old port until its callers have changed, or give them the address through their Dependency's env")
		}
	}
}

// isLeftByApply reports whether an apply has written a live port that the last revision lacks.
// Only pods that end can use it.
func (s *service) isLeftByApply(port corev1.ServicePort) bool {
	recorded := buildForm(s.Recorded, object.Object{})
	if _, isRecorded := recorded.findPort(port); isRecorded || recorded == nil {
		return false
	}
	if s.IsFromAttempt {
		return true
	}

	applied, err := ownership.ExtractApplied(api.Service, s.Live, api.ManagerApply)
	if err != nil {
		return false
	}
	isPort := func(p reference.Node) bool { return p.Text("port") == fmt.Sprint(port.Port) }
	return slices.ContainsFunc(reference.Node{Value: applied}.Find("spec.ports"), isPort)
}

func (g *graph) keepPort(s *service, port corev1.ServicePort) {
	takesNodePort := func(p corev1.ServicePort) bool { return p.NodePort != 0 && p.NodePort == port.NodePort }
	switch kept := g.result.KeptPorts[s.Key]; {
	case s.IsReplaced, slices.Contains(kept, port.Port):
	case slices.ContainsFunc(s.final.Spec.Ports, takesNodePort) && s.final.Spec.Type == corev1.ServiceTypeLoadBalancer:
		g.interruptService(s, ReasonNoOverlap, fmt.Sprintf("its port %d cannot stay beside the new one, which takes its node port", port.Port), "give the new port another name and node port")
	default:
		g.result.KeptPorts[s.Key] = append(kept, port.Port)
		s.widensPorts = s.widensPorts || (g.IsKubernetes && (s.lacksPort(call{}) || s.hasSparePort()))
	}
}

// deferDeletion keeps a pruned Service with its Offer.
func (s *service) deferDeletion() {
	for _, n := range []*node{s.node, s.offer} {
		if n != nil && n.isDeleted() && n.MakesWayFor.Name == "" {
			n.IsDeferred = true
		}
	}
}

// keepServicesOf keeps the pruned Services of a retiring workload, whose callers may be unknown.
func (g *graph) keepServicesOf(workload *node) {
	for _, s := range g.serviceList {
		if s.isDeleted() && slices.ContainsFunc(workload.running, s.live.selects) {
			s.deferDeletion()
		}
	}
	for _, n := range workload.attached {
		n.IsDeferred = n.IsDeferred || n.isDeleted() && n.MakesWayFor.Name == "" && !n.is(api.Secret)
	}
}

// keepClasses keeps the pruned classes and Blueprints while a Dependency on a class stays. One
// instance may depend on any other class.
func (g *graph) keepClasses() {
	usesClass := func(n *node) bool {
		d := decode[api.Dependency](api.DependencyKind, n.Live)
		return n.isDeleted() && n.IsDeferred && d != nil && d.Spec.NameClass() != ""
	}
	if !slices.ContainsFunc(g.nodes, usesClass) {
		return
	}

	for _, n := range g.nodes {
		if n.isDeleted() && (n.is(api.ServiceClassKind) || n.is(api.BlueprintKind)) {
			n.IsDeferred = true
		}
	}
}

func (g *graph) collectDeferrals() {
	for _, n := range g.nodes {
		if !n.isDeleted() || !n.IsDeferred {
			continue
		}

		d := Deferral{Key: n.Key, IsUnbound: n.isUnbound}
		if IsLongRunning(n.Live) {
			d.NeededBy = g.listLastCallers(g.findOwner(n))
		}
		g.result.Deferred = append(g.result.Deferred, d)
	}
}

// listLastCallers returns the workloads whose old pods reach a retiring one through a pruned Service.
func (g *graph) listLastCallers(workload *node) (keys []object.Key) {
	for _, s := range g.serviceList {
		if !s.isDeleted() || !slices.ContainsFunc(workload.running, s.live.selects) {
			continue
		}

		for _, rule := range g.nodes { // a caller that an earlier attempt has deleted is known only by its rule
			c, _ := g.readRule(rule, rule.Live)
			if consumer := FindConsumer(rule.Live); c.service == s.Key && consumer != workload.Key && !slices.Contains(keys, consumer) {
				keys = append(keys, consumer)
			}
		}
		for _, c := range g.callers[s.Key] {
			if c.caller != workload && !slices.Contains(keys, c.caller.Key) {
				keys = append(keys, c.caller.Key)
			}
		}
	}
	return keys
}
