package ingress

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func TestOtherNamespacesDoNotGetAHost(t *testing.T) {
	for name, c := range map[string]struct{ rule, share, denied, want, warnings string }{
		"a wildcard":               {rule: "*.example|Prefix|/|blue"},
		"a rule without a host":    {rule: "|Prefix|/|blue"},
		"a default backend":        {rule: "blue.example|Prefix|/|blue"},
		"a wildcard, shared":       {rule: "*.example|Prefix|/|blue", share: "blue", want: "blue"},
		"the host, shared":         {rule: "shop.example|Prefix|/login|blue", share: "*", want: "blue"},
		"the host, as once stored": {rule: "shop.example|Prefix|/login|blue", want: "blue", warnings: "SharedHost SharedHost"},
		"the host, denied":         {rule: "shop.example|Prefix|/login|blue", denied: "shop.example", warnings: "HostDenied"},
	} {
		t.Run(name, func(t *testing.T) {
			blue, green := newIngress("older", c.rule), newIngress("shop", "shop.example|Prefix|/cart|green")
			blue.Namespace, blue.Annotations, blue.Spec.DefaultBackend = "blue", map[string]string{api.AnnotationDeniedHosts: c.denied}, toService("default")
			green.Annotations = map[string]string{api.AnnotationShareHosts: c.share}
			table, warnings := buildRoutes([]*networkingv1.Ingress{blue, green})
			if got, _ := table.findRoute("shop.example", "/login"); got.backend.Service != c.want {
				t.Errorf("/login goes to %q, want %q", got.backend.Service, c.want)
			}
			if got, _ := table.findRoute("shop.example", "/cart"); got.backend.Service != "green" {
				t.Errorf("/cart goes to %q", got.backend.Service)
			}
			var reasons []string
			for _, w := range warnings {
				reasons = append(reasons, w.Reason)
			}
			if got := strings.Join(reasons, " "); got != c.warnings {
				t.Errorf("warnings %q, want %q", got, c.warnings)
			}
		})
	}
}

func TestCertificatesFollowHosts(t *testing.T) {
	own, foreign := new(tls.Certificate), &tls.Certificate{Leaf: &x509.Certificate{DNSNames: []string{"*.apps.example"}}}
	routes, _ := buildRoutes([]*networkingv1.Ingress{newIngress("shop", "shop.example|Prefix|/|web", "a.apps.example|Prefix|/|web", "a.test|Prefix|/|web", "plain.other|Prefix|/|web")})
	p := New(Options{})
	fallback, _ := p.fallbackCertificate()
	certificates := map[string][]certificate{api.AnyHost: {{foreign, "blue"}}, "*.example": {{foreign, "blue"}, {own, "d"}}, "*.apps.example": {{foreign, "blue"}}, "*.test": {{foreign, "blue"}}}
	p.config.Store(&config{routes: routes, certificates: certificates})
	for host, want := range map[string]*tls.Certificate{"shop.example": own, "a.apps.example": foreign, "a.test": fallback, "plain.other": fallback, "unowned.other": foreign} {
		if got, err := p.selectCertificate(&tls.ClientHelloInfo{ServerName: host}); got != want {
			t.Errorf("%s gets the wrong certificate, %v", host, err)
		}
	}
}
