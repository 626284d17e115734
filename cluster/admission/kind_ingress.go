package admission

import (
	"net/netip"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/protection"
)

var ingressStrategy = strategy{
	kind:     api.Ingress,
	validate: typed((*problems).validateIngress),
	status: typedUpdate(func(p *problems, n, _ *networkingv1.Ingress) {
		for i, a := range n.Status.LoadBalancer.Ingress {
			p.validateLoadBalancerAddress(api.IndexPath(".status.loadBalancer.ingress", i), a.IP, a.Hostname)
		}
	}),
	supported: `
spec.defaultBackend.service.*
spec.ingressClassName
spec.rules[].host
spec.rules[].http.paths[].backend.service.*
spec.rules[].http.paths[].path
spec.rules[].http.paths[].pathType
spec.tls[].*`,
	restrict: typed((*problems).restrictIngress),
	refusals: []refusal{
		{".spec.defaultBackend.resource", "", api.CodeUnsupported, "not supported by Writ: resource backends", "use a service backend"},
		{".spec.rules[].http.paths[].backend.resource", "", api.CodeUnsupported, "not supported by Writ: resource backends", "use a service backend"},
	},
}

func (p *problems) validateIngress(ingress *networkingv1.Ingress) {
	s := &ingress.Spec
	if len(s.Rules) == 0 && s.DefaultBackend == nil {
		p.add(api.CodeRequired, ".spec", "add rules or defaultBackend", "has no backend")
	}
	for _, namespace := range api.ListHostSharers(ingress) {
		if namespace != "*" {
			p.validateFormat(api.FieldPath(".metadata.annotations", api.AnnotationShareHosts), namespace, validation.IsDNS1123Label)
		}
	}
	if s.IngressClassName != nil {
		p.requireName(".spec.ingressClassName", *s.IngressClassName, validation.IsDNS1123Subdomain)
	}
	if s.DefaultBackend != nil {
		p.validateBackend(".spec.defaultBackend", s.DefaultBackend)
	}
	for i, t := range s.TLS {
		if t.SecretName != "" {
			p.validateFormat(api.IndexPath(".spec.tls", i)+".secretName", t.SecretName, validation.IsDNS1123Subdomain)
		}
		for j, h := range t.Hosts {
			p.validateHost(api.IndexPath(api.IndexPath(".spec.tls", i)+".hosts", j), h)
		}
	}
	for i, rule := range s.Rules {
		at := api.IndexPath(".spec.rules", i)
		if rule.Host != "" {
			p.validateHost(at+".host", rule.Host)
		}
		if rule.HTTP == nil {
			continue
		}
		if len(rule.HTTP.Paths) == 0 {
			p.required(at+".http.paths", "")
		}
		for j := range rule.HTTP.Paths {
			p.validateIngressPath(api.IndexPath(at+".http.paths", j), &rule.HTTP.Paths[j])
		}
	}
}

// restrictIngress rejects the protections that Writ's cluster would not enforce as written,
// and warns of certificates that it cannot issue.
func (p *problems) restrictIngress(ingress *networkingv1.Ingress) {
	_, found := protection.Read(ingress)
	for _, problem := range found {
		p.add(problem.Code, problem.Path, problem.Hint, "%s", problem.Message)
	}

	for _, entry := range api.ListRequestedTLS(ingress) {
		for _, host := range entry.Hosts {
			if failure := api.ExplainUnissuable(entry.SecretName, host); failure.Cause != "" {
				p.warn(CodeIneffectiveAnnotation, ".spec.tls", failure.Remedy, "%s", failure.Cause)
			}
		}
	}
}

func (p *problems) validateHost(at, h string) {
	if _, err := netip.ParseAddr(h); err == nil {
		p.add(api.CodeInvalid, at, "use a DNS name", "must not be an IP address")
		return
	}
	if strings.Contains(h, "*") {
		p.validateFormat(at, h, validation.IsWildcardDNS1123Subdomain)
		return
	}
	p.validateFormat(at, h, validation.IsDNS1123Subdomain)
}

func (p *problems) validateIngressPath(at string, route *networkingv1.HTTPIngressPath) {
	p.validateBackend(at+".backend", &route.Backend)
	if route.PathType == nil || *route.PathType == networkingv1.PathTypeImplementationSpecific && route.Path == "" {
		return
	}
	switch {
	case !strings.HasPrefix(route.Path, "/"):
		p.add(api.CodeInvalid, at+".path", "write /"+route.Path, "must begin with /")
	case *route.PathType == networkingv1.PathTypeImplementationSpecific:
	case strings.Contains(route.Path, "//") || strings.Contains(route.Path, "/./") || strings.Contains(route.Path, "/../") || strings.HasSuffix(route.Path, "/..") ||
		strings.HasSuffix(route.Path, "/.") || strings.Contains(strings.ToLower(route.Path), "%2f"):
		p.invalid(at+".path", "%q is not a normalized path", route.Path)
	}
}

func (p *problems) validateBackend(at string, b *networkingv1.IngressBackend) {
	p.requireOne(at, map[string]bool{"service": b.Service != nil, "resource": b.Resource != nil})
	if r := b.Resource; r != nil {
		p.requireName(at+".resource.kind", r.Kind, pathSegment)
		p.requireName(at+".resource.name", r.Name, pathSegment)
	}
	s := b.Service
	if s == nil {
		return
	}
	p.requireName(at+".service.name", s.Name, validation.IsDNS1123Label)
	switch {
	case s.Port.Name != "" && s.Port.Number != 0:
		p.add(api.CodeInvalid, at+".service.port", "keep one", "must not have both name and number")
	case s.Port.Name != "":
		p.validateFormat(at+".service.port.name", s.Port.Name, validation.IsValidPortName)
	case s.Port.Number == 0:
		p.add(api.CodeRequired, at+".service.port", "add name or number", "is required")
	default:
		p.portNumber(at+".service.port.number", int64(s.Port.Number))
	}
}
