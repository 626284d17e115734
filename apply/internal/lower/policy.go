package lower

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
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
	pods            metav1.LabelSelector
	ingress         []ingressRule
	egress          []egressRule
	consumer        string
	grants          []grant
	// implied is the api.AnnotationImplied of its Dependency.
	implied string
	// meshes is the value of annotationMeshes.
	meshes string
}

// policyBuilder decides which policies a release needs.
type policyBuilder struct {
	*policyWriter
	workloads    *workloadIndex
	ports        *portFinder
	services     *serviceLoader
	dependencies *edgeResolver
}

func (b *policyBuilder) buildPolicies() {
	if len(b.workloads.byNamespace) == 0 {
		return
	}
	dns := &dnsFinder{b.compiler, b.workloads, b.ports, b.services, b.dependencies}
	resolvers := dns.findResolvers()
	if resolvers == nil {
		return
	}
	for o := range b.state.List(api.NetworkPolicy.Group, api.NetworkPolicy.Kind, "") {
		b.warn("%s narrows declared access on Writ's cluster, but can only widen it on Kubernetes", o.Key())
	}
	for _, namespace := range b.workloads.listNamespaces() {
		b.meshes[namespace] = b.findMeshes(b.workloads.byNamespace[namespace])
	}
	for _, w := range b.workloads.list() {
		b.addPolicy(policy{cause: w.key, namespace: w.key.Namespace, name: defaultPolicy + w.formatName(), pods: w.selector, egress: resolvers})
	}
	for _, e := range b.dependencies.edges {
		b.allowEdge(e, resolvers)
	}
	for _, d := range b.dependencies.unresolved {
		b.addPolicy(b.newEgressPolicy(d))
	}
	published := findPublishedPorts(b.documents)
	for o := range b.state.List("", api.Service.Kind, "") {
		if service := access.Find[corev1.Service](b.state, o.Key()); b.workloads.isServed(service) {
			b.allowReplicas(o.Key(), service)
			b.allowOffer(o.Key(), service)
			b.allowPublic(o.Key(), service, published[o.Key()])
			b.allowRouters(o.Key(), service, published[o.Key()])
			b.allowCallers(o.Key(), service, published[o.Key()])
		}
	}
	for o := range b.state.List(api.Group, api.OfferKind.Kind, "") {
		if service := access.Find[corev1.Service](b.state, api.Service.Key(o.Namespace(), o.Name())); !b.workloads.isServed(service) {
			b.warn("%s admits no other release: on Kubernetes, its Service and its workload must be in its release", o.Key())
		}
	}
	b.allowHostPorts()
	b.allowCallersToWorkloads()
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

// policyWriter adds policies to the documents, with the rules that service meshes need.
type policyWriter struct {
	*compiler
	// meshes has the service meshes of the workloads, by namespace.
	meshes map[string][]string
}

func (w *policyWriter) buildMeta(p policy) metav1.ObjectMeta {
	meta := metav1.ObjectMeta{Namespace: p.namespace, Name: shorten(p.name), Labels: w.selectRelease(), Annotations: map[string]string{}}
	meta.Labels[LabelReaches] = findReachedNamespace(p)
	if p.consumer != "" {
		meta.Annotations[AnnotationConsumer] = p.consumer
	}
	if dependency, isEgress := strings.CutPrefix(p.name, egressPolicy); isEgress && meta.Name != p.name {
		meta.Annotations[annotationDependency] = dependency
	}
	if p.implied != "" {
		meta.Annotations[api.AnnotationImplied] = p.implied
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

// LabelReaches has the namespace whose pods a generated policy lets its own connect to, if it is
// that of a Dependency, and is otherwise empty. The plans of that namespace select by it.
const LabelReaches = "writ.dev/reaches"

func findReachedNamespace(p policy) string {
	if p.consumer == "" || len(p.egress) == 0 || len(p.egress[0].To) == 0 || p.egress[0].To[0].NamespaceSelector == nil {
		return ""
	}
	return p.egress[0].To[0].NamespaceSelector.MatchLabels[corev1.LabelMetadataName]
}

// ListCallerSelectors returns the label selectors for the policies that may lead to some namespaces.
// The policies of earlier releases lack LabelReaches.
func ListCallerSelectors(namespaces []string) []string {
	return []string{LabelReaches + " in (" + strings.Join(namespaces, ",") + ")", labelRelease + ",!" + LabelReaches}
}

// addPolicy selects only the release's pods, because a policy isolates what it selects.
func (w *policyWriter) addPolicy(p policy) {
	isDefault := strings.HasPrefix(p.name, defaultPolicy)
	if isDefault {
		w.admitMeshes(&p)
	} else {
		w.admitTunnels(&p)
	}

	spec := networkingv1.NetworkPolicySpec{PodSelector: p.pods, Ingress: p.ingress, Egress: p.egress}
	if len(p.ingress) > 0 || isDefault {
		spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeIngress)
	}
	if len(p.egress) > 0 {
		spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeEgress)
	}
	generate(w.compiler, p.cause, api.NetworkPolicy, &networkingv1.NetworkPolicy{ObjectMeta: w.buildMeta(p), Spec: spec})
}

func selectPods(namespace string, pods labels.Set) peer {
	return selectPeer(namespace, selectLabels(pods))
}

func selectPeer(namespace string, pods metav1.LabelSelector) peer {
	return peer{NamespaceSelector: new(selectLabels(labels.Set{corev1.LabelMetadataName: namespace})), PodSelector: &pods}
}

// listPeers returns what is behind a Service. None is an error, since a rule
// without peers allows every destination. The selector is the Service's own; see narrowServices.
func (l *serviceLoader) listPeers(user object.Key, service *corev1.Service) (peers []peer) {
	k := api.Service.Key(service.Namespace, service.Name)
	if selectsPods(service) {
		peers = append(peers, selectPods(service.Namespace, service.Spec.Selector))
	}
	described, _ := l.findDescription(k)
	for _, prefix := range described.CIDRs {
		peers = append(peers, peer{IPBlock: &networkingv1.IPBlock{CIDR: prefix.String()}})
	}
	if len(peers) == 0 && k == apiService && l.GetService != nil {
		return l.listAPIPeers(user)
	}
	if len(peers) == 0 {
		l.reject(user, suggestDescription(k, true), "%s has no selector, so a NetworkPolicy needs the addresses behind it", k)
	}
	return peers
}

// listAPIPeers returns the addresses that the API servers have now.
func (l *serviceLoader) listAPIPeers(user object.Key) (peers []peer) {
	all := l.Facts.List(api.EndpointSlice, apiService.Namespace)
	for _, o := range all.Value {
		if o.Meta().Labels[discoveryv1.LabelServiceName] != apiService.Name {
			continue
		}
		for _, text := range (reference.Node{Value: o.Tree()}).Texts("endpoints.addresses") {
			if address, err := netip.ParseAddr(text); err == nil {
				peers = append(peers, peer{IPBlock: &networkingv1.IPBlock{CIDR: netip.PrefixFrom(address, address.BitLen()).String()}})
			}
		}
	}

	if !all.IsKnown() {
		l.reject(user, suggestDescription(apiService, true), "you may not read the addresses of %s, which a NetworkPolicy needs", apiService)
	} else if len(peers) == 0 {
		l.warn("%s stays closed, because %s has no addresses", user, apiService)
	}
	return peers
}

// newEgressPolicy returns a Dependency's policy without its rules.
func (b *policyBuilder) newEgressPolicy(d *api.Dependency) policy {
	return policy{
		cause: keyOf(d), namespace: d.Namespace, name: egressPolicy + d.Name, pods: b.workloads.byKey[access.ConsumerKey(d)].selector,
		consumer: access.NameConsumer(d), grants: listGrants(b.state, d), implied: d.Annotations[api.AnnotationImplied],
	}
}

// ListEgressPolicyKeys returns the keys that the policy of a Dependency can have.
func ListEgressPolicyKeys(dependency object.Key) []object.Key {
	name := shorten(egressPolicy + dependency.Name)
	return []object.Key{api.NetworkPolicy.Key(dependency.Namespace, name), CiliumPolicyKind.Key(dependency.Namespace, name)}
}

// allowEdge adds the consumer's egress, and the provider's ingress if it is in the release.
func (b *policyBuilder) allowEdge(e edge, resolvers []egressRule) {
	p := b.newEgressPolicy(e.Dependency)
	if len(e.External) > 0 {
		external := &externalBuilder{b.policyWriter, resolvers}
		external.allowExternal(p, e.External)
		return
	}

	ports := b.ports.listPodPorts(e.Service, e.Ports)
	if len(ports) == 0 {
		b.warn("%s stays closed, because %s leads to none of its ports", p.cause, e.Key)
		return
	}
	if e.Key == apiService && b.services.namesAPIAsEntity() {
		b.addCiliumPolicy(p, []ciliumRule{{ToEntities: []string{"kube-apiserver"}, ToPorts: convertPorts(ports)}})
		return
	}

	peers := b.services.listPeers(p.cause, e.Service)
	if len(peers) == 0 {
		return
	}
	p.egress = []egressRule{{To: peers, Ports: append(ports, b.ports.listFuturePorts(e.Service, e.Ports, ports)...)}}
	b.addPolicy(p)

	provider := policy{cause: p.cause, name: ingressPolicy + e.Name + "." + e.Namespace, consumer: p.consumer}
	b.admit(provider, b.workloads.byKey[access.ConsumerKey(e.Dependency)].listPeers(), e.Service, e.Ports)
}

// admit completes and adds the policy that opens ports of a Service's backends to some peers, or
// to every source if there are none. Each backend gets a policy, since the Service's selector
// alone may match the pods of other releases.
func (b *policyBuilder) admit(p policy, from []peer, service *corev1.Service, wanted []corev1.ServicePort) {
	var own []policy
	p.namespace = service.Namespace
	for _, w := range b.workloads.findBackends(service) {
		if ports := b.ports.listBackendPorts(w, service, wanted); len(ports) > 0 {
			next := p
			next.name += "." + w.formatName()
			next.pods = addLabels(w.selector, service.Spec.Selector)
			next.ingress = []ingressRule{{From: from, Ports: ports}}
			own = append(own, next)
		}
	}

	if len(own) == 1 {
		own[0].name = p.name
	}
	for _, next := range own {
		b.addPolicy(next)
	}
}

// allowReplicas lets each workload behind a Service reach its own pods.
func (b *policyBuilder) allowReplicas(k object.Key, service *corev1.Service) {
	backends := b.workloads.findBackends(service)
	for _, w := range backends {
		ports := b.ports.listBackendPorts(w, service, service.Spec.Ports)
		if len(ports) == 0 {
			continue
		}

		// The Service's address works for a workload only if no other is behind it.
		replicas := selectLabels(service.Spec.Selector)
		if slices.ContainsFunc(backends, func(other workload) bool { return other.key != w.key && other.isLongRunning() }) {
			replicas = addLabels(w.selector, service.Spec.Selector)
		}
		b.addPolicy(policy{
			cause: k, namespace: k.Namespace, name: selfPolicy + k.Name + "." + w.formatName(), pods: w.selector,
			ingress: []ingressRule{{From: w.listPeers(), Ports: ports}},
			egress:  []egressRule{{To: []peer{selectPeer(k.Namespace, replicas)}, Ports: ports}},
		})
	}
}

// annotationDependency has the name of a Dependency if its policy's name is shortened.
const annotationDependency = "writ.dev/dependency-name"

// FindDependencyName is the inverse of ListEgressPolicyKeys. It returns "" for other objects.
func FindDependencyName(policy object.Object) string {
	name, isEgress := strings.CutPrefix(policy.Name(), egressPolicy)
	if !isEgress || !IsPolicy(policy) {
		return ""
	}
	return cmp.Or(policy.Meta().Annotations[annotationDependency], name)
}

// ListDefaultPolicyKeys returns the keys that the default policy of a workload can have. Earlier
// releases had one for all pods with a release's label.
func ListDefaultPolicyKeys(workload object.Object) []object.Key {
	keys := []object.Key{api.NetworkPolicy.Key(workload.Namespace(), shorten(defaultPolicy+formatWorkloadName(workload.Key())))}
	if release := FindRelease(workload); release != "" {
		keys = append(keys, api.NetworkPolicy.Key(workload.Namespace(), shorten(defaultPolicy+release)))
	}
	return keys
}

// FindDefaultPolicy returns the policy among objects that isolates a workload, or the zero Object.
func FindDefaultPolicy(objects map[object.Key]object.Object, workload object.Object) object.Object {
	if listPodLabels(workload) == nil {
		return object.Object{}
	}

	for _, k := range ListDefaultPolicyKeys(workload) {
		if IsDefaultPolicy(objects[k]) {
			return objects[k]
		}
	}
	return object.Object{}
}

// FindPolicyRelease returns the release that a generated policy is labeled with.
func FindPolicyRelease(policy object.Object) string { return policy.Meta().Labels[labelRelease] }

// IsRolloutPolicyKey is IsRolloutPolicy for an entry of a release's inventory.
func IsRolloutPolicyKey(k object.Key) bool {
	return k == api.NetworkPolicy.Key(k.Namespace, k.Name) && strings.HasPrefix(k.Name, rolloutPolicy)
}
