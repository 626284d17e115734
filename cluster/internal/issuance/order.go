package issuance

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/crypto/acme"
	"k8s.io/client-go/util/keyutil"
)

// orderTimeout bounds one attempt to get a certificate.
const orderTimeout = 5 * time.Minute

// challengeError says that the authority could not confirm a host.
type challengeError struct {
	host, detail string
	// unpreparedNode is the address of a node that did not answer the leader either, or "".
	unpreparedNode string
}

func (e *challengeError) Error() string {
	return "the authority could not confirm " + e.host + ": " + e.detail
}

// order gets a certificate with a new key.
func (a *account) order(ctx context.Context, hosts []string) (*keyPair, error) {
	client, err := a.connect(ctx)
	if err != nil {
		return nil, err
	}

	order, err := client.AuthorizeOrder(ctx, acme.DomainIDs(hosts...))
	if err != nil {
		return nil, err
	}
	for _, url := range order.AuthzURLs {
		if err := proveHost(ctx, client, url); err != nil {
			return nil, err
		}
	}
	if _, err := client.WaitOrder(ctx, order.URI); err != nil {
		return nil, err
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: hosts}, key)
	if err != nil {
		return nil, err
	}

	chain, _, err := client.CreateCertFromOrder(ctx, order, csr, true)
	if err != nil {
		return nil, err
	}
	return encodePair(chain, key, hosts)
}

// proveHost passes the HTTP-01 challenge of an authorization, which the nodes answer.
func proveHost(ctx context.Context, client *acme.Client, url string) error {
	authorization, err := client.GetAuthorization(ctx, url)
	if err != nil || authorization.Status == acme.StatusValid {
		return err
	}

	host := authorization.Identifier.Value
	i := slices.IndexFunc(authorization.Challenges, func(c *acme.Challenge) bool { return c.Type == "http-01" })
	if i < 0 {
		return fmt.Errorf("it offers no HTTP-01 challenge for %s", host)
	}

	// An earlier leader may have started it.
	if challenge := authorization.Challenges[i]; challenge.Status == acme.StatusPending {
		if _, err := client.Accept(ctx, challenge); err != nil {
			return err
		}
	}

	_, err = client.WaitAuthorization(ctx, url)
	if failed, ok := errors.AsType[*acme.AuthorizationError](err); ok {
		detail := "it gave no reason"
		if problem, ok := errors.AsType[*acme.Error](errors.Join(failed.Errors...)); ok {
			detail = problem.Detail
		}
		return &challengeError{host: host, detail: detail}
	}
	return err
}

// encodePair rejects a certificate that must not replace a working one.
func encodePair(chain [][]byte, key *ecdsa.PrivateKey, hosts []string) (*keyPair, error) {
	keyPEM, err := keyutil.MarshalPrivateKeyToPEM(key)
	if err != nil {
		return nil, err
	}

	pair := &keyPair{key: keyPEM}
	for _, der := range chain {
		pair.chain = append(pair.chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}

	parsed, err := tls.X509KeyPair(pair.chain, pair.key)
	if err != nil {
		return nil, fmt.Errorf("it sent an unusable certificate: %w", err)
	}
	for _, host := range hosts {
		if err := parsed.Leaf.VerifyHostname(host); err != nil {
			return nil, fmt.Errorf("it sent an unusable certificate: %w", err)
		}
	}

	pair.leaf = parsed.Leaf
	return pair, nil
}
