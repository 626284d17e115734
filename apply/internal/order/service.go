package order

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// service is a Service of the release together with its Offer.
type service struct {
	*node
	offer *node
	// live is nil for a new Service, and final for a pruned one.
	live, final *form
	// bridge, if set, widens the live selector.
	bridge *Bridge
	// isDelayed says that the final form waits for its backends.
	isDelayed bool
	// widensPorts says that a new caller needs a port that only the final form has.
	widensPorts bool
	isForHooks  bool
	// keptPorts are the live ports that stay until the old pods have ended.
	keptPorts []int32
}

// form is where a Service leads at one time.
type form struct {
	*corev1.Service
	// only is the one workload that the Offer admits, or nil.
	only *api.WorkloadReference
}

func (g *graph) addServices() {
	for _, n := range g.nodes {
		if !n.is(api.Service) {
			continue
		}

		s := &service{node: n, offer: g.byKey[api.OfferKind.Key(n.Key.Namespace, n.Key.Name)]}
		offer := cmp.Or(s.offer, &node{})
		s.live = buildForm(n.Live, offer.Live)
		s.final = buildForm(n.Desired, offer.Desired)
		g.services[n.Key] = s
		g.serviceList = append(g.serviceList, s)
	}
}

func buildForm(o, offer object.Object) *form {
	typed := decode[corev1.Service](api.Service, o)
	if typed == nil {
		return nil
	}

	f := &form{Service: typed}
	if offer := decode[api.Offer](api.OfferKind, offer); offer != nil {
		f.only = offer.Spec.Backend.Workload
	}
	return f
}

func (s *service) isChanged() bool { return s.IsWritten || s.offer != nil && s.offer.IsWritten }

// selects reports whether f, which may be nil, leads to the pods of v.
func (f *form) selects(v *version) bool {
	if f == nil || v == nil || len(f.Spec.Selector) == 0 || f.Namespace != v.workload.Key.Namespace {
		return false
	}
	if f.only != nil && (f.only.Kind != v.workload.Key.Kind || f.only.Name != v.workload.Key.Name) {
		return false
	}

	for name, value := range f.Spec.Selector {
		if own, isSet := v.labels[name]; !isSet || own != value {
			return false
		}
	}
	return true
}

// listSelected returns the running and the desired versions that f, which may be nil, leads to.
func (g *graph) listSelected(f *form) (selected []*version) {
	if f == nil {
		return nil
	}

	var fewest []*version
	for name, value := range f.Spec.Selector {
		candidates := g.byLabel[label{f.Namespace, name, value}]
		if len(candidates) == 0 {
			return nil
		}
		if fewest == nil || len(candidates) < len(fewest) {
			fewest = candidates
		}
	}

	for _, v := range fewest {
		if f.selects(v) {
			selected = append(selected, v)
		}
	}
	return selected
}

// listReady returns the versions that answer the requests to f now.
func (g *graph) listReady(f *form) []*version {
	return slices.DeleteFunc(g.listSelected(f), func(v *version) bool { return !v.isReady })
}

// addUpcoming returns some ready versions of f, and the versions with which an unfinished rollout may yet replace them.
func (f *form) addUpcoming(ready []*version) []*version {
	versions := slices.Clone(ready)
	for _, workload := range listWorkloads(ready) {
		if v := buildVersion(workload, workload.Live); IsRolling(workload.Live) && f.selects(v) {
			versions = append(versions, v)
		}
	}
	return versions
}

// listProviders returns the workloads whose desired pods f leads to.
func (g *graph) listProviders(f *form) (providers []*node) {
	for _, v := range g.listSelected(f) {
		if v.isNext() && v.workload.wantsPods() {
			providers = append(providers, v.workload)
		}
	}
	return providers
}

// listStarting returns the providers of f that must become ready first.
func (g *graph) listStarting(f *form) []*node {
	return slices.DeleteFunc(g.listProviders(f), func(n *node) bool { return !n.isStarting() })
}

// findPort returns the port of f, which may be nil, that has the number and the protocol of like.
func (f *form) findPort(like corev1.ServicePort) (corev1.ServicePort, bool) {
	if f == nil {
		return like, false
	}

	i := slices.IndexFunc(f.Spec.Ports, func(p corev1.ServicePort) bool { return isSamePort(p, like) })
	if i < 0 {
		return like, false
	}
	return f.Spec.Ports[i], true
}

// lacks reports whether f, which may be nil, has no port with the number and the protocol of like.
func (f *form) lacks(like corev1.ServicePort) bool {
	_, exists := f.findPort(like)
	return !exists
}

// losesPort reports whether the final form of a live Service lacks one of its ports.
func (s *service) losesPort() bool { return slices.ContainsFunc(s.live.Spec.Ports, s.final.lacks) }

// lacksPort reports whether a call needs a port that the live Service does not have.
func (s *service) lacksPort(c call) bool {
	return slices.ContainsFunc(s.final.selectPorts(c.ports), s.live.lacks)
}

// dropsPort reports whether a Service stays, and has a live port under neither its number nor its name.
func (s *service) dropsPort(port corev1.ServicePort) bool {
	return s.final.lacks(port) && s.final != nil && findNamesake(s.final.Spec.Ports, port) == nil
}

func isSamePort(a, b corev1.ServicePort) bool {
	return a.Port == b.Port && cmp.Or(a.Protocol, corev1.ProtocolTCP) == cmp.Or(b.Protocol, corev1.ProtocolTCP)
}

func findTarget(port corev1.ServicePort) intstr.IntOrString {
	if port.TargetPort == (intstr.IntOrString{}) {
		return intstr.FromInt32(port.Port)
	}
	return port.TargetPort
}

// isServedBy reports whether the pods of v answer on the target of a port. A container need not
// declare a number, so a version that does not is taken to fit the Service that it came with.
func (s *service) isServedBy(v *version, port corev1.ServicePort) bool {
	target := findTarget(port)
	declares := func(v *version) bool { return v.declaresPort(target) }
	if target.Type == intstr.String || slices.ContainsFunc(v.workload.listVersions(), declares) {
		return declares(v)
	}

	isTarget := func(f *form) bool {
		return f != nil && slices.ContainsFunc(f.Spec.Ports, func(p corev1.ServicePort) bool { return findTarget(p) == target })
	}
	switch {
	case v.workload.next != nil && len(v.workload.running) > 0 && !v.workload.rolls():
		return true // the same pods run before and after
	case v.isNext():
		return isTarget(s.final) || s.final == nil
	}
	return isTarget(s.live) || s.live == nil
}

func (v *version) declaresPort(target intstr.IntOrString) bool {
	return slices.ContainsFunc(v.listPorts(), func(port corev1.ContainerPort) bool {
		return target == intstr.FromInt32(port.ContainerPort) || target == intstr.FromString(port.Name)
	})
}

func (v *version) listPorts() (ports []corev1.ContainerPort) {
	for _, c := range slices.Concat(v.spec.InitContainers, v.spec.Containers) {
		ports = append(ports, c.Ports...)
	}
	return ports
}

// isForDiscovery reports whether the pods of a workload may need f to find each other before
// they are ready.
func (f *form) isForDiscovery(workload *node) bool {
	return f.Spec.PublishNotReadyAddresses || f.Spec.ClusterIP == corev1.ClusterIPNone && workload.is(api.StatefulSet)
}
