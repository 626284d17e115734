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

// findResolvers returns the rules that let every pod resolve names: one for the DNS
// Service, and one for a cache on the nodes if there is one. It returns nil after
// reporting an error.
func (c *compiler) findResolvers() []egressRule {
	before := len(c.errs)
	service, isAssumed := c.findDNS()
	if service == nil {
		return nil
	}

	k := api.Service.Key(service.Namespace, service.Name)
	ports := slices.DeleteFunc(slices.Clone(service.Spec.Ports), func(p corev1.ServicePort) bool { return p.Port != dnsPort })
	if !slices.ContainsFunc(ports, func(p corev1.ServicePort) bool { return p.Protocol == corev1.ProtocolUDP }) {
		c.rejectDNS("the DNS Service " + service.Namespace + "/" + service.Name + " has no port 53/UDP")
		return nil
	}
	if len(c.findBackends(service)) > 0 && !c.isOfferedToAll(service) {
		c.reject(k, "give it an Offer with visibility public", "is the cluster's DNS Service, and the release's policies would close it to all other pods")
	}

	rules := []egressRule{{To: c.listPeers(k, service), Ports: c.listPodPorts(service, ports)}}
	caches, isKnown := c.findNodeCaches(service)
	if len(caches) > 0 {
		both := []corev1.ServicePort{{Port: dnsPort, Protocol: corev1.ProtocolUDP}, {Port: dnsPort}}
		rules = append(rules, egressRule{To: caches, Ports: listTargetPorts(both)})
	}

	// Someone with more rights may have applied the release before.
	if !isKnown {
		applied := c.readAppliedResolvers()
		if isAssumed && len(applied) > 0 && leadsToNamespace(applied[0], service.Namespace) {
			rules[0] = applied[0]
		}
		rules = append(rules, applied[min(1, len(applied)):]...)
	}

	c.checkOwnResolvers(service, rules)
	if len(c.errs) > before {
		return nil
	}
	return rules
}

// findDNS returns the cluster's DNS Service, or nil after reporting an error.
func (c *compiler) findDNS() (_ *corev1.Service, isAssumed bool) {
	names := dnsNames
	if c.Settings.DNS != "" {
		names = []string{c.Settings.DNS}
	}

	for _, name := range names {
		if _, isDescribed := c.Settings.Services[name]; isDescribed || c.has(parseServiceName(name)) {
			return c.loadDNS(name), false
		}
	}
	if c.Facts.IsOffline() {
		return c.loadDNS(names[0]), false
	}

	var keys []object.Key
	for _, name := range names {
		keys = append(keys, parseServiceName(name))
	}

	found := c.Facts.FindDNS(keys, c.Settings.DNS == "")
	switch {
	case found.Value != nil:
		return found.Value, false
	case found.IsKnown():
		return c.reportMissingDNS(), false
	case c.Settings.DNS != "":
		return c.loadDNS(c.Settings.DNS), true
	}
	return c.assumeDNS(), true
}

// loadDNS returns a Service from the documents or the settings, or the usual one of that name.
func (c *compiler) loadDNS(name string) *corev1.Service {
	k := parseServiceName(name)
	if c.needsCluster(k) {
		k = parseServiceName(defaultDNS)
	}
	if !c.loadService(k, k) {
		return nil
	}
	return access.Find[corev1.Service](c.state, k)
}

func (c *compiler) assumeDNS() *corev1.Service {
	name := defaultDNS
	if c.Facts.IsOpenShift() {
		name = openShiftDNS
	}

	c.warn("you may not read the cluster's DNS Service, so it is unknown whether the policies leave DNS open; "+
		"if it is %s and the nodes have no cache, set kubernetes.dns to that, and otherwise describe it in kubernetes.services", name)
	return c.loadDNS(name)
}

// reportMissingDNS returns the usual Service for a cluster that has no DNS to cut off yet.
func (c *compiler) reportMissingDNS() *corev1.Service {
	missing := "the DNS Service " + c.Settings.DNS + " does not exist"
	if c.Settings.DNS == "" {
		missing = "the cluster has no DNS Service with a usual name, such as " + defaultDNS
	}

	if c.Settings.DNS != "" || c.Facts.MayRunPods() {
		c.rejectDNS(missing)
		return nil
	}
	c.warn("%s; set kubernetes.dns before the cluster has nodes", missing)
	return c.loadDNS(defaultDNS)
}

func (c *compiler) rejectDNS(reason string) {
	c.errs = append(c.errs, diag.Diagnostic{Code: codeCompile, Message: reason + ", so the policies would cut off DNS", Hint: hintNameDNS})
}

func (c *compiler) isOfferedToAll(service *corev1.Service) bool {
	offer := access.FindOffer(c.state, service.Namespace, service.Name)
	return offer != nil && slices.Contains(offer.Spec.Visibility, "public")
}

// findNodeCaches returns where NodeLocal DNSCache answers. On the host network, it answers
// on its addresses, which include the DNS Service's untranslated one. Otherwise the network
// plugin redirects queries to its pods.
func (c *compiler) findNodeCaches(dns *corev1.Service) (peers []peer, isKnown bool) {
	caches := c.Facts.ListNodeCaches()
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

// readAppliedDefault returns the release's default policy in the cluster, or the zero Object.
func (c *compiler) readAppliedDefault(namespace string) object.Object {
	if c.GetLive == nil {
		return object.Object{}
	}

	o, err := c.GetLive(api.NetworkPolicy.Key(namespace, shorten(defaultPolicy+c.Release)))
	if err != nil || !IsDefaultPolicy(o) {
		return object.Object{} // the plan reads it too, and reports the error
	}
	return o
}

// readAppliedResolvers returns the rules for DNS that the release has in the cluster.
func (c *compiler) readAppliedResolvers() []egressRule {
	o := c.readAppliedDefault(c.listNamespaces()[0])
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
func (c *compiler) checkOwnResolvers(dns *corev1.Service, rules []egressRule) {
	const hint = `declare the resolver as an external dependency on port 53/UDP, or remove dnsPolicy`

	isOpen := func(text string) bool {
		address, err := netip.ParseAddr(text)
		holds := func(rule egressRule) bool {
			return slices.ContainsFunc(rule.To, func(p peer) bool { return holdsAddress(p, address) })
		}
		return err != nil || address.IsLoopback() || slices.Contains(dns.Spec.ClusterIPs, text) || slices.ContainsFunc(rules, holds)
	}

	for _, namespace := range c.listNamespaces() {
		for _, w := range c.workloads[namespace] {
			hasOwn := w.spec.DNSPolicy == corev1.DNSNone && w.spec.DNSConfig != nil
			switch {
			case w.spec.HostNetwork || c.declaresResolver(w):
			case w.spec.DNSPolicy == corev1.DNSDefault:
				c.reject(w.key, hint, "uses its node's resolver, so the policies would cut off its DNS")
			case !hasOwn || slices.ContainsFunc(w.spec.DNSConfig.Nameservers, isOpen):
			case len(dns.Spec.ClusterIPs) == 0:
				c.warn("the policies cut off the DNS of %s, unless its name server is the cluster's; %s", w.key, hint)
			default:
				c.reject(w.key, hint, "uses the name server %s, so the policies would cut off its DNS", strings.Join(w.spec.DNSConfig.Nameservers, ", "))
			}
		}
	}
}

// declaresResolver reports whether a workload has a Dependency on any port 53.
func (c *compiler) declaresResolver(w workload) bool {
	isExternal := func(t api.ExternalTarget) bool { return t.AllPorts || slices.Contains(t.Ports, dnsPort) }
	isService := func(p corev1.ServicePort) bool { return p.Port == dnsPort }
	isUnresolved := func(d *api.Dependency) bool { return access.ConsumerKey(d) == w.key }

	return slices.ContainsFunc(c.unresolved, isUnresolved) || slices.ContainsFunc(c.edges, func(e edge) bool {
		return access.ConsumerKey(e.Dependency) == w.key && (slices.ContainsFunc(e.External, isExternal) || slices.ContainsFunc(e.Ports, isService))
	})
}
