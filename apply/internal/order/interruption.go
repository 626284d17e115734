package order

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/routers"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Interruption is a need that no order can keep met. Package apply documents the fields.
type Interruption struct {
	Key       object.Key
	Reason    string
	Why, Hint string
	Workloads []object.Key
	Hosts     []string
}

// The reasons of an Interruption.
const (
	ReasonRestart     = "Restart"
	ReasonNoOverlap   = "NoOverlap"
	ReasonTargetPort  = "TargetPort"
	ReasonPortName    = "PortName"
	ReasonReplaced    = "Replaced"
	ReasonRemoved     = "Removed"
	ReasonAddress     = "Address"
	ReasonCertificate = "Certificate"
	ReasonRevoked     = "Revoked"
	ReasonNoReadiness = "NoReadinessCheck"
	ReasonNoDrain     = "NoDrain"
	ReasonUnordered   = "Unordered"
	ReasonUnknown     = "Unknown"
)

// interrupt reports a workload, with all that depends on it.
func (g *graph) interrupt(workload *node, reason, why, hint string) {
	g.addInterruption(Interruption{Key: workload.Key, Reason: reason, Why: why, Hint: hint}, g.listCallersOf(workload))
}

// interruptService reports a Service that answers now, with all that depends on it.
func (g *graph) interruptService(s *service, reason, why, hint string) {
	if len(g.listReady(s.live)) > 0 {
		g.addInterruption(Interruption{Key: s.Key, Reason: reason, Why: why, Hint: hint}, g.callers[s.Key])
	}
}

func (g *graph) addInterruption(i Interruption, calls []call) {
	isListed := func(other Interruption) bool { return other.Key == i.Key && other.Why == i.Why }
	if slices.ContainsFunc(g.interruptions, isListed) {
		return
	}

	seen := map[object.Key]bool{i.Key: true}
	for calls = slices.Clone(calls); len(calls) > 0; calls = calls[1:] {
		caller := calls[0].caller
		if seen[caller.Key] || !calls[0].isRunning() {
			continue
		}

		seen[caller.Key] = true
		i.Hosts = append(i.Hosts, reference.ListRouteHosts(caller.Live)...)
		if len(caller.running) > 0 {
			i.Workloads = append(i.Workloads, caller.Key)
			calls = append(calls, g.listCallersOf(caller)...)
		}
	}

	slices.Sort(i.Hosts)
	i.Hosts = slices.Compact(i.Hosts)
	g.interruptions = append(g.interruptions, i)
}

// listCallersOf returns the live calls that lead to a workload.
func (g *graph) listCallersOf(workload *node) (calls []call) {
	for _, s := range g.listServicesOf(workload) {
		calls = append(calls, g.callers[s]...)
	}
	if !workload.IsProvisioned {
		return calls
	}

	for _, n := range g.workloads {
		for _, c := range n.liveCalls {
			if c.rule != nil && provisions(c.rule.Live, workload.Key) {
				calls = append(calls, c)
			}
		}
	}
	return calls
}

// provisions reports whether an object is a Dependency whose instance has a workload.
func provisions(rule object.Object, workload object.Key) bool {
	d := decode[api.Dependency](api.DependencyKind, rule)
	return d != nil && slices.ContainsFunc(d.Status.Provisioned, func(o api.ProvisionedObject) bool { return o.Key(d.Namespace) == workload })
}

// listServicesOf returns the live Services that lead to the running pods of a workload.
func (g *graph) listServicesOf(workload *node) []object.Key {
	if g.servicesOf == nil {
		g.servicesOf = map[*node][]object.Key{}
		add := func(k object.Key, f *form) {
			for _, n := range listWorkloads(g.listReady(f)) {
				g.servicesOf[n] = append(g.servicesOf[n], k)
			}
		}

		for _, s := range g.serviceList {
			add(s.Key, s.live)
		}
		for _, o := range g.Surroundings {
			if api.Service.Is(o) && g.services[o.Key()] == nil {
				add(o.Key(), buildForm(o, object.Object{}))
			}
		}
	}
	return g.servicesOf[workload]
}

// gapFinder reports the interruptions that remain once the order is known. It changes no node.
type gapFinder struct{ *graph }

// findUnordered reports the serving nodes that cannot wait for what they need.
func (g gapFinder) findUnordered(overruled []overruledEdge, successors []object.Key) {
	for _, e := range overruled {
		isServing := e.from.hasReadyPods() || slices.Contains(successors, e.from.Key)
		if e.isStrict && isServing && !e.from.isPrepared {
			g.interrupt(e.from, ReasonUnordered, fmt.Sprintf("it changes before %s is ready, because a wave or a cycle of dependencies forbids waiting", e.to.Key),
				"apply the two changes one after the other")
		}
	}
}

// findStops reports the serving workloads whose pods cannot be replaced without a gap.
func (g gapFinder) findStops() {
	for _, n := range g.workloads {
		stops := n.IsWritten && n.ReplacesPods || n.isRebound || n.MakesWayFor.Name != ""
		if stops && n.hasReadyPods() && (n.IsProvisioned || len(g.listServicesOf(n))+len(listHostPorts(n.Live)) > 0) {
			g.findStop(n)
		}
	}

	for _, s := range g.serviceList {
		if s.IsReplaced {
			g.interruptService(s, ReasonReplaced, "it is deleted and created again, with a new address", "give the new Service another name")
		}
		if g.IsKubernetes && s.live != nil && s.final != nil && !s.IsReplaced {
			g.findRenamedPorts(s)
		}
		if s.isDeleted() || s.isDelayed || len(s.keptPorts) > 0 {
			g.findUnknownCallers(s)
		}
	}
}

// findRenamedPorts reports the ports that serve while they get a name that Kubernetes must first learn.
func (g gapFinder) findRenamedPorts(s *service) {
	for _, port := range s.live.Spec.Ports {
		next, stays := s.final.findPort(port)
		isRenamed := stays && findNamesake(s.live.Spec.Ports, next) == nil && next.Name != port.Name
		needsName := port.Name == "" && (s.widensPorts || len(s.keptPorts) > 0)

		if isRenamed || needsName {
			why := fmt.Sprintf("its port %d gets another name, so connections are refused until Kubernetes has found its pods again, in about a second", port.Port)
			g.interruptService(s, ReasonPortName, why, "give each port a name that stays, or move the callers to a new Service")
		}
	}
}

func (g gapFinder) findStop(n *node) {
	const replicate = "run two replicas or more, or apply in a maintenance window"
	switch counts := countPods(n.Live); {
	case n.MakesWayFor.Name != "":
		g.interrupt(n, ReasonNoOverlap, "its pods stop before the pods of "+n.MakesWayFor.String()+" can start", "apply in a maintenance window")
	case !n.wantsPods():
	case n.IsReplaced && !n.KeepsPods:
		g.interrupt(n, ReasonReplaced, "it is deleted and created again, so its pods stop before the new pods are ready", "give the workload a new name")
	case n.IsProvisioned && counts.wanted == 1, lower.IsOfInstance(n.Live) && counts.wanted == 1:
		g.interrupt(n, ReasonRestart, "the only server of this instance restarts", "apply in a maintenance window")
	case isRecreated(n.Desired):
		g.interrupt(n, ReasonNoOverlap, "its pods stop before the new pods start, because the strategy is Recreate", "use the strategy RollingUpdate if two versions can run together")
	case !n.is(api.Deployment) && counts.wanted == 1:
		g.interrupt(n, ReasonRestart, "its only pod stops before the new one starts", replicate)
	case stopsAllPods(n.Desired):
		g.interrupt(n, ReasonNoOverlap, "its maxUnavailable lets all pods stop before a new one is ready", "set maxUnavailable to 0")
	default:
		g.findLostRequests(n)
	}
}

func stopsAllPods(workload object.Object) bool {
	d := decode[appsv1.Deployment](api.Deployment, workload)
	if d == nil || d.Spec.Strategy.RollingUpdate == nil {
		return false
	}

	replicas := int(countPods(workload).wanted)
	unavailable, err := intstr.GetScaledValueFromIntOrPercent(d.Spec.Strategy.RollingUpdate.MaxUnavailable, replicas, false)
	return err == nil && unavailable >= replicas
}

// findLostRequests reports pods that get requests before they listen, or after they have stopped.
func (g gapFinder) findLostRequests(n *node) {
	isChecked := func(c corev1.Container) bool { return c.ReadinessProbe != nil || c.StartupProbe != nil }
	if !slices.ContainsFunc(slices.Concat(n.next.spec.Containers, n.next.spec.InitContainers), isChecked) && len(n.next.spec.ReadinessGates) == 0 {
		g.interrupt(n, ReasonNoReadiness, "its new pods may get requests before they listen, because they have no readiness check", "add a readiness probe")
	}

	delaysStop := func(c corev1.Container) bool { return c.Lifecycle != nil && c.Lifecycle.PreStop != nil }
	stopsAtOnce := func(v *version) bool { return v.isReady && !slices.ContainsFunc(v.spec.Containers, delaysStop) }
	if g.IsKubernetes && slices.ContainsFunc(n.running, stopsAtOnce) {
		hint := "add a preStop sleep, which helps from the next rollout on"
		if slices.ContainsFunc(n.next.spec.Containers, delaysStop) {
			hint = "apply in a maintenance window; the new pods have the hook, so this happens once"
		}
		g.interrupt(n, ReasonNoDrain, "its old pods may get requests after they have stopped, because they have no preStop hook", hint)
		return
	}

	for _, c := range g.listCallersOf(n) {
		g.findShortDrain(n, c.caller.LiveRouter)
	}
}

// findShortDrain reports pods that stop before a load balancer has forgotten them.
func (g gapFinder) findShortDrain(n *node, router routers.Controller) {
	isTooShort := func(c corev1.Container) bool {
		return c.Lifecycle != nil && c.Lifecycle.PreStop != nil && c.Lifecycle.PreStop.Sleep != nil && c.Lifecycle.PreStop.Sleep.Seconds < router.DrainSeconds
	}
	if !slices.ContainsFunc(n.running, func(v *version) bool { return v.isReady && slices.ContainsFunc(v.spec.Containers, isTooShort) }) {
		return
	}

	hint := "apply in a maintenance window; the new pods drain long enough, so this happens once"
	if slices.ContainsFunc(n.next.spec.Containers, isTooShort) {
		hint = fmt.Sprintf("give the pods a grace period of %d seconds, and no shorter preStop sleep than half of that", 2*router.DrainSeconds)
	}
	g.interrupt(n, ReasonNoDrain, fmt.Sprintf("its old pods stop too soon for %s, which may send them requests for %d seconds", router.Name, router.DrainSeconds), hint)
}

// findUnknownCallers reports the objects of unknown kinds that name a changing Service.
func (g gapFinder) findUnknownCallers(s *service) {
	quoted := []byte(":" + strconv.Quote(s.Key.Name))
	for _, n := range g.nodes {
		if n.Live.IsZero() || n.Key.Namespace != s.Key.Namespace {
			continue
		}

		if isOfKnownKind(n.Live) || !bytes.Contains(n.Live.MemberJSON("spec"), quoted) {
			continue
		}

		g.interruptService(s, ReasonUnknown, fmt.Sprintf("%s names it, and Writ does not know what that kind needs", n.Key), "change the two in separate applies")
	}
}

// isOfKnownKind reports whether Writ knows how an object refers to Services.
func isOfKnownKind(o object.Object) bool {
	if _, isBuiltIn := builtin.Namespaced(o.Group(), o.Kind()); isBuiltIn || o.Group() == api.Group {
		return true
	}
	if _, hasSelector := reference.FindSelector(o.Key()); hasSelector || reference.IsRoute(o.Key()) {
		return true
	}
	return lower.IsPolicy(o) || lower.IsForPrometheus(o)
}
