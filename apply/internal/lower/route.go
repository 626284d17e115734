package lower

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/routers"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

const (
	// CodeUnenforced is the code of a protection that the cluster would not enforce.
	CodeUnenforced = "UNENFORCED"
	// PredictedRouter is the namespace that a prediction admits in place of a route's controller.
	PredictedRouter = "controller-of-the-route"

	hintNameRouter = "name it in " + render.ProjectFile + ", as kubernetes: {callers: {edge: {routes: true, namespace: NAMESPACE, selector: {LABEL: VALUE}}}}; " +
		"for a load balancer or pods on the host network, give cidrs instead of a namespace"
)

// listRouters returns who serves a route: one for each of its Gateways.
func (c *compiler) listRouters(route object.Object) (found []facts.Fact[facts.Router]) {
	for _, parent := range reference.ListGateways(reference.Node{Value: route.Tree()}) {
		found = append(found, c.Facts.FindGatewayRouter(route.Namespace(), parent))
	}
	if reference.IsGatewayRoute(route.Key()) {
		return found
	}

	var stored object.Object
	if api.Ingress.Is(route) {
		if previous := c.readPrevious(route.Key()); !previous.IsZero() && previous.Meta().UID != "" {
			stored = previous
		}
	}
	return append(found, c.Facts.FindRouter(route, stored))
}

// allowRouters admits the controllers of its routes to a Service, unless the settings name those.
func (b *policyBuilder) allowRouters(k object.Key, service *corev1.Service, published publication) {
	if b.namesRouter() || access.IsExposed(service) {
		return
	}

	var peers []peer
	for _, route := range published.routes {
		for _, router := range b.listRouters(route) {
			for _, p := range b.listRouterPeers(route.Key(), router) {
				if !slices.ContainsFunc(peers, func(other peer) bool { return other.String() == p.String() }) {
					peers = append(peers, p)
				}
			}
		}
	}

	if len(peers) > 0 {
		p := policy{cause: k, name: routesPolicy + "controller." + k.Name}
		b.admit(p, peers, service, b.workloads.selectReferencedPorts(service, published.routed))
	}
}

// listRouterPeers returns where a controller connects from, or asks for that.
func (b *policyBuilder) listRouterPeers(route object.Key, router facts.Fact[facts.Router]) (peers []peer) {
	for _, source := range router.Value.Sources {
		peers = append(peers, peer{IPBlock: &networkingv1.IPBlock{CIDR: source}})
	}
	if len(peers) > 0 {
		return peers
	}
	if b.Facts.IsOffline() && !b.Exported {
		return []peer{selectPods(PredictedRouter, nil)}
	}

	found := b.Facts.FindRouterPods(router.Value, b.workloads.listDocuments(router.Value.Pods))
	if found.IsKnown() {
		return listCallerPeers(found.Value)
	}

	reason := cmp.Or(router.Unknown, found.Unknown)
	if !b.Facts.MayRunPods() {
		if router.IsKnown() { // otherwise package need warns
			b.warn("the backends of %s admit no controller, because %s; once the cluster has nodes, apply again", route, reason)
		}
		return nil
	}

	hint := hintNameRouter
	if !router.IsKnown() && len(router.Value.Choices) > 0 {
		hint = "name one of the classes " + strings.Join(router.Value.Choices, ", ") + "; or find its controller and " + hint
	}
	message := "its backends admit only its controller, which is unknown because " + reason
	if !slices.ContainsFunc(b.errs, func(d diag.Diagnostic) bool { return d.Message == message }) {
		b.report(route, api.Problem{Code: CodeUnenforced, Message: message, Hint: hint})
	}
	return nil
}

// listDocuments returns the workloads whose pods have one of some sets of labels.
func (x *workloadIndex) listDocuments(selectors []labels.Set) (documents []object.Object) {
	for namespace := range x.byNamespace {
		for _, selector := range selectors {
			for _, w := range x.findWorkloads(namespace, selector) {
				documents = append(documents, x.documents[x.index[w.key]].Object)
			}
		}
	}
	return documents
}

// adaptToRouters adds what the controllers of the routes need: the annotation with which they reach
// a Service, and time to follow a rollout.
func (x *workloadIndex) adaptToRouters() {
	for _, d := range slices.Clone(x.documents) {
		backends := reference.ListRouteBackends(d.Object)
		if len(backends) == 0 {
			continue
		}

		for _, router := range x.listRouters(d.Object) {
			for _, backend := range backends {
				if x.has(backend.Target) {
					x.adaptBackend(d.Object.Key(), backend.Target, router.Value.Controller)
				}
			}
		}
	}
}

func (x *workloadIndex) adaptBackend(route, service object.Key, c routers.Controller) {
	read := func(k object.Key) object.Object { return x.documents[x.index[k]].Object }

	holder := route
	if c.Direct.IsOfService {
		holder = service
	}
	if !c.CanReach(read(route), read(service)) && read(holder).Meta().Annotations[c.Direct.Key] == "" {
		x.edit(holder, func(tree map[string]any) { descend(tree, "metadata.annotations")[c.Direct.Key] = c.Direct.Value })
		if previous := x.readPrevious(holder); previous.IsZero() || previous.Meta().Annotations[c.Direct.Key] == "" {
			x.warn("%s gets the annotation %s, without which %s reaches only a NodePort Service", holder, c.Direct, c.Name)
		}
	}

	if c.DrainSeconds == 0 {
		return
	}
	for _, w := range x.findWorkloads(service.Namespace, reference.Node{Value: read(service).Tree()}.Get("spec.selector").TextMap()) {
		d := x.documents[x.index[w.key]]
		x.edit(w.key, func(tree map[string]any) { d.SlowDefaults(tree, c.DrainSeconds, c.WarmUpSeconds) })
	}
}
