package admission

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
)

var serviceStrategy = strategy{
	kind:     api.Service,
	name:     validation.IsDNS1123Label,
	defaults: inSpec(defaultService),
	validate: typed((*problems).validateService),
	update: typedUpdate(func(p *problems, n, o *corev1.Service) {
		if n.Spec.ClusterIP != "" && o.Spec.ClusterIP != "" {
			p.fixed(".spec.clusterIP", n.Spec.ClusterIP, o.Spec.ClusterIP)
		}
		if n.Spec.Type == corev1.ServiceTypeLoadBalancer && o.Spec.Type == n.Spec.Type {
			p.fixed(".spec.loadBalancerClass", n.Spec.LoadBalancerClass, o.Spec.LoadBalancerClass)
		}
	}),
	status: typedUpdate(func(p *problems, s, _ *corev1.Service) {
		const at = ".status.loadBalancer.ingress"
		addresses := s.Status.LoadBalancer.Ingress
		p.forbidIf(len(addresses) > 0 && s.Spec.Type != corev1.ServiceTypeLoadBalancer, at, "unless type is LoadBalancer")
		for i, a := range addresses {
			p.validateLoadBalancerAddress(api.IndexPath(at, i), a.IP, a.Hostname)
		}
	}),
	supported: `
spec.allocateLoadBalancerNodePorts = true
spec.clusterIP
spec.clusterIPs[]
spec.externalName
spec.externalTrafficPolicy
spec.internalTrafficPolicy = Cluster
spec.ipFamilies[] = IPv4
spec.ipFamilyPolicy = SingleStack PreferDualStack
spec.loadBalancerClass
spec.ports[].appProtocol
spec.ports[].name
spec.ports[].nodePort
spec.ports[].port
spec.ports[].protocol = TCP UDP
spec.ports[].targetPort
spec.publishNotReadyAddresses
spec.selector.*
spec.sessionAffinity = None
spec.trafficDistribution
spec.type`,
	refusals: []refusal{
		{".spec.externalIPs", "", api.CodeUnsupported, "not supported by Writ: external IPs could take over other addresses", "use type NodePort"},
	},
	restrict: typed((*problems).restrictService),
	warnings: warnService,
}

func warnService(w *warnings, o object.Object) {
	s, err := api.Decode[corev1.Service](o)
	if err != nil {
		return
	}

	if len(s.Spec.Selector) == 0 && s.Spec.Type != corev1.ServiceTypeExternalName {
		w.add(CodeNoEndpoints, ".spec.selector", "a Service without a selector leads only to pods that its Endpoints name by targetRef")
	}
	if s.Spec.TrafficDistribution != nil {
		w.add(codeNotEnforced, ".spec.trafficDistribution", "has no effect on Writ's cluster, which uses the pods of all nodes")
	}
	if s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal {
		w.add(codeNotEnforced, ".spec.externalTrafficPolicy", "has no effect on Writ's cluster, where pods see the node as the source")
	}
}

func defaultService(spec tree) {
	spec.fill("type", "ClusterIP")
	spec.fill("sessionAffinity", "None")
	if spec["type"] != "ExternalName" {
		spec.init("internalTrafficPolicy", "Cluster")
		spec.init("ipFamilies", []any{"IPv4"})
		spec.init("ipFamilyPolicy", "SingleStack")
	}
	if spec["type"] == "NodePort" || spec["type"] == "LoadBalancer" {
		spec.fill("externalTrafficPolicy", "Cluster")
	}
	if spec["type"] == "LoadBalancer" {
		spec.init("allocateLoadBalancerNodePorts", true)
	}
	if ip, ok := spec["clusterIP"].(string); ok && ip != "" {
		spec.init("clusterIPs", []any{ip})
	}
	for _, p := range spec.list("ports") {
		p.fill("protocol", "TCP")
		if p.has("port") {
			p.fill("targetPort", p["port"])
		}
	}
}

// The range of node ports, as in Kubernetes.
const (
	firstNodePort = 30000
	lastNodePort  = 32767
)

func (p *problems) validateService(service *corev1.Service) {
	s := &service.Spec
	p.validateLabels(".spec.selector", s.Selector)
	headless := s.ClusterIP == corev1.ClusterIPNone
	switch {
	case s.Type == corev1.ServiceTypeExternalName:
		p.requireName(".spec.externalName", strings.TrimSuffix(s.ExternalName, "."), validation.IsDNS1123Subdomain)
		p.forbidIf(len(s.IPFamilies) > 0, ".spec.ipFamilies", "with type ExternalName")
		p.forbidIf(s.IPFamilyPolicy != nil, ".spec.ipFamilyPolicy", "with type ExternalName")
		if s.ClusterIP != "" {
			p.add(api.CodeImmutable, ".spec.clusterIP", "remove it", "must not be set with type ExternalName")
		}
	case len(s.Ports) == 0 && !headless:
		p.add(api.CodeRequired, ".spec.ports", "add the port that clients use", "must have a port")
	}
	if headless && (s.Type == corev1.ServiceTypeNodePort || s.Type == corev1.ServiceTypeLoadBalancer) {
		p.add(api.CodeInvalid, ".spec.clusterIP", "remove it", "a Service of type %s cannot be headless", s.Type)
	}
	if value, ok := service.Annotations[api.AnnotationStableAddress]; ok && value != "true" {
		p.invalid(api.FieldPath(".metadata.annotations", api.AnnotationStableAddress), `must be "true", got %q`, value)
	}
	if s.ClusterIP != "" && !headless {
		p.validateIP(".spec.clusterIP", s.ClusterIP)
	}
	if len(s.ClusterIPs) > 0 && s.ClusterIPs[0] != s.ClusterIP {
		p.invalid(".spec.clusterIPs", "must begin with clusterIP %q", s.ClusterIP)
	}
	if len(s.ExternalIPs) > 0 {
		p.warn(CodeDeprecated, ".spec.externalIPs", "use type: LoadBalancer", "is deprecated, and some clusters ignore it")
	}
	for i, ip := range s.ExternalIPs {
		p.validateIP(api.IndexPath(".spec.externalIPs", i), ip)
	}
	for i, c := range s.LoadBalancerSourceRanges {
		p.validateCIDR(api.IndexPath(".spec.loadBalancerSourceRanges", i), strings.TrimSpace(c))
	}
	if t := s.TrafficDistribution; t != nil && !slices.Contains(distributions, *t) {
		p.add(api.CodeUnsupported, ".spec.trafficDistribution", "use "+phrase.JoinOr(distributions), "%q is not allowed", *t)
	}
	p.validateExternalAccess(s)
	p.validateServicePorts(s)
}

// distributions are the ways to choose among the endpoints of a Service, of which
// PreferClose is the old name of one.
//
//lint:ignore SA1019 Kubernetes still accepts the old name.
var distributions = []string{corev1.ServiceTrafficDistributionPreferSameZone, corev1.ServiceTrafficDistributionPreferSameNode, corev1.ServiceTrafficDistributionPreferClose}

func (p *problems) validateServicePorts(s *corev1.ServiceSpec) {
	names := map[string]bool{}
	for i, port := range s.Ports {
		at := api.IndexPath(".spec.ports", i)
		switch {
		case port.Name == "" && len(s.Ports) > 1:
			p.required(at+".name", "name every port of a multi-port Service")
		case port.Name != "" && names[port.Name]:
			p.add(api.CodeDuplicate, at+".name", "use a unique name", "duplicate value %s", port.Name)
		case port.Name != "":
			p.validateFormat(at+".name", port.Name, validation.IsDNS1123Label)
		}
		names[port.Name] = true
		p.portNumber(at+".port", int64(port.Port))
		switch t := port.TargetPort; {
		case t.Type == intstr.Int && t.IntVal != port.Port:
			p.portNumber(at+".targetPort", int64(t.IntVal))
		case t.Type == intstr.String && t.StrVal != "":
			p.validateFormat(at+".targetPort", t.StrVal, validation.IsValidPortName)
		}
		p.validateOptional(at+".appProtocol", deref(port.AppProtocol), content.IsLabelKey)
		if port.NodePort == 0 {
			continue
		}
		if slices.ContainsFunc(s.Ports[:i], func(o corev1.ServicePort) bool { return o.NodePort == port.NodePort && o.Protocol == port.Protocol }) {
			p.duplicate(at+".nodePort", port.NodePort)
		}
		if s.Type != corev1.ServiceTypeNodePort && s.Type != corev1.ServiceTypeLoadBalancer {
			p.add(api.CodeImmutable, at+".nodePort", "use type: NodePort, or remove it", "must not be set with type %s", cmp.Or(string(s.Type), "ClusterIP"))
		} else {
			p.portNumber(at+".nodePort", int64(port.NodePort))
		}
	}
}

func (p *problems) validateExternalAccess(s *corev1.ServiceSpec) {
	if s.Type == corev1.ServiceTypeLoadBalancer {
		p.forbidIf(s.HealthCheckNodePort != 0 && s.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal, ".spec.healthCheckNodePort", "unless externalTrafficPolicy is Local")
		p.validateOptional(".spec.loadBalancerClass", deref(s.LoadBalancerClass), content.IsLabelKey)
		return
	}

	const unless = "unless type is LoadBalancer"
	p.forbidIf(s.HealthCheckNodePort != 0, ".spec.healthCheckNodePort", unless)
	p.forbidIf(s.LoadBalancerClass != nil, ".spec.loadBalancerClass", unless)
	p.forbidIf(s.AllocateLoadBalancerNodePorts != nil, ".spec.allocateLoadBalancerNodePorts", unless)
	p.forbidIf(len(s.LoadBalancerSourceRanges) > 0, ".spec.loadBalancerSourceRanges", unless)
	p.forbidIf(s.ExternalTrafficPolicy != "" && s.Type != corev1.ServiceTypeNodePort && len(s.ExternalIPs) == 0, ".spec.externalTrafficPolicy", unless+" or NodePort")
}

func (p *problems) validateLoadBalancerAddress(at, ip, hostname string) {
	if ip != "" {
		p.validateIP(at+".ip", ip)
	}
	if hostname != "" {
		p.validateHost(at+".hostname", hostname)
	}
}

func (p *problems) restrictService(s *corev1.Service) {
	if strings.Contains(s.Spec.ClusterIP, ":") {
		p.invalid(".spec.clusterIP", "%q is not an IPv4 address", s.Spec.ClusterIP)
	}
	if len(s.Spec.ClusterIPs) > 1 {
		p.add(api.CodeUnsupported, ".spec.clusterIPs", "keep one", "not supported by Writ yet: more than one address")
	}
	for i, port := range s.Spec.Ports {
		if n := port.NodePort; n != 0 && (n < firstNodePort || n > lastNodePort) {
			p.invalid(api.IndexPath(".spec.ports", i)+".nodePort", "must be between %d and %d, got %d", firstNodePort, lastNodePort, n)
		}
	}
}
