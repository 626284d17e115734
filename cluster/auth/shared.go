package auth

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/writ-dev/writ/internal/atomicfile"
)

const (
	// servingName is the subject of every server's serving certificate, and
	// peerHost a name that each has.
	servingName = "writ-server"
	peerHost    = "kubernetes.default.svc"
)

// Shared is the files that all servers of a cluster have in common. Their holder
// controls the cluster.
type Shared struct {
	CA          []byte `json:"ca"`
	CAKey       []byte `json:"caKey"`
	NodeToken   []byte `json:"nodeToken"`
	SigningKeys []byte `json:"signingKeys"`
}

func (s *Shared) listFiles() map[string]*[]byte {
	return map[string]*[]byte{"ca.crt": &s.CA, "ca.key": &s.CAKey, "node.token": &s.NodeToken, "service-account.keys": &s.SigningKeys}
}

// ReadShared reads the shared files of a credentials directory.
func ReadShared(dir string) (s Shared, err error) {
	for name, content := range s.listFiles() {
		if *content, err = os.ReadFile(filepath.Join(dir, name)); err != nil {
			return s, fmt.Errorf("read credentials: %w", err)
		}
	}
	return s, nil
}

// Write prepares a credentials directory for Open.
func (s Shared) Write(dir string) error {
	if err := atomicfile.MkdirAll(dir, credentialDir); err != nil {
		return err
	}
	for name, content := range s.listFiles() {
		if err := WriteFile(filepath.Join(dir, name), *content); err != nil {
			return err
		}
	}
	return nil
}

// Shared reads this server's shared files.
func (c *Credentials) Shared() (Shared, error) { return ReadShared(c.o.Dir) }

// SetSigningKeys replaces the keys of service account tokens with another
// server's Shared.SigningKeys.
func (c *Credentials) SetSigningKeys(file []byte) error {
	s := c.signing
	s.mu.Lock()
	defer s.mu.Unlock()
	if have, _ := os.ReadFile(s.path); bytes.Equal(have, file) {
		return nil
	}
	if err := WriteFile(s.path, file); err != nil {
		return err
	}
	keys, err := readSigningKeys(s.path)
	if err == nil {
		s.keys = keys
	}
	return err
}

// ReloadSigningKeys is the part of Renew for the keys of service account tokens.
func (c *Credentials) ReloadSigningKeys() error { return c.signing.renew() }

// PeerTLS is the configuration with which a server calls the others.
func (c *Credentials) PeerTLS() *tls.Config {
	config := NewPeerTLS(c.authority.Pool())
	config.GetClientCertificate = c.NodeTLS().GetClientCertificate
	return config
}

// NewPeerTLS accepts any server of the cluster with that CA.
func NewPeerTLS(ca *x509.CertPool) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: ca, ServerName: peerHost, DynamicRecordSizingDisabled: true}
	// Earlier versions let nodes choose the host names in their certificates.
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if s.PeerCertificates[0].Subject.CommonName != servingName {
			return errors.New("the certificate is not a server's")
		}
		return nil
	}
	return config
}

// IsPeer reports whether a connection comes from a server of the cluster.
func IsPeer(s *tls.ConnectionState) bool {
	return s != nil && len(s.VerifiedChains) > 0 && s.PeerCertificates[0].Subject.CommonName == ServerUser
}

// Expiry returns when the first of the server's certificates expires, and when the CA does.
func (c *Credentials) Expiry() (certificate, ca time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	certificate = earlier(c.serving.Leaf.NotAfter, c.client.Leaf.NotAfter)
	if c.external != nil {
		certificate = earlier(certificate, c.external.Leaf.NotAfter)
	}
	return certificate, c.authority.cert.NotAfter
}

// ExternalExpiry returns when Options.CertFile expires, or zero without one.
func (c *Credentials) ExternalExpiry() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.external == nil {
		return time.Time{}
	}
	return c.external.Leaf.NotAfter
}
