package auth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
)

// SignNode signs a node's certificate request (PEM), of which it uses only the
// key and the IP addresses. The certificate lacks the server authentication
// usage: a node chooses its name and may share the API's address, so it could
// otherwise pass as the API. Callers of an agent use VerifyNode.
func (a *Authority) SignNode(name string, csr []byte) ([]byte, error) {
	r, err := ParseNodeRequest(csr)
	if err != nil {
		return nil, err
	}
	s := Subject{Name: NodePrefix + name, Groups: []string{GroupNodes}, Hosts: []string{name}, ClientOnly: true}
	for _, ip := range r.IPAddresses {
		if len(s.Hosts) < 16 {
			s.Hosts = append(s.Hosts, ip.String())
		}
	}
	return a.sign(s, r.PublicKey)
}

// ParseNodeRequest parses a PEM certificate request and validates its signature
// and key type.
func ParseNodeRequest(csr []byte) (*x509.CertificateRequest, error) {
	block, _ := pem.Decode(csr)
	if block == nil || block.Type != "CERTIFICATE REQUEST" {
		return nil, errors.New("certificate request: not PEM of type CERTIFICATE REQUEST")
	}
	r, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("certificate request: %w", err)
	}
	if err := r.CheckSignature(); err != nil {
		return nil, fmt.Errorf("certificate request: %w", err)
	}
	switch k := r.PublicKey.(type) {
	case *ecdsa.PublicKey:
		if k.Curve != elliptic.P256() && k.Curve != elliptic.P384() {
			return nil, errors.New("certificate request: the key must be ECDSA P-256 or P-384")
		}
	default:
		return nil, fmt.Errorf("certificate request: the key must be ECDSA, not %T", k)
	}
	return r, nil
}

// VerifyNode validates that one of roots issued cert to the named node.
func VerifyNode(cert *x509.Certificate, roots *x509.CertPool, node string) error {
	if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
		return err
	}
	if cert.Subject.CommonName != NodePrefix+node {
		return fmt.Errorf("the certificate belongs to %q, not to node %q", cert.Subject.CommonName, node)
	}
	return nil
}

// Fingerprint identifies a public key, given as a DER SubjectPublicKeyInfo.
func Fingerprint(publicKey []byte) string {
	sum := sha256.Sum256(publicKey)
	return hex.EncodeToString(sum[:])
}

// NodeKeys looks up the key that a node name is bound to; see cluster/registry.
type NodeKeys interface {
	NodeKey(name string) (fingerprint string, recorded bool)
}

// IsRevoked reports whether the key of cert has lost a node's name. A certificate
// from before names were bound is valid until the name is bound or deleted.
func IsRevoked(keys NodeKeys, node string, cert *x509.Certificate) bool {
	bound, recorded := keys.NodeKey(node)
	return recorded && bound != Fingerprint(cert.RawSubjectPublicKeyInfo)
}
