package lower

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

const (
	defaultDNS   = "kube-system/kube-dns"
	openShiftDNS = "openshift-dns/dns-default"
	dnsPort      = 53

	hintNameDNS = `name its Service in kubernetes.dns; for a resolver without one, such as that of EKS Auto Mode, also describe it: ` +
		`kubernetes: {dns: kube-system/dns, services: {kube-system/dns: {cidrs: [ADDRESS/32], ports: [53/UDP, 53]}}}`
)

// dnsNames are the names that distributions give the DNS Service, in the order in which they are tried.
var dnsNames = []string{defaultDNS, openShiftDNS, "kube-system/coredns", "kube-system/rke2-coredns-rke2-coredns"}

// usualDNS stands in for a Service that cannot be read.
var usualDNS = map[string]render.ForeignService{
	defaultDNS: {
		Selector: map[string]string{"k8s-app": "kube-dns"},
		Ports:    []render.ForeignPort{{Port: "53", Target: "53", Protocol: "UDP"}, {Port: "53", Target: "53", Protocol: "TCP"}},
	},
	openShiftDNS: {
		Selector: map[string]string{"dns.operator.openshift.io/daemonset-dns": "default"},
		Ports:    []render.ForeignPort{{Port: "53", Target: "5353", Protocol: "UDP"}, {Port: "53", Target: "5353", Protocol: "TCP"}},
	},
}

func parseServiceName(name string) object.Key {
	namespace, name, _ := strings.Cut(name, "/")
	return api.Service.Key(namespace, name)
}

// dnsFinder finds where the release's pods resolve names.
type dnsFinder struct {
	*compiler
	workloads    *workloadIndex
	ports        *portFinder
	services     *serviceLoader
	dependencies *edgeResolver
}

// findResolvers returns the rules that let every pod resolve names: one for the DNS
// Service, and one for a cache on the nodes if there is one. It returns nil after
// reporting an error.
func (f *dnsFinder) findResolvers() []egressRule {
	before := len(f.errs)
	service, isAssumed := f.findDNS()
	if service == nil {
		return nil
	}

	k := api.Service.Key(service.Namespace, service.Name)
	ports := slices.DeleteFunc(slices.Clone(service.Spec.Ports), func(p corev1.ServicePort) bool { return p.Port != dnsPort })
	if !slices.ContainsFunc(ports, func(p corev1.ServicePort) bool { return p.Protocol == corev1.ProtocolUDP }) {
		f.rejectDNS("the DNS Service " + service.Namespace + "/" + service.Name + " has no port 53/UDP")
		return nil
	}
	if len(f.workloads.findBackends(service)) > 0 && !f.isOfferedToAll(service) {
		f.reject(k, "give it an Offer with visibility public", "is the cluster's DNS Service, and the release's policies would close it to all other pods")
	}

	rules := []egressRule{{To: f.services.listPeers(k, service), Ports: f.ports.listPodPorts(service, ports)}}
	caches, isKnown := f.findNodeCaches(service)
	if len(caches) > 0 {
		both := []corev1.ServicePort{{Port: dnsPort, Protocol: corev1.ProtocolUDP}, {Port: dnsPort}}
		rules = append(rules, egressRule{To: caches, Ports: listTargetPorts(both)})
	}

	// Someone with more rights may have applied the release before.
	if !isKnown {
		applied := f.readAppliedResolvers()
		if isAssumed && len(applied) > 0 && leadsToNamespace(applied[0], service.Namespace) {
			rules[0] = applied[0]
		}
		rules = append(rules, applied[min(1, len(applied)):]...)
	}

	f.checkOwnResolvers(service, rules)
	if len(f.errs) > before {
		return nil
	}
	return rules
}

// findDNS returns the cluster's DNS Service, or nil after reporting an error.
func (f *dnsFinder) findDNS() (_ *corev1.Service, isAssumed bool) {
	names := dnsNames
	if f.Settings.DNS != "" {
		names = []string{f.Settings.DNS}
	}

	for _, name := range names {
		if _, isDescribed := f.services.described[name]; isDescribed || f.has(parseServiceName(name)) {
			return f.loadDNS(name), false
		}
	}
	if f.Facts.IsOffline() {
		return f.loadDNS(names[0]), false
	}

	var keys []object.Key
	for _, name := range names {
		keys = append(keys, parseServiceName(name))
	}

	found := f.Facts.FindDNS(keys, f.Settings.DNS == "")
	switch {
	case found.Value != nil:
		return found.Value, false
	case found.IsKnown():
		return f.reportMissingDNS(), false
	case f.Settings.DNS != "":
		return f.loadDNS(f.Settings.DNS), true
	}
	return f.assumeDNS(), true
}

// loadDNS returns a Service from the documents or the settings, or the usual one of that name.
func (f *dnsFinder) loadDNS(name string) *corev1.Service {
	k := parseServiceName(name)
	if f.services.needsCluster(k) {
		k = parseServiceName(defaultDNS)
	}
	if !f.services.loadService(k, k) {
		return nil
	}
	return access.Find[corev1.Service](f.state, k)
}

func (f *dnsFinder) assumeDNS() *corev1.Service {
	name := defaultDNS
	if f.Facts.IsOpenShift() {
		name = openShiftDNS
	}

	f.warn("you may not read the cluster's DNS Service, so it is unknown whether the policies leave DNS open; "+
		"if it is %s and the nodes have no cache, set kubernetes.dns to that, and otherwise describe it in kubernetes.services", name)
	return f.loadDNS(name)
}

// reportMissingDNS returns the usual Service for a cluster that has no DNS to cut off yet.
func (f *dnsFinder) reportMissingDNS() *corev1.Service {
	missing := "the DNS Service " + f.Settings.DNS + " does not exist"
	if f.Settings.DNS == "" {
		missing = "the cluster has no DNS Service with a usual name, such as " + defaultDNS
	}

	if f.Settings.DNS != "" || f.Facts.MayRunPods() {
		f.rejectDNS(missing)
		return nil
	}
	f.warn("%s; set kubernetes.dns before the cluster has nodes", missing)
	return f.loadDNS(defaultDNS)
}

func (f *dnsFinder) rejectDNS(reason string) {
	f.errs = append(f.errs, diag.Diagnostic{Code: codeCompile, Message: reason + ", so the policies would cut off DNS", Hint: hintNameDNS})
}

func (f *dnsFinder) isOfferedToAll(service *corev1.Service) bool {
	offer := access.FindOffer(f.state, service.Namespace, service.Name)
	return offer != nil && slices.Contains(offer.Spec.Visibility, "public")
}

// findNodeCaches returns where NodeLocal DNSCache answers. On the host network, it answers
// on its addresses, which include the DNS Service's untranslated one. Otherwise the network
// plugin redirects queries to its pods.
func (f *dnsFinder) findNodeCaches(dns *corev1.Service) (peers []peer, isKnown bool) {
	caches := f.Facts.ListNodeCaches()
	for _, cache := range caches.Value {
		for _, text := range slices.Concat(cache.Addresses, dns.Spec.ClusterIPs) {
			address, err := netip.ParseAddr(text)
			if err == nil && !slices.ContainsFunc(peers, func(p peer) bool { return holdsAddress(p, address) }) {
				peers = append(peers, peer{IPBlock: &networkingv1.IPBlock{CIDR: netip.PrefixFrom(address, address.BitLen()).String()}})
			}
		}
		if len(cache.Selector) > 0 {
			peers = append(peers, selectPods(cache.Namespace, cache.Selector))
		}
	}
	return peers, caches.IsKnown()
}

func holdsAddress(p peer, address netip.Addr) bool {
	if p.IPBlock == nil {
		return false
	}
	prefix, err := netip.ParsePrefix(p.IPBlock.CIDR)
	return err == nil && prefix.Contains(address)
}

// readAppliedDefault returns the default policy that one of the workloads has in the cluster, or the zero Object.
func (c *compiler) readAppliedDefault(workloads []workload) object.Object {
	if c.GetLive == nil {
		return object.Object{}
	}

	for _, w := range workloads {
		for _, k := range ListDefaultPolicyKeys(c.documents[c.index[w.key]].Object) {
			if o, err := c.GetLive(k); err == nil && IsDefaultPolicy(o) { // the plan reads it too, and reports an error
				return o
			}
		}
	}
	return object.Object{}
}

// readAppliedResolvers returns the rules for DNS that the release has in the cluster.
func (f *dnsFinder) readAppliedResolvers() []egressRule {
	o := f.readAppliedDefault(f.workloads.list())
	if o.IsZero() {
		return nil
	}

	applied, err := api.Decode[networkingv1.NetworkPolicy](o)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(applied.Spec.Egress), func(rule egressRule) bool { return !isResolverRule(rule) })
}

func leadsToNamespace(rule egressRule, namespace string) bool {
	selector := rule.To[0].NamespaceSelector
	return selector != nil && selector.MatchLabels[corev1.LabelMetadataName] == namespace
}

// isResolverRule keeps a rule that was added by hand from becoming part of the release.
func isResolverRule(rule egressRule) bool {
	isOtherPort := func(p port) bool {
		return p.EndPort != nil || !slices.Contains([]int32{dnsPort, 1053, 5353, 8053}, cmp.Or(p.Port, new(intstr.IntOrString)).IntVal)
	}
	isOtherPeer := func(p peer) bool { return p.IPBlock == nil && (p.PodSelector == nil || p.NamespaceSelector == nil) }
	return len(rule.To) > 0 && len(rule.Ports) > 0 && !slices.ContainsFunc(rule.Ports, isOtherPort) && !slices.ContainsFunc(rule.To, isOtherPeer)
}

// checkOwnResolvers reports the pods that use a resolver which they may not reach.
func (f *dnsFinder) checkOwnResolvers(dns *corev1.Service, rules []egressRule) {
	const hint = `declare the resolver as an external dependency on port 53/UDP, or remove dnsPolicy`

	isOpen := func(text string) bool {
		address, err := netip.ParseAddr(text)
		holds := func(rule egressRule) bool {
			return slices.ContainsFunc(rule.To, func(p peer) bool { return holdsAddress(p, address) })
		}
		return err != nil || address.IsLoopback() || slices.Contains(dns.Spec.ClusterIPs, text) || slices.ContainsFunc(rules, holds)
	}

	for _, w := range f.workloads.list() {
		hasOwn := w.spec.DNSPolicy == corev1.DNSNone && w.spec.DNSConfig != nil
		switch {
		case w.spec.HostNetwork || f.dependencies.declaresResolver(w):
		case w.spec.DNSPolicy == corev1.DNSDefault:
			f.reject(w.key, hint, "uses its node's resolver, so the policies would cut off its DNS")
		case !hasOwn || slices.ContainsFunc(w.spec.DNSConfig.Nameservers, isOpen):
		case len(dns.Spec.ClusterIPs) == 0:
			f.warn("the policies cut off the DNS of %s, unless its name server is the cluster's; %s", w.key, hint)
		default:
			f.reject(w.key, hint, "uses the name server %s, so the policies would cut off its DNS", strings.Join(w.spec.DNSConfig.Nameservers, ", "))
		}
	}
}
