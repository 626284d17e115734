package order

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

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

// keeper keeps what the pods that end still need.
type keeper struct {
	*graph
	copied    []object.Key
	keptPorts map[object.Key][]int32
}

// keepNeeds keeps what the callers that end still need, and finds the callers that stay and lose it.
func keepNeeds(g *graph) (copied []object.Key, keptPorts map[object.Key][]int32) {
	k := &keeper{graph: g, keptPorts: map[object.Key][]int32{}}
	for _, n := range g.nodes {
		stays := func(c call) bool { return g.RevokesAtOnce || !c.isEnding() }
		for _, c := range slices.Concat(n.liveCalls, slices.DeleteFunc(slices.Clone(n.possibleCalls), stays)) {
			if !c.isRunning() {
				continue
			}

			k.keepAccess(c)
			if !g.RevokesAtOnce || !c.isRevoked() {
				k.keepService(c)
			}
		}
	}

	for _, n := range g.nodes {
		switch {
		case IsCopy(n.Live) && n.isDeleted():
			n.IsDeferred = n.IsDeferred || !g.RevokesAtOnce
		case n.retires():
			k.keepServicesOf(n)
		}
	}
	keepRoutes(g.nodes)
	k.keepPolicies()
	keepClasses(g.nodes)
	return k.copied, k.keptPorts
}

// keepAccess keeps the rule of a live call if the apply changes what that allows.
func (k *keeper) keepAccess(c call) {
	if c.rule == nil || k.staysAllowed(c) {
		return
	}

	switch isRevoked := c.isRevoked(); {
	case !c.isEnding(), k.RevokesAtOnce && isRevoked:
		if isRevoked && !c.movesExternally() && !k.isOnlyAttempted(c) {
			k.interruptRevoked(c)
		}
	case c.rule.isDeleted():
		k.deferRule(c)
	case isCopyable(c.rule.Live):
		k.keepHalves(c.rule)
	case FindConsumer(c.rule.Desired) != c.caller.Key:
		k.interrupt(c.caller, ReasonRevoked, fmt.Sprintf("its pods lose their instance while they still serve, because %s passes to another workload", c.rule.Key),
			"declare the instance by name, and give the Dependency a new name too")
	case isRevoked:
		k.interrupt(c.caller, ReasonRevoked, fmt.Sprintf("its pods lose their instance while they still serve, because %s moves to another provider", c.rule.Key),
			"give the Dependency a new name too, or apply in a maintenance window")
	}
}

func (k *keeper) interruptRevoked(c call) {
	target := "the target of " + c.rule.Key.String()
	if c.service.Name != "" {
		target = c.service.String()
	}

	if c.caller.hasReadyPods() || !IsLongRunning(c.caller.Live) {
		k.interrupt(c.caller, ReasonRevoked, "its running pods lose access to "+target+" at once",
			"if they still use it, change their template in the same apply, or remove the Dependency in a later one")
	}
}

// isOnlyAttempted reports whether a failed attempt has pointed a rule at the target of a live call.
// The pods that stay are older than that.
func (k *keeper) isOnlyAttempted(c call) bool {
	recorded, isRecorded := k.readRule(c.rule, c.rule.Recorded)
	return c.rule.IsFromAttempt && isRecorded && recorded.service != c.service && !c.isEnding()
}

// movesExternally reports whether a rule for a target outside the cluster is only edited.
func (c call) movesExternally() bool { return c.service.Name == "" && !c.rule.isDeleted() }

// staysAllowed reports whether the desired form of a call's rule allows all that the live form does.
func (k *keeper) staysAllowed(c call) bool {
	s := k.findService(c)
	if !c.rule.IsWritten && (s.node == nil || !s.IsWritten) {
		return true
	}

	next, exists := k.readRule(c.rule, c.rule.Desired)
	switch {
	case !exists || next.caller != c.caller || next.service != c.service || lower.IsPolicy(c.rule.Live) && c.caller.changesSelector():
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

// keepHalves keeps a rule and, on Kubernetes, the provider's policies that belong to it.
func (k *keeper) keepHalves(rule *node) {
	k.keepRule(rule)
	if !lower.IsPolicy(rule.Live) {
		return
	}

	for _, n := range k.nodes {
		if n.is(api.NetworkPolicy) && lower.IsIngressFor(n.Live, rule.Live) {
			k.keepRule(n)
		}
	}
}

// keepRule keeps the live form of a rule in force.
func (k *keeper) keepRule(rule *node) {
	switch {
	case rule.isDeleted():
		rule.IsDeferred = true
	case rule.IsWritten, rule.is(api.DependencyKind):
		k.copyRule(rule)
	}
}

func (k *keeper) copyRule(rule *node) {
	if !rule.isCopied {
		rule.isCopied = true
		k.copied = append(k.copied, rule.Key)
	}
}

// deferRule keeps a pruned rule, with the credentials that go with it.
func (k *keeper) deferRule(c call) {
	d := decode[api.Dependency](api.DependencyKind, c.rule.Live)
	if d != nil && c.caller.takesBindingName(d) {
		k.interruptRevoked(c)
		return
	}

	k.keepHalves(c.rule)

	// The name of a port follows it to its new number, which the old pods do not call.
	if s := k.findService(c); d != nil && s.final != nil && isCopyable(c.rule.Live) && !s.keepsNumbers(c.ports, c.ports) && !IsCopy(c.rule.Live) {
		k.copyRule(c.rule)
	}
	c.rule.isUnbound = d != nil && c.caller.next != nil && (d.Spec.HasVariables() || d.Spec.Start == "ready")
}

// takesBindingName reports whether another Dependency of a workload is to have the files of d.
func (n *node) takesBindingName(d *api.Dependency) bool {
	return d.Spec.HasBindingFiles() && slices.ContainsFunc(n.attached, func(other *node) bool {
		next := decode[api.Dependency](api.DependencyKind, other.Desired)
		return next != nil && next.Spec.HasBindingFiles() && access.NameBinding(next) == access.NameBinding(d)
	})
}

// keepService keeps the Service and the ports that a live call goes to.
func (k *keeper) keepService(c call) {
	s := k.services[c.service]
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

		switch {
		case !s.final.lacks(port):
		case access.IsRetiringPort(port), s.isLeftByApply(port), isNeeded && (c.isEnding() || getsFormerPortBack):
			k.keepPort(s, port)
		case isNeeded && (len(c.ports) > 0 || len(needed) == 1):
			k.interruptService(s, ReasonRemoved, fmt.Sprintf("it loses port %d, which %s still uses", port.Port, c.caller.Key),
				"keep the old port until its callers have changed, or give them the address through their Dependency's env")
		}
	}
}

// isLeftByApply reports whether an apply has written a live port that the last revision lacks.
// Only pods that end can use it.
func (s *service) isLeftByApply(port corev1.ServicePort) bool {
	recorded := buildForm(s.Recorded, object.Object{})
	if recorded == nil || !recorded.lacks(port) {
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

func (k *keeper) keepPort(s *service, port corev1.ServicePort) {
	takesNodePort := func(p corev1.ServicePort) bool { return p.NodePort != 0 && p.NodePort == port.NodePort }
	switch {
	case s.IsReplaced, slices.Contains(s.keptPorts, port.Port):
	case slices.ContainsFunc(s.final.Spec.Ports, takesNodePort) && s.final.Spec.Type == corev1.ServiceTypeLoadBalancer:
		k.interruptService(s, ReasonNoOverlap, fmt.Sprintf("its port %d cannot stay beside the new one, which takes its node port", port.Port), "give the new port another name and node port")
	default:
		s.keptPorts = append(s.keptPorts, port.Port)
		k.keptPorts[s.Key] = s.keptPorts
		s.widensPorts = s.widensPorts || (k.IsKubernetes && (s.lacksPort(call{}) || s.hasSparePort()))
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
func (k *keeper) keepServicesOf(workload *node) {
	for _, s := range k.serviceList {
		if s.isDeleted() && slices.ContainsFunc(workload.running, s.live.selects) {
			s.deferDeletion()
		}
	}
	for _, n := range workload.attached {
		n.IsDeferred = n.IsDeferred || n.isDeleted() && n.MakesWayFor.Name == "" && !n.is(api.Secret)
	}
}

// keepRoutes keeps a pruned route until the release is ready, if a route of another kind takes
// over a host. Those two do not conflict, and the new one may never be accepted.
func keepRoutes(nodes []*node) {
	hasHosts := func(n *node) bool { return reference.IsRoute(n.Key) && len(reference.ListHostFields(n.Key)) > 0 }
	for _, old := range nodes {
		if !old.isDeleted() || old.MakesWayFor.Name != "" || !hasHosts(old) {
			continue
		}

		hosts := reference.ListRouteHosts(old.Live)
		takesOver := func(n *node) bool {
			isAlternative := hasHosts(n) && n.Key.Kind != old.Key.Kind && n.Key.Namespace == old.Key.Namespace
			return isAlternative && !n.Desired.IsZero() && mayShareHost(hosts, n.hosts)
		}
		old.IsDeferred = old.IsDeferred || slices.ContainsFunc(nodes, takesOver)
	}
}

// keepClasses keeps the pruned classes and Blueprints while a Dependency on a class stays. One
// instance may depend on any other class.
func keepClasses(nodes []*node) {
	usesClass := func(n *node) bool {
		d := decode[api.Dependency](api.DependencyKind, n.Live)
		return n.isDeleted() && n.IsDeferred && d != nil && d.Spec.NameClass() != ""
	}
	if !slices.ContainsFunc(nodes, usesClass) {
		return
	}

	for _, n := range nodes {
		if n.isDeleted() && (n.is(api.ServiceClassKind) || n.is(api.BlueprintKind)) {
			n.IsDeferred = true
		}
	}
}

// keepPolicies keeps the policies that are about a Service or about pods which stay for now.
func (k *keeper) keepPolicies() {
	for _, n := range k.nodes {
		policy := decode[networkingv1.NetworkPolicy](api.NetworkPolicy, n.Live)
		if policy == nil || !n.IsWritten || FindConsumer(n.Live).Name != "" || IsCopy(n.Live) {
			continue
		}

		for _, workload := range k.workloads {
			if workload.Key.Namespace == n.Key.Namespace && slices.ContainsFunc(workload.running, func(v *version) bool { return matches(&policy.Spec.PodSelector, v.labels) }) {
				k.keepPolicy(n, workload)
			}
		}
	}
}

func (k *keeper) keepPolicy(policy, workload *node) {
	switch next := decode[networkingv1.NetworkPolicy](api.NetworkPolicy, policy.Desired); {
	case lower.IsPolicy(policy.Live):
		if k.needsGeneratedPolicy(policy, workload) {
			k.keepRule(policy)
		}
	case next == nil:
		// The generated policies that replace it admit only pods with Writ's labels.
		gainsLabels := lower.FindRelease(workload.Live) == "" && lower.FindRelease(workload.Desired) != "" && workload.mayHaveTraffic()
		policy.IsDeferred = policy.IsDeferred || workload.retires() || gainsLabels && k.isolates(policy.Key.Namespace)
	case workload.retires() || workload.rolls():
		isLeft := func(v *version) bool { return v.isReady && !matches(&next.Spec.PodSelector, v.labels) }
		if slices.ContainsFunc(workload.running, isLeft) {
			k.warn("%s stops applying to the old pods of %s while they still serve; to avoid this, give it a new name", policy.Key, workload.Key)
		}
	}
}

// needsGeneratedPolicy reports whether the running pods of a workload still need the live form of
// a policy that the apply changes or deletes.
func (k *keeper) needsGeneratedPolicy(policy, workload *node) bool {
	s := k.findPolicyService(policy.Live, func(s *service) *form { return s.live })
	switch {
	case policy.isDeleted() && (workload.retires() || (s != nil && s.IsDeferred)):
		return true
	case !workload.mayHaveTraffic():
		return false
	case !policy.isDeleted() && workload.changesSelector():
		return true
	case s == nil:
		return false
	}

	// It may be all that opens a port whose callers move away.
	isKept := func(port corev1.ServicePort) bool {
		return s.dropsPort(port) && slices.Contains(s.keptPorts, port.Port)
	}
	return slices.ContainsFunc(s.live.Spec.Ports, isKept) || slices.ContainsFunc(k.callers[s.Key], k.leavesTarget)
}

// leavesTarget reports whether the requests of a route move away from the target of a live call.
func (k *keeper) leavesTarget(c call) bool {
	if !reference.IsRoute(c.caller.Key) || !c.isEnding() {
		return false
	}
	if c.caller.isDeleted() {
		return slices.ContainsFunc(k.nodes, func(n *node) bool { return n.isCreated() && reference.IsRoute(n.Key) })
	}

	s := k.services[c.service]
	return !slices.ContainsFunc(c.caller.nextCalls, func(next call) bool {
		sharesTarget := func(port corev1.ServicePort) bool {
			return slices.ContainsFunc(s.live.selectPorts(c.ports), func(live corev1.ServicePort) bool { return findTarget(live) == findTarget(port) })
		}
		return next.service == c.service && slices.ContainsFunc(s.final.selectPorts(next.ports), sharesTarget)
	})
}

// isolates reports whether the release is to enforce its Dependencies in a namespace.
func (k *keeper) isolates(namespace string) bool {
	return slices.ContainsFunc(k.nodes, func(n *node) bool { return n.Key.Namespace == namespace && lower.IsDefaultPolicy(n.Desired) })
}

func listDeferrals(g *graph) (deferrals []Deferral) {
	for _, n := range g.nodes {
		if !n.isDeleted() || !n.IsDeferred {
			continue
		}

		d := Deferral{Key: n.Key, IsUnbound: n.isUnbound}
		if IsLongRunning(n.Live) {
			d.NeededBy = listLastCallers(g, g.findOwner(n))
		}
		deferrals = append(deferrals, d)
	}
	return deferrals
}

// listLastCallers returns the workloads whose old pods reach a retiring one through a pruned Service.
func listLastCallers(g *graph, workload *node) (keys []object.Key) {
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
