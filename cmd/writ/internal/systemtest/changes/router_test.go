package changes

import (
	"context"
	"fmt"
	"hash/crc32"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// router imitates the controller of the routes. It shares no data with the planner's table.
type router struct {
	// controller is empty for Writ's own.
	controller string
	isGateway  bool
	// pods is the name of its pods in the namespace edge. Without one, it connects from source.
	pods   string
	source netip.Addr
	// isNamed says that the project must name it in kubernetes.callers.
	isNamed bool

	hasOwnAddresses, refusesDuplicates bool
	// protects says that it reads the allow list of ingress-nginx, which all routes then have.
	protects bool
	// needs is an annotation that a route or its Service must have.
	needs string
	drain int64
}

var (
	writRouter = router{protects: true}

	kubernetesRouters = []router{
		{controller: "traefik.io/ingress-controller", pods: "traefik"},
		{controller: "k8s.io/ingress-nginx", pods: "ingress-nginx", refusesDuplicates: true, protects: true},
		{
			controller: "ingress.k8s.aws/alb", source: netip.MustParseAddr("192.0.2.7"), isNamed: true,
			hasOwnAddresses: true, needs: "alb.ingress.kubernetes.io/target-type", drain: 10,
		},
		{controller: "networking.gke.io/ingress", source: netip.MustParseAddr("35.191.0.7"), hasOwnAddresses: true, needs: "cloud.google.com/neg", drain: 60},
		{controller: "traefik.io/gateway-controller", isGateway: true, pods: "traefik"},
		{controller: "example.com/unknown", source: netip.MustParseAddr("192.0.2.7"), isNamed: true, hasOwnAddresses: true, drain: 60},
		{controller: "k8s.io/ingress-nginx", pods: "traefik", protects: true},
	}

	httpRoute = api.Kind{Group: reference.GatewayGroup, Version: "v1", Kind: "HTTPRoute", Resource: "httproutes", Namespaced: true}
)

// chooseRouter combines each router with all other choices of a seed, since their number is prime.
func chooseRouter(target apply.Target, seed uint64) router {
	if target == apply.Writ {
		return writRouter
	}
	return kubernetesRouters[seed/2%uint64(len(kubernetesRouters))]
}

// listObjects returns what installs the router.
func (r router) listObjects() (texts []string) {
	if r.controller == "" {
		return nil
	}

	texts = []string{`{apiVersion: v1, kind: Namespace, metadata: {name: edge}}`}
	if r.pods != "" {
		texts = append(texts, fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: edge, name: edge, labels: &l {app.kubernetes.io/name: %s}},
			spec: {replicas: 0, selector: {matchLabels: *l}, template: {metadata: {labels: *l}, spec: {containers: [{name: main, image: "edge:1"}]}}}}`, r.pods))
	}
	if !r.isGateway {
		return append(texts, fmt.Sprintf(`{apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: %s},
			metadata: {name: edge, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}}}`, r.controller))
	}

	for _, names := range [][3]string{{"HTTPRoute", "httproutes", "Namespaced"}, {"Gateway", "gateways", "Namespaced"}, {"GatewayClass", "gatewayclasses", "Cluster"}} {
		texts = append(texts, fmt.Sprintf(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
			metadata: {name: %[2]s.%[4]s, annotations: {api-approved.kubernetes.io: unapproved}},
			spec: {group: %[4]s, scope: %[3]s, names: {kind: %[1]s, plural: %[2]s}, versions: [{name: v1, served: true, storage: true,
			subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`,
			names[0], names[1], names[2], reference.GatewayGroup))
	}
	return append(texts,
		fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: edge}, spec: {controllerName: %s}}`, r.controller),
		`{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {namespace: default, name: edge}, spec: {gatewayClassName: edge, listeners: [{name: web}]}}`)
}

// adapt returns a document of the generator as a user of the router would write it.
func (r router) adapt(o object.Object) (object.Object, error) {
	if !api.Ingress.Is(o) {
		return o, nil
	}
	if !r.isGateway {
		tree := o.Tree()
		if r.protects {
			reference.Node{Value: tree}.Get("metadata").EnsureMap("annotations").SetText("nginx.ingress.kubernetes.io/allowlist-source-range", "198.51.100.0/24")
		}
		return object.FromTree(tree)
	}

	to := readRoute(o)
	return parseDocument(fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {namespace: %s, name: %s}, spec: {parentRefs: [{name: edge}],
		hostnames: [%s], rules: [{matches: [{path: {type: PathPrefix, value: %s}}], backendRefs: [{name: %s, port: %d}]}]}}`,
		namespace, o.Name(), to.host, to.path, to.service, to.port))
}

func (r router) buildSettings() *render.Kubernetes {
	if !r.isNamed {
		return nil
	}
	return &render.Kubernetes{Callers: map[string]render.Caller{"edge": {Routes: true, CIDRs: []netip.Prefix{netip.PrefixFrom(r.source, 32)}}}}
}

// serve writes the status of each new version of a route.
func (r router) serve(ctx context.Context, c api.Client, events <-chan api.Event) {
	for event := range events {
		if event.Type != api.Added && event.Type != api.Modified {
			continue
		}

		status := fmt.Sprintf("{loadBalancer: {ingress: [{hostname: %s}]}}", r.findAddress(readRoute(event.Object)))
		if r.isGateway {
			status = fmt.Sprintf(`{parents: [{parentRef: {name: edge}, conditions: [{type: Accepted, status: "True", observedGeneration: %d},
				{type: ResolvedRefs, status: "True", observedGeneration: %[1]d}]}]}`, event.Object.Meta().Generation)
		}
		wanted, err := parseDocument("{apiVersion: v1, kind: Status, metadata: {name: s}, status: " + status + "}")
		if err != nil {
			panic(err)
		}

		tree := event.Object.Tree()
		tree["status"] = wanted.Tree()["status"]
		if updated, err := object.FromTree(tree); err == nil {
			_, _ = c.UpdateStatus(ctx, updated) // after a conflict, another event follows
		}
	}
}

func (r router) findAddress(to route) string {
	if r.hasOwnAddresses {
		return to.uid + ".example.com"
	}
	return "edge.example.com"
}

// isPeer reports whether a peer of a policy has the router.
func (r router) isPeer(peer networkingv1.NetworkPolicyPeer) bool {
	if peer.IPBlock != nil {
		return netip.MustParsePrefix(peer.IPBlock.CIDR).Contains(r.source)
	}

	isInEdge := peer.NamespaceSelector != nil && peer.NamespaceSelector.MatchLabels[corev1.LabelMetadataName] == "edge"
	return isInEdge && selects(peer.PodSelector, &corev1.Pod{Labels: map[string]string{"app.kubernetes.io/name": r.pods}})
}

// route is an Ingress or an HTTPRoute of the generator.
type route struct {
	address
	uid, host, path string
	annotations     map[string]string
}

func readRoute(o object.Object) route {
	r := route{uid: o.Meta().UID, annotations: o.Meta().Annotations}
	spec := reference.Node{Value: o.Tree()}.Get("spec")
	read := func(inIngress, inRoute string) string {
		return slices.Concat(spec.Texts(inIngress), spec.Texts(inRoute))[0]
	}

	r.host = read("rules.host", "hostnames")
	r.path = read("rules.http.paths.path", "rules.matches.path.value")
	r.service = read("rules.http.paths.backend.service.name", "rules.backendRefs.name")
	if _, err := fmt.Sscan(read("rules.http.paths.backend.service.port.number", "rules.backendRefs.port"), &r.port); err != nil {
		panic(err)
	}
	return r
}

// checkRoutes requires that the router would accept all routes, and that only it gets to their backends.
func (j *judge) checkRoutes(s *state) {
	for i, to := range s.routes {
		isDuplicate := func(other route) bool { return other.host == to.host && other.path == to.path }
		if j.router.refusesDuplicates && slices.ContainsFunc(s.routes[:i], isDuplicate) {
			j.report("two routes have %s%s, which their controller refuses", to.host, to.path)
		}

		service := s.services[to.service]
		if service == nil {
			continue
		}
		if needs := j.router.needs; needs != "" && to.annotations[needs] == "" && service.Annotations[needs] == "" {
			j.report("the controller of %s cannot reach Service %s without %s", to.host, to.service, needs)
		}
		for _, pod := range s.listBackends(service) {
			j.checkBackend(s, pod)
		}
	}
}

func (j *judge) checkBackend(s *state, pod *corev1.Pod) {
	if hook := pod.Spec.Containers[0].Lifecycle; j.router.drain > 0 && (hook == nil || hook.PreStop.Sleep.Seconds < j.router.drain) {
		j.report("%s stops before its load balancer has forgotten it", pod.Name)
	}

	stranger := &corev1.Pod{Labels: map[string]string{"app": "stranger"}}
	for _, port := range pod.Spec.Containers[0].Ports {
		if j.writesOneByOne && (!s.isIsolated(pod) || s.admits(stranger, pod, &port)) {
			j.report("any pod may connect to %s, past its route", pod.Name)
		}
	}
}

func (s *state) isIsolated(pod *corev1.Pod) bool {
	return slices.ContainsFunc(s.policies, func(p *networkingv1.NetworkPolicy) bool {
		return selects(&p.Spec.PodSelector, pod) && slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeIngress)
	})
}

// checkBypass requires that no plan publishes the Service behind a protected route.
func (s *session) checkBypass(ctx context.Context, p Project) {
	if !s.router.protects || p.Apps[0].Route == "" {
		return
	}

	bundle, err := s.buildBundle(p)
	if err == nil {
		i := slices.IndexFunc(bundle.Documents, func(d render.Document) bool { return d.Object.Key() == api.Service.Key(namespace, p.Apps[0].Service) })
		tree := bundle.Documents[i].Object.Tree()
		reference.Node{Value: tree}.Get("spec").SetText("type", "NodePort")
		bundle.Documents[i].Object, err = object.FromTree(tree)
	}
	if err == nil {
		_, err = apply.Compute(ctx, s.client, bundle, apply.Options{Release: p.FormatRelease(), Target: s.target, SkipCanaries: true})
	}

	if err == nil || diag.From(err)[0].Code != "UNENFORCED" || !strings.Contains(err.Error(), "publishes") {
		s.withJudge(func(j *judge) { j.report("a node port beside a protected route is not refused: %v", err) })
	}
}

// dropsRoute reports whether a version lacks a route that an earlier one has.
func (h History) dropsRoute() bool {
	lacks := func(a App) bool {
		return a.Route != "" && !slices.ContainsFunc(h[len(h)-1].Apps, func(b App) bool { return b.Route == a.Route })
	}
	return slices.ContainsFunc(h, func(p Project) bool { return slices.ContainsFunc(p.Apps, lacks) })
}

// renameRoutes makes each edit rename the routes too, which is otherwise rare.
func (s Sequence) renameRoutes() {
	for i := range s {
		p := s[i].Project.Clone()
		digest := crc32.ChecksumIEEE(fmt.Append(nil, p.Apps))
		for j, app := range p.Apps {
			if app.Route != "" {
				p.Apps[j].Route = fmt.Sprint(app.Route, "-", digest)
			}
		}
		s[i].Project = p
	}
}
