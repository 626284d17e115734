package lower

import (
	"cmp"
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
		b.meshes[namespace] = b.findMeshes(namespace, b.workloads.byNamespace[namespace])
		b.addPolicy(policy{namespace: namespace, name: defaultPolicy + b.Release, egress: resolvers})
	}
	for _, e := range b.dependencies.edges {
		b.allowEdge(e, resolvers)
	}
	for _, d := range b.dependencies.unresolved {
		b.addPolicy(newEgressPolicy(b.state, d))
	}
	published := findPublishedPorts(b.documents)
	for o := range b.state.List("", api.Service.Kind, "") {
		if service := access.Find[corev1.Service](b.state, o.Key()); b.workloads.isServed(service) {
			b.allowReplicas(o.Key(), service)
			b.allowOffer(o.Key(), service)
			b.allowPublic(o.Key(), service, published[o.Key()])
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
func (w *policyWriter) addPolicy(p policy) {
	if p.pods == nil {
		w.admitMeshes(&p)
	} else {
		w.admitTunnels(&p)
	}

	spec := networkingv1.NetworkPolicySpec{PodSelector: metav1.LabelSelector{MatchLabels: labels.Merge(p.pods, w.selectRelease())}, Ingress: p.ingress, Egress: p.egress}
	if len(p.ingress) > 0 || p.pods == nil {
		spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeIngress)
	}
	if len(p.egress) > 0 {
		spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeEgress)
	}
	generate(w.compiler, p.cause, api.NetworkPolicy, &networkingv1.NetworkPolicy{ObjectMeta: w.buildMeta(p), Spec: spec})
}

func selectPods(namespace string, pods labels.Set) peer {
	return peer{
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: labels.Set{corev1.LabelMetadataName: namespace}},
		PodSelector:       &metav1.LabelSelector{MatchLabels: pods},
	}
}

// listPeers returns what is behind a Service. None is an error, since a rule
// without peers allows every destination. The selector is the Service's own; see narrowServices.
func (l *serviceLoader) listPeers(user object.Key, service *corev1.Service) (peers []peer) {
	k := api.Service.Key(service.Namespace, service.Name)
	if selectBackends(l.state, service) != nil {
		peers = append(peers, selectPods(service.Namespace, service.Spec.Selector))
	}
	described, _ := l.findDescription(k)
	for _, prefix := range described.CIDRs {
		peers = append(peers, peer{IPBlock: &networkingv1.IPBlock{CIDR: prefix.String()}})
	}
	if len(peers) == 0 {
		l.reject(user, suggestDescription(k, true), "%s has no selector, so a NetworkPolicy needs the addresses behind it", k)
	}
	return peers
}

// newEgressPolicy returns a Dependency's policy without its rules.
func newEgressPolicy(s access.State, d *api.Dependency) policy {
	return policy{
		cause: keyOf(d), namespace: d.Namespace, name: egressPolicy + d.Name,
		pods: selectWorkload(d.Spec.Consumer.Kind, d.Spec.Consumer.Name), consumer: access.NameConsumer(d), grants: listGrants(s, d),
	}
}

// ListEgressPolicyKeys returns the keys that the policy of a Dependency can have.
func ListEgressPolicyKeys(dependency object.Key) []object.Key {
	name := shorten(egressPolicy + dependency.Name)
	return []object.Key{api.NetworkPolicy.Key(dependency.Namespace, name), CiliumPolicyKind.Key(dependency.Namespace, name)}
}

// allowEdge adds the consumer's egress, and the provider's ingress if it is in the release.
func (b *policyBuilder) allowEdge(e edge, resolvers []egressRule) {
	p := newEgressPolicy(b.state, e.Dependency)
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
	if e.Key == apiService && b.Settings.Hosts == render.HostsCilium {
		b.addCiliumPolicy(p, []ciliumRule{{ToEntities: []string{"kube-apiserver"}, ToPorts: convertPorts(ports)}})
		return
	}

	peers := b.services.listPeers(p.cause, e.Service)
	if len(peers) == 0 {
		return
	}
	p.egress = []egressRule{{To: peers, Ports: ports}}
	b.addPolicy(p)

	provider := policy{cause: p.cause, name: ingressPolicy + e.Name + "." + e.Namespace, consumer: p.consumer}
	b.admit(provider, []peer{selectPods(e.Namespace, p.pods)}, e.Service, e.Ports)
}

// admit completes and adds the policy that opens ports of a Service's backends to some
// peers, or to every source if there are none. Backends that give a named port different
// numbers get a policy each.
func (b *policyBuilder) admit(p policy, from []peer, service *corev1.Service, wanted []corev1.ServicePort) {
	backends := b.workloads.findBackends(service)
	all := b.ports.listPodPorts(service, wanted)
	if len(backends) == 0 || len(all) == 0 {
		return
	}

	p.namespace = service.Namespace
	differs := func(w workload) bool { return len(b.ports.listBackendPorts(w, service, wanted)) != len(all) }
	if !slices.ContainsFunc(backends, differs) {
		p.pods = selectBackends(b.state, service)
		p.ingress = []ingressRule{{From: from, Ports: all}}
		b.addPolicy(p)
		return
	}

	for _, w := range backends {
		if ports := b.ports.listBackendPorts(w, service, wanted); len(ports) > 0 {
			own := p
			own.name += "." + w.formatName()
			own.pods = labels.Merge(service.Spec.Selector, w.selectPods())
			own.ingress = []ingressRule{{From: from, Ports: ports}}
			b.addPolicy(own)
		}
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
		replicas := labels.Set(service.Spec.Selector)
		if len(backends) > 1 {
			replicas = labels.Merge(replicas, w.selectPods())
		}
		b.addPolicy(policy{
			cause: k, namespace: k.Namespace, name: selfPolicy + k.Name + "." + w.formatName(), pods: w.selectPods(),
			ingress: []ingressRule{{From: []peer{selectPods(k.Namespace, w.selectPods())}, Ports: ports}},
			egress:  []egressRule{{To: []peer{selectPods(k.Namespace, replicas)}, Ports: ports}},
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

// FindDefaultPolicyKey returns the key of the policy that isolates the pods of another generated one.
func FindDefaultPolicyKey(policy object.Object) object.Key {
	return api.NetworkPolicy.Key(policy.Namespace(), shorten(defaultPolicy+policy.Meta().Labels[labelRelease]))
}

// FindPolicyRelease returns the release that a generated policy is labeled with.
func FindPolicyRelease(policy object.Object) string { return policy.Meta().Labels[labelRelease] }

// IsRolloutPolicyKey is IsRolloutPolicy for an entry of a release's inventory.
func IsRolloutPolicyKey(k object.Key) bool {
	return k == api.NetworkPolicy.Key(k.Namespace, k.Name) && strings.HasPrefix(k.Name, rolloutPolicy)
}

// IsPolicyOf reports whether a generated policy belongs to the release of a labeled workload.
func IsPolicyOf(policy, workload object.Object) bool {
	return IsPolicy(policy) && policy.Namespace() == workload.Namespace() && policy.Meta().Labels[labelRelease] == FindRelease(workload)
}
