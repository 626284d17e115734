package order

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// call is the need of a workload, a hook, a route or a webhook for something that answers.
type call struct {
	caller *node
	// rule allows the call. It is nil for a route, and where nothing enforces Dependencies.
	rule *node
	// service is zero for a target outside the cluster.
	service object.Key
	// ports is empty for all of the Service's ports.
	ports []api.PortName
}

func (g *graph) addCalls() {
	for _, n := range g.nodes {
		if consumer := g.byKey[FindConsumer(cmp.Or(n.Desired, n.Live))]; consumer != nil {
			consumer.attached = append(consumer.attached, n)
		}
		if c, ok := g.readRule(n, n.Live); ok && isOnlyPermitted(n.Live) {
			c.caller.possibleCalls = append(c.caller.possibleCalls, c)
		} else if ok {
			c.caller.liveCalls = append(c.caller.liveCalls, c)
		}
		if c, ok := g.readRule(n, n.Desired); ok && isOnlyPermitted(n.Desired) {
			c.caller.permittedCalls = append(c.caller.permittedCalls, c)
		} else if ok {
			c.caller.nextCalls = append(c.caller.nextCalls, c)
		}

		n.liveCalls = append(n.liveCalls, listRouteCalls(n, n.Live)...)
		n.nextCalls = append(n.nextCalls, listRouteCalls(n, n.Desired)...)
	}
	g.addUnenforcedCalls()

	for _, n := range g.nodes {
		n.isRebound = len(n.running) > 0 && replacesPods(n) && g.changesVariables(n)
		for _, c := range n.liveCalls {
			g.callers[c.service] = append(g.callers[c.service], c)
		}
	}
}

func readImplied(rule object.Object) string {
	if rule.IsZero() {
		return ""
	}
	return rule.Meta().Annotations[api.AnnotationImplied]
}

func isOnlyPermitted(rule object.Object) bool { return readImplied(rule) == api.ImpliedByChart }

// readRule returns the call that one form of a Dependency or of its egress policy allows.
func (g *graph) readRule(rule *node, o object.Object) (c call, ok bool) {
	if d := decode[api.Dependency](api.DependencyKind, o); d != nil {
		if target := d.TargetService(); target != nil {
			c.service = api.Service.Key(cmp.Or(target.Namespace, d.Namespace), target.Name)
			c.ports = target.Ports
		}
	} else if c.service, c.ports, ok = lower.ReadEgress(o); !ok || !g.isEnforced {
		return c, false
	}

	c.rule = rule
	c.caller = g.byKey[FindConsumer(o)]
	return c, c.caller != nil && !g.isMerePermission(c, o)
}

// isMerePermission reports whether a call is on any port, and neither waits for its target nor
// takes variables from it. Such rules connect workloads in both directions, so they imply no order.
func (g *graph) isMerePermission(c call, rule object.Object) bool {
	if !access.WantsAnyPort(c.ports) {
		return false
	}

	isNeed := func(o object.Object) bool {
		d := decode[api.Dependency](api.DependencyKind, o)
		if d == nil || d.Spec.Target.Service == nil || access.ConsumerKey(d) != c.caller.Key {
			return false
		}
		return d.Spec.Target.Service.Name == c.service.Name && (d.Spec.Start == "ready" || d.Spec.HasVariables())
	}
	return !isNeed(rule) && !slices.ContainsFunc(g.Declarations, isNeed)
}

// listRouteCalls returns the calls that a route, a webhook or an APIService causes.
func listRouteCalls(n *node, o object.Object) (calls []call) {
	references := reference.ListRouteBackends(o)
	if !reference.IsRoute(n.Key) {
		references = reference.List(o, reference.Published)
	}

	for _, r := range references {
		c := call{caller: n, service: r.Target}
		if r.Port != "" && !r.Is(reference.TargetPort) {
			c.ports = []api.PortName{api.PortName(r.Port)}
		}
		calls = append(calls, c)
	}
	return calls
}

// addUnenforcedCalls covers a cluster that stores no Dependencies. The running pods are taken to
// call what the desired pods declare, and the pods that end also every pruned Service.
func (g *graph) addUnenforcedCalls() {
	if g.isEnforced {
		return
	}

	for _, doc := range g.Declarations {
		c, ok := g.readRule(nil, doc)
		if !ok || isOnlyPermitted(doc) {
			continue
		}

		c.caller.nextCalls = append(c.caller.nextCalls, c)
		if s := g.services[c.service]; s != nil && s.live != nil && !s.isNew() {
			if len(s.live.selectPorts(c.ports)) == 0 || (c.caller.ReplacesPods && s.losesPort()) {
				c.ports = nil // the old pods may call another port
			}
			c.caller.liveCalls = append(c.caller.liveCalls, c)
		}
	}

	for _, s := range g.serviceList {
		if !s.isDeleted() {
			continue
		}
		for _, n := range g.workloads {
			if n.hasReadyPods() && (n.ReplacesPods || n.retires()) {
				n.liveCalls = append(n.liveCalls, call{caller: n, service: s.Key})
			}
		}
	}
}

// selectPorts returns the ports of f, which may be nil, that a call names.
func (f *form) selectPorts(names []api.PortName) []corev1.ServicePort {
	if f == nil {
		return nil
	}
	return access.SelectPorts(f.Service, names)
}

func (c call) hasSameTarget(other call) bool {
	return c.service == other.service && slices.Equal(c.ports, other.ports)
}

// isByName reports whether a route follows its port to another number.
func (c call) isByName() bool {
	if len(c.ports) == 0 || findTemplate(c.caller.Live) != nil {
		return false
	}

	_, err := strconv.Atoi(string(c.ports[0]))
	return err != nil
}

// isRunning reports whether anything makes a live call.
func (c call) isRunning() bool {
	if findTemplate(c.caller.Live) == nil {
		return !c.caller.Live.IsZero()
	}
	if c.caller.isDeleted() {
		return c.caller.retires()
	}
	return HasPods(c.caller.Live) || c.caller.hasReadyPods()
}

// isRevoked reports whether a workload that stays no longer declares the target of a live call.
func (c call) isRevoked() bool {
	isDeclared := slices.ContainsFunc(slices.Concat(c.caller.nextCalls, c.caller.permittedCalls), func(next call) bool { return c.service.Name != "" && next.service == c.service })
	return c.rule != nil && !isDeclared && !c.caller.retires()
}

// isEnding reports whether the apply replaces what makes a live call.
func (c call) isEnding() bool {
	n := c.caller
	if findTemplate(n.Live) == nil {
		return n.IsWritten
	}

	isScaledDown := n.IsWritten && IsLongRunning(n.Desired) && !n.wantsPods()
	isKeptForOldPods := c.rule != nil && (c.rule.IsLeftOver || IsCopy(c.rule.Live))
	return n.retires() || n.rolls() || isScaledDown || isKeptForOldPods
}

// isOfEarlierRevision reports whether the last revision had already pruned the rule of a live call.
func (c call) isOfEarlierRevision() bool {
	return c.rule != nil && c.rule.Recorded.IsZero() && !c.rule.IsFromAttempt
}

// changesVariables reports whether the Dependencies of a workload give its pods other variables.
func (g *graph) changesVariables(n *node) bool {
	isAffected := func(c call) bool {
		s := g.services[c.service]
		return c.rule != nil && c.rule.is(api.DependencyKind) && (c.rule.IsWritten || (s != nil && s.IsWritten))
	}
	if !slices.ContainsFunc(n.liveCalls, isAffected) && !slices.ContainsFunc(n.nextCalls, isAffected) {
		return false
	}

	before, after := map[string]variable{}, map[string]variable{}
	for _, c := range n.liveCalls {
		if c.rule != nil {
			maps.Copy(before, listVariables(c.rule.Live, c, g.findService(c).live))
		}
	}
	for _, c := range n.nextCalls {
		if c.rule == nil {
			continue
		}

		variables := listVariables(c.rule.Desired, c, g.findService(c).final)
		if s := g.services[c.service]; s != nil && s.isDeleted() && len(variables) > 0 {
			return false // the server restarts nothing while a variable has no value
		}
		maps.Copy(after, variables)
	}
	return !reflect.DeepEqual(before, after)
}

// findService returns an empty service for a call that leaves the release.
func (g *graph) findService(c call) *service { return cmp.Or(g.services[c.service], &service{}) }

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

	isReady := func(live call) bool { return !live.rule.isNew() || isDependencyReady(live.rule.Live) }
	return !slices.ContainsFunc(g.callers[c.service], func(live call) bool { return live.rule != nil && isReady(live) })
}

// isDependencyReady takes any object, or the zero Object.
func isDependencyReady(o object.Object) bool {
	d := decode[api.Dependency](api.DependencyKind, o)
	return d != nil && d.Status.Phase == access.Ready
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

// isAnswered reports whether the Service of a live call has ready pods.
func (g *graph) isAnswered(c call) bool { return len(g.listReady(g.findService(c).live)) > 0 }

// variable has all that the value of a Dependency's variable follows from.
type variable struct {
	template, rotation string
	service            object.Key
	ports              []int32
	external           *api.ExternalTarget
	binding            *api.ExistingBinding
}

func listVariables(rule object.Object, c call, f *form) map[string]variable {
	d := decode[api.Dependency](api.DependencyKind, rule)
	if d == nil {
		return nil
	}

	v := variable{rotation: d.Annotations[api.AnnotationRotate], service: c.service, external: d.Spec.Target.External, binding: d.Spec.Binding}
	for _, port := range f.selectPorts(c.ports) {
		if !access.IsRetiringPort(port) {
			v.ports = append(v.ports, port.Port)
		}
	}

	variables := map[string]variable{}
	for name, template := range d.Spec.ListVariables() {
		v.template = template
		variables[name] = v
	}
	return variables
}

// replacesPods reports whether a workload replaces its pods by itself when its template changes.
func replacesPods(n *node) bool {
	return n.is(api.Deployment) || n.is(api.StatefulSet) || n.is(api.DaemonSet)
}
