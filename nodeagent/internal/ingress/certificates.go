package ingress

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
			secret, err := getTLSSecret(in, t, get)
			if err == nil {
				pair, err = tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
			}
			if apierrors.IsNotFound(err) && api.RequestsCertificates(in) {
				continue // the server reports on its issuance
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

// getTLSSecret falls back on the Secret that had an entry's automatic certificate before a
// change of its name, which the server has yet to follow.
func getTLSSecret(in *networkingv1.Ingress, t networkingv1.IngressTLS, get SecretGetter) (*corev1.Secret, error) {
	secret, err := get(in.Namespace, t.SecretName)
	if err == nil {
		return secret, nil
	}

	for name, hosts := range api.ReadCertificateStatus(in).Issued {
		if name == t.SecretName || !slices.ContainsFunc(t.Hosts, func(host string) bool { return slices.Contains(hosts, host) }) {
			continue
		}
		if former, formerErr := get(in.Namespace, name); formerErr == nil {
			return former, nil
		}
	}
	return nil, err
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
	if found := p.config.Load().findCertificate(hello.ServerName); found != nil {
		return found, nil
	}
	return p.fallbackCertificate()
}

// findCertificate prefers a certificate that is valid for the host, of a namespace that may
// serve it. Another namespace's is used only if it is valid for the host. It may return nil.
func (c *config) findCertificate(host string) *tls.Certificate {
	patterns := hostPatterns(host)
	var mismatched, foreign *tls.Certificate
	for _, pattern := range patterns {
		for _, candidate := range c.certificates[pattern] {
			mayServe := c.routes.users.mayServe(patterns, candidate.namespace)
			isValid := isValidFor(candidate.pair, host)
			switch {
			case mayServe && isValid:
				return candidate.pair
			case mayServe:
				mismatched = cmp.Or(mismatched, candidate.pair)
			case isValid && pattern != api.AnyHost:
				foreign = cmp.Or(foreign, candidate.pair)
			}
		}
	}
	return cmp.Or(mismatched, foreign)
}

func isValidFor(pair *tls.Certificate, host string) bool {
	return pair != nil && pair.Leaf != nil && pair.Leaf.VerifyHostname(host) == nil
}
