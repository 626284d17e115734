package auth

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
)

// CertificateGeneration returns the [Subject.Generation] of a certificate.
func CertificateGeneration(cert *x509.Certificate) string { return cert.Subject.SerialNumber }

// AdminGeneration returns the generation in which this server issues the
// administrator's certificate.
func (c *Credentials) AdminGeneration() string {
	c.adminMu.Lock()
	defer c.adminMu.Unlock()
	return c.adminGeneration
}

// SetAdminGeneration replaces the administrator's key, certificate and kubeconfig,
// unless they are of that generation. After an error, AdminGeneration is unchanged.
func (c *Credentials) SetAdminGeneration(generation string) error {
	c.adminMu.Lock()
	defer c.adminMu.Unlock()

	previous := c.adminGeneration
	c.adminGeneration = generation
	err := c.refreshAdminKubeconfig()
	if err != nil {
		c.adminGeneration = previous
	}
	return err
}

// IsOwnAdmin reports whether cert is the one in this server's administrator's kubeconfig.
func (c *Credentials) IsOwnAdmin(cert *x509.Certificate) bool {
	c.adminMu.Lock()
	defer c.adminMu.Unlock()

	block, _ := pem.Decode([]byte(c.admin.certificate))
	return block != nil && bytes.Equal(block.Bytes, cert.Raw)
}

// readAdminGeneration returns the generation of the stored certificate. A missing or
// damaged one has none, and is issued again.
func readAdminGeneration(dir string) string {
	pair, err := readPair(filepath.Join(dir, "admin.crt"), filepath.Join(dir, "admin.key"))
	if err != nil {
		return ""
	}

	cert, _, err := parsePair(pair)
	if err != nil {
		return ""
	}
	return CertificateGeneration(cert)
}
