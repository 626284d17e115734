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
	"k8s.io/apimachinery/pkg/util/intstr"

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
}

func (c *compiler) buildPolicies() {
	if len(c.workloads) == 0 {
		return
	}
	dns := c.findDNS()
	if dns == nil {
		return
	}
	for o := range c.state.List(api.NetworkPolicy.Group, api.NetworkPolicy.Kind, "") {
		c.warn("%s narrows declared access on Writ's cluster, but can only widen it on Kubernetes", o.Key())
	}
	resolver := egressRule{To: c.listPeers(api.Service.Key(dns.Namespace, dns.Name), dns), Ports: listTargetPorts(dns.Spec.Ports)}
	for _, namespace := range c.listNamespaces() {
		c.addPolicy(policy{namespace: namespace, name: defaultPolicy + c.Release, egress: []egressRule{resolver}})
	}
	for _, e := range c.edges {
		c.allowEdge(e, resolver)
	}
	for _, d := range c.unresolved {
		c.addPolicy(c.newEgressPolicy(d))
	}
	published := c.findPublishedPorts()
	for o := range c.state.List("", api.Service.Kind, "") {
		if service := access.Find[corev1.Service](c.state, o.Key()); service != nil && len(service.Spec.Ports) > 0 && len(c.findBackends(service)) > 0 {
			c.allowReplicas(o.Key(), service)
			c.allowOffer(o.Key(), service)
			c.allowPublic(o.Key(), service, published[o.Key()])
		}
	}
	for o := range c.state.List(api.Group, api.OfferKind.Kind, "") {
		if !c.has(api.NetworkPolicy.Key(o.Namespace(), shorten(offerPolicy+o.Name()))) {
			c.warn("%s admits no other release: on Kubernetes, its Service and its workload must be in its release", o.Key())
		}
	}
	c.allowHostPorts()
	c.warn("Kubernetes enforces these policies only if its network plugin supports them, and any other NetworkPolicy can only widen access. " +
		"It does not enforce: who may set a pod's labels or mount a binding Secret, per-pod DNS, start: ready, or the end of open connections. " +
		"There are no identity tokens, usage counts or refusal records")
}

const defaultPolicy, offerPolicy, egressPolicy = "writ-default-", "writ-offer-", "writ-egress-"

func (c *compiler) buildMeta(p policy) metav1.ObjectMeta {
	meta := metav1.ObjectMeta{Namespace: p.namespace, Name: shorten(p.name), Labels: c.selectRelease(), Annotations: map[string]string{}}
	if p.consumer != "" {
		meta.Annotations[AnnotationConsumer] = p.consumer
	}
	if len(p.grants) > 0 {
		text, _ := json.Marshal(p.grants) // strings always encode
		meta.Annotations[annotationGrants] = string(text)
	}
	return meta
}

// addPolicy selects only the release's pods, because a policy isolates what it selects.
func (c *compiler) addPolicy(p policy) {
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

// listTargetPorts returns the pods' ports, which are what policies see.
func listTargetPorts(ports []corev1.ServicePort) (targets []port) {
	for _, p := range ports {
		if p.TargetPort.IntVal == 0 && p.TargetPort.StrVal == "" {
			p.TargetPort = intstr.FromInt32(p.Port)
		}
		protocol := cmp.Or(p.Protocol, corev1.ProtocolTCP)
		if !slices.ContainsFunc(targets, func(t port) bool { return *t.Port == p.TargetPort && *t.Protocol == protocol }) {
			targets = append(targets, port{Protocol: &protocol, Port: &p.TargetPort})
		}
	}
	return targets
}

// listPeers returns what is behind a Service. None is an error, since a rule
// without peers allows every destination.
func (c *compiler) listPeers(user object.Key, service *corev1.Service) (peers []peer) {
	k := api.Service.Key(service.Namespace, service.Name)
	if pods := c.selectBackends(service); pods != nil {
		peers = append(peers, selectPods(service.Namespace, pods))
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
	return []object.Key{api.NetworkPolicy.Key(dependency.Namespace, name), ciliumKind.Key(dependency.Namespace, name)}
}

// allowEdge adds the consumer's egress, and the provider's ingress if it is in the release.
func (c *compiler) allowEdge(e edge, resolver egressRule) {
	p, ports := c.newEgressPolicy(e.Dependency), listTargetPorts(e.Ports)
	switch {
	case len(e.External) > 0:
		c.allowExternal(p, e.External, resolver)
	case len(ports) == 0:
		c.warn("%s stays closed, because %s leads to none of its ports", p.cause, e.Key)
	case e.Key == apiService && c.Settings.Hosts == render.HostsCilium:
		c.addCiliumPolicy(p, []ciliumRule{{ToEntities: []string{"kube-apiserver"}, ToPorts: convertPorts(ports)}})
	default:
		if p.egress = []egressRule{{To: c.listPeers(p.cause, e.Service), Ports: ports}}; len(p.egress[0].To) == 0 {
			return
		}
		c.addPolicy(p)
		if len(c.findBackends(e.Service)) > 0 {
			c.addPolicy(policy{
				cause: p.cause, namespace: e.Key.Namespace, name: "writ-ingress-" + e.Name + "." + e.Namespace, consumer: p.consumer,
				pods: c.selectBackends(e.Service), ingress: []ingressRule{{From: []peer{selectPods(e.Namespace, p.pods)}, Ports: ports}},
			})
		}
	}
}

// allowReplicas lets each workload behind a Service reach its own pods.
func (c *compiler) allowReplicas(k object.Key, service *corev1.Service) {
	ports := listTargetPorts(service.Spec.Ports)
	for _, w := range c.findBackends(service) {
		pods := selectWorkload(w.key.Kind, w.key.Name)
		c.addPolicy(policy{
			cause: k, namespace: k.Namespace, name: "writ-self-" + k.Name + "." + strings.ToLower(w.key.Kind) + "-" + w.key.Name, pods: pods,
			ingress: []ingressRule{{From: []peer{selectPods(k.Namespace, pods)}, Ports: ports}},
			egress:  []egressRule{{To: []peer{selectPods(k.Namespace, labels.Merge(service.Spec.Selector, pods))}, Ports: ports}},
		})
	}
}
