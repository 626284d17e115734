package ingress

import (
	"cmp"
	"crypto/tls"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/client-go/util/cert"

	"github.com/writ-dev/writ/cluster/api"
)

// SecretGetter reads a Secret.
type SecretGetter func(namespace, name string) (*corev1.Secret, error)

// certificate is a key pair and the namespace that it is from.
type certificate struct {
	pair      *tls.Certificate
	namespace string
}

// loadCertificates returns the certificates by host pattern, in the order of list.
func loadCertificates(list []*networkingv1.Ingress, get SecretGetter) (map[string][]certificate, []Warning) {
	byHost := map[string][]certificate{}
	var warnings []Warning
	for _, in := range list {
		for _, t := range in.Spec.TLS {
			if t.SecretName == "" {
				continue
			}
			var pair tls.Certificate
			secret, err := get(in.Namespace, t.SecretName)
			if err == nil {
				pair, err = tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
			}
			if err != nil {
				warnings = append(warnings, Warning{in, "InvalidCertificate", fmt.Sprintf(
					"using a self-signed certificate instead of Secret %[1]s: %[2]v; create it with: kubectl -n %[3]s create secret tls %[1]s --cert FILE --key FILE",
					t.SecretName, err, in.Namespace)})
				continue
			}
			hosts := t.Hosts
			if len(hosts) == 0 {
				hosts = []string{api.AnyHost}
			}
			for _, host := range hosts {
				if !isDenied(in, host) {
					byHost[host] = append(byHost[host], certificate{&pair, in.Namespace})
				}
			}
		}
	}
	return byHost, warnings
}

func generateFallbackCertificate() (*tls.Certificate, error) {
	certPEM, keyPEM, err := cert.GenerateSelfSignedCertKey("writ-ingress.invalid", nil, nil)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	return &pair, err
}

// selectCertificate prefers the namespaces that may serve the host. Another's is
// used only if it is a wildcard certificate that is valid for the host.
func (p *Proxy) selectCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	config, patterns := p.config.Load(), hostPatterns(hello.ServerName)
	var foreign *tls.Certificate
	for _, pattern := range patterns {
		for _, c := range config.certificates[pattern] {
			if config.routes.users.mayServe(patterns, c.namespace) {
				return c.pair, nil
			}
			if pattern != api.AnyHost && c.pair.Leaf != nil && c.pair.Leaf.VerifyHostname(hello.ServerName) == nil {
				foreign = cmp.Or(foreign, c.pair)
			}
		}
	}
	if foreign != nil {
		return foreign, nil
	}
	return p.fallbackCertificate()
}
