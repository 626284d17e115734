package lower

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

type (
	peer        = networkingv1.NetworkPolicyPeer
	port        = networkingv1.NetworkPolicyPort
	ingressRule = networkingv1.NetworkPolicyIngressRule
	egressRule  = networkingv1.NetworkPolicyEgressRule
)

// policy is a NetworkPolicy for some of the release's pods.
type policy struct {
	cause           object.Key
	namespace, name string
	pods            labels.Set
	ingress         []ingressRule
	egress          []egressRule
	consumer        string
	grants          []grant
	// meshes is the value of annotationMeshes.
	meshes string
}

func (c *compiler) buildPolicies() {
	if len(c.workloads) == 0 {
		return
	}
	resolvers := c.findResolvers()
	if resolvers == nil {
		return
	}
	for o := range c.state.List(api.NetworkPolicy.Group, api.NetworkPolicy.Kind, "") {
		c.warn("%s narrows declared access on Writ's cluster, but can only widen it on Kubernetes", o.Key())
	}
	c.meshes = map[string][]string{}
	for _, namespace := range c.listNamespaces() {
		c.meshes[namespace] = c.findMeshes(namespace)
		c.addPolicy(policy{namespace: namespace, name: defaultPolicy + c.Release, egress: resolvers})
	}
	for _, e := range c.edges {
		c.allowEdge(e, resolvers)
	}
	for _, d := range c.unresolved {
		c.addPolicy(c.newEgressPolicy(d))
	}
	published := c.findPublishedPorts()
	for o := range c.state.List("", api.Service.Kind, "") {
		if service := access.Find[corev1.Service](c.state, o.Key()); c.isServed(service) {
			c.allowReplicas(o.Key(), service)
			c.allowOffer(o.Key(), service)
			c.allowPublic(o.Key(), service, published[o.Key()])
			c.allowCallers(o.Key(), service, published[o.Key()])
		}
	}
	for o := range c.state.List(api.Group, api.OfferKind.Kind, "") {
		if service := access.Find[corev1.Service](c.state, api.Service.Key(o.Namespace(), o.Name())); !c.isServed(service) {
			c.warn("%s admits no other release: on Kubernetes, its Service and its workload must be in its release", o.Key())
		}
	}
	c.allowHostPorts()
	c.allowCallersToWorkloads()
}

// isServed reports whether a Service, which may be nil, is in the release and leads to its pods.
func (c *compiler) isServed(service *corev1.Service) bool {
	if service == nil || !c.has(api.Service.Key(service.Namespace, service.Name)) {
		return false
	}
	return len(service.Spec.Ports) > 0 && len(c.findBackends(service)) > 0
}

// These start the names of the generated policies.
const (
	defaultPolicy  = "writ-default-"
	egressPolicy   = "writ-egress-"
	ingressPolicy  = "writ-ingress-"
	selfPolicy     = "writ-self-"
	offerPolicy    = "writ-offer-"
	publicPolicy   = "writ-public-"
	hostPortPolicy = "writ-hostport-"
	routesPolicy   = "writ-routes-"
	callerPolicy   = "writ-caller-"
	scrapePolicy   = "writ-scrape-"
	rolloutPolicy  = "writ-rollout-"
)

func (c *compiler) buildMeta(p policy) metav1.ObjectMeta {
	meta := metav1.ObjectMeta{Namespace: p.namespace, Name: shorten(p.name), Labels: c.selectRelease(), Annotations: map[string]string{}}
	if p.consumer != "" {
		meta.Annotations[AnnotationConsumer] = p.consumer
	}
	if dependency, isEgress := strings.CutPrefix(p.name, egressPolicy); isEgress && meta.Name != p.name {
		meta.Annotations[annotationDependency] = dependency
	}
	if p.meshes != "" {
		meta.Annotations[annotationMeshes] = p.meshes
	}
	if len(p.grants) > 0 {
		text, _ := json.Marshal(p.grants) // strings always encode
		meta.Annotations[annotationGrants] = string(text)
	}
	return meta
}

// addPolicy selects only the release's pods, because a policy isolates what it selects.
func (c *compiler) addPolicy(p policy) {
	if p.pods == nil {
		c.admitMeshes(&p)
	} else {
		c.admitTunnels(&p)
	}

	spec := networkingv1.NetworkPolicySpec{PodSelector: metav1.LabelSelector{MatchLabels: labels.Merge(p.pods, c.selectRelease())}, Ingress: p.ingress, Egress: p.egress}
	if len(p.ingress) > 0 || p.pods == nil {
		spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeIngress)
	}
	if len(p.egress) > 0 {
		spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeEgress)
	}
	generate(c, p.cause, api.NetworkPolicy, &networkingv1.NetworkPolicy{ObjectMeta: c.buildMeta(p), Spec: spec})
}

func selectPods(namespace string, pods labels.Set) peer {
	return peer{
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: labels.Set{corev1.LabelMetadataName: namespace}},
		PodSelector:       &metav1.LabelSelector{MatchLabels: pods},
	}
}

// listPeers returns what is behind a Service. None is an error, since a rule
// without peers allows every destination. The selector is the Service's own; see narrowServices.
func (c *compiler) listPeers(user object.Key, service *corev1.Service) (peers []peer) {
	k := api.Service.Key(service.Namespace, service.Name)
	if c.selectBackends(service) != nil {
		peers = append(peers, selectPods(service.Namespace, service.Spec.Selector))
	}
	described, _ := c.findDescription(k)
	for _, prefix := range described.CIDRs {
		peers = append(peers, peer{IPBlock: &networkingv1.IPBlock{CIDR: prefix.String()}})
	}
	if len(peers) == 0 {
		c.reject(user, suggestDescription(k, true), "%s has no selector, so a NetworkPolicy needs the addresses behind it", k)
	}
	return peers
}

// newEgressPolicy returns a Dependency's policy without its rules.
func (c *compiler) newEgressPolicy(d *api.Dependency) policy {
	return policy{
		cause: keyOf(d), namespace: d.Namespace, name: egressPolicy + d.Name,
		pods: selectWorkload(d.Spec.Consumer.Kind, d.Spec.Consumer.Name), consumer: access.NameConsumer(d), grants: c.listGrants(d),
	}
}

// ListEgressPolicyKeys returns the keys that the policy of a Dependency can have.
func ListEgressPolicyKeys(dependency object.Key) []object.Key {
	name := shorten(egressPolicy + dependency.Name)
	return []object.Key{api.NetworkPolicy.Key(dependency.Namespace, name), CiliumPolicyKind.Key(dependency.Namespace, name)}
}

// allowEdge adds the consumer's egress, and the provider's ingress if it is in the release.
func (c *compiler) allowEdge(e edge, resolvers []egressRule) {
	p := c.newEgressPolicy(e.Dependency)
	if len(e.External) > 0 {
		c.allowExternal(p, e.External, resolvers)
		return
	}

	ports := c.listPodPorts(e.Service, e.Ports)
	if len(ports) == 0 {
		c.warn("%s stays closed, because %s leads to none of its ports", p.cause, e.Key)
		return
	}
	if e.Key == apiService && c.Settings.Hosts == render.HostsCilium {
		c.addCiliumPolicy(p, []ciliumRule{{ToEntities: []string{"kube-apiserver"}, ToPorts: convertPorts(ports)}})
		return
	}

	peers := c.listPeers(p.cause, e.Service)
	if len(peers) == 0 {
		return
	}
	p.egress = []egressRule{{To: peers, Ports: ports}}
	c.addPolicy(p)

	provider := policy{cause: p.cause, name: ingressPolicy + e.Name + "." + e.Namespace, consumer: p.consumer}
	c.admit(provider, []peer{selectPods(e.Namespace, p.pods)}, e.Service, e.Ports)
}

// admit completes and adds the policy that opens ports of a Service's backends to some
// peers, or to every source if there are none. Backends that give a named port different
// numbers get a policy each.
func (c *compiler) admit(p policy, from []peer, service *corev1.Service, wanted []corev1.ServicePort) {
	backends := c.findBackends(service)
	all := c.listPodPorts(service, wanted)
	if len(backends) == 0 || len(all) == 0 {
		return
	}

	p.namespace = service.Namespace
	differs := func(w workload) bool { return len(c.listBackendPorts(w, service, wanted)) != len(all) }
	if !slices.ContainsFunc(backends, differs) {
		p.pods = c.selectBackends(service)
		p.ingress = []ingressRule{{From: from, Ports: all}}
		c.addPolicy(p)
		return
	}

	for _, w := range backends {
		if ports := c.listBackendPorts(w, service, wanted); len(ports) > 0 {
			own := p
			own.name += "." + w.formatName()
			own.pods = labels.Merge(service.Spec.Selector, w.selectPods())
			own.ingress = []ingressRule{{From: from, Ports: ports}}
			c.addPolicy(own)
		}
	}
}

// allowReplicas lets each workload behind a Service reach its own pods.
func (c *compiler) allowReplicas(k object.Key, service *corev1.Service) {
	backends := c.findBackends(service)
	for _, w := range backends {
		ports := c.listBackendPorts(w, service, service.Spec.Ports)
		if len(ports) == 0 {
			continue
		}

		// The Service's address works for a workload only if no other is behind it.
		replicas := labels.Set(service.Spec.Selector)
		if len(backends) > 1 {
			replicas = labels.Merge(replicas, w.selectPods())
		}
		c.addPolicy(policy{
			cause: k, namespace: k.Namespace, name: selfPolicy + k.Name + "." + w.formatName(), pods: w.selectPods(),
			ingress: []ingressRule{{From: []peer{selectPods(k.Namespace, w.selectPods())}, Ports: ports}},
			egress:  []egressRule{{To: []peer{selectPods(k.Namespace, replicas)}, Ports: ports}},
		})
	}
}
