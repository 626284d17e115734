// Package validity explains certificates that have expired or are not valid yet.
// Every message names the clock, because a wrong one has the same effect.
package validity

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// ErrRejected matches the errors of Explain that are about the caller's own certificate.
var ErrRejected = errors.New("certificate is outside its validity period")

// Check returns an error that begins with a verb, unless cert is valid at now.
func Check(cert *x509.Certificate, now time.Time) error {
	if now.Before(cert.NotBefore) {
		return fmt.Errorf("is not valid until %s, and this machine's clock shows %s", formatTime(cert.NotBefore), formatTime(now))
	}
	if now.After(cert.NotAfter) {
		return fmt.Errorf("expired at %s, and this machine's clock shows %s", formatTime(cert.NotAfter), formatTime(now))
	}
	return nil
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Explain gives the error of a TLS connection a cause and a remedy, if the validity
// period of a certificate is at fault. own is the client certificate, or nil.
func Explain(err error, own *x509.Certificate) error {
	if err == nil {
		return nil
	}
	const restart = "a Writ server or agent renews its certificate at a restart"
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		switch cause := Check(invalid.Cert, time.Now()); {
		case cause == nil:
		case invalid.Cert.IsCA:
			return &explained{fmt.Sprintf("its CA %v; check this clock, since the CA cannot be renewed", cause), err}
		default:
			return &explained{fmt.Sprintf("its certificate %v; check the clocks of both machines, then renew it: %s", cause, restart), err}
		}
	}
	const remedy = "a server keeps admin.kubeconfig current in its data directory, and " + restart
	op, _ := errors.AsType[*net.OpError](err)
	connected := (op == nil || op.Op != "dial") && !errors.As(err, new(x509.UnknownAuthorityError)) && !errors.As(err, new(x509.HostnameError))
	// In TLS 1.3 a rejection comes after the handshake, often as a closed connection.
	if own != nil && connected {
		if cause := Check(own, time.Now()); cause != nil {
			text := fmt.Sprintf("the client certificate of %q %v; check the clock, or replace the certificate: %s (%v)", own.Subject.CommonName, cause, remedy, err)
			return &explained{text, errors.Join(err, ErrRejected)}
		}
	}
	// crypto/tls does not export the type of a received alert.
	if op != nil && op.Op == "remote error" && op.Err.Error() == "tls: expired certificate" {
		text := "it rejected this machine's certificate as expired or not valid yet; check the clocks of both machines, or replace the certificate: " + remedy
		return &explained{text, errors.Join(err, ErrRejected)}
	}
	return err
}

// explained replaces the text of an error.
type explained struct {
	text  string
	cause error
}

func (e *explained) Error() string { return e.text }
func (e *explained) Unwrap() error { return e.cause }
