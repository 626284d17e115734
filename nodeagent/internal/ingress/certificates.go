package ingress

import (
	"crypto/tls"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/client-go/util/cert"
)

// SecretGetter reads a Secret.
type SecretGetter func(namespace, name string) (*corev1.Secret, error)

// loadCertificates returns the certificates by host; "" is any host. On a
// conflict the first Ingress wins.
func loadCertificates(list []*networkingv1.Ingress, get SecretGetter) (map[string]*tls.Certificate, []Warning) {
	byHost := map[string]*tls.Certificate{}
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
				hosts = []string{""}
			}
			for _, host := range hosts {
				if byHost[host] == nil {
					byHost[host] = &pair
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

func (p *Proxy) selectCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	certificates := p.config.Load().certificates
	for _, pattern := range hostPatterns(hello.ServerName) {
		if c := certificates[pattern]; c != nil {
			return c, nil
		}
	}
	return p.fallbackCertificate()
}
