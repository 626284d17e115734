package server

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/mail"
	"net/url"
	"os"

	"github.com/writ-dev/writ/cluster/internal/issuance"
)

// ACMEOptions name the authority that issues the certificates of Ingresses. They should be
// the same on all servers. The zero value turns issuance off.
type ACMEOptions struct {
	// Directory is the URL of the authority's ACME directory. Setting it accepts the
	// authority's terms of service.
	Directory string
	// Email is an optional contact for the account.
	Email string
	// CAFile has the CA certificates that verify Directory. The default is the system's.
	CAFile string
}

// loadAuthority validates the options. Its errors name the command-line flags.
func (o ACMEOptions) loadAuthority() (issuance.Authority, error) {
	authority := issuance.Authority{Directory: o.Directory, Email: o.Email}
	if o == (ACMEOptions{}) {
		return authority, nil
	}

	if u, err := url.Parse(o.Directory); err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil {
		return authority, errors.New("--acme-directory needs an https URL without a password, such as https://acme-v02.api.letsencrypt.org/directory")
	}
	if address, err := mail.ParseAddress(o.Email); o.Email != "" && (err != nil || address.Address != o.Email) {
		return authority, fmt.Errorf("--acme-email: %q is not an address such as admin@example.com", o.Email)
	}
	if o.CAFile == "" {
		return authority, nil
	}

	pem, err := os.ReadFile(o.CAFile)
	if err != nil {
		return authority, fmt.Errorf("--acme-ca-file: %w", err)
	}
	authority.Roots = x509.NewCertPool()
	if !authority.Roots.AppendCertsFromPEM(pem) {
		return authority, fmt.Errorf("--acme-ca-file: %s has no PEM certificate", o.CAFile)
	}
	return authority, nil
}
