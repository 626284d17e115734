package issuance

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"golang.org/x/crypto/acme"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/keyutil"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
)

const (
	// accountSecret, in kube-system, has the account's key.
	accountSecret = "writ-acme-account"
	// requestTimeout bounds one request to the authority.
	requestTimeout = 30 * time.Second
)

// Authority is an ACME server.
type Authority struct {
	// Directory is its URL. Email is optional.
	Directory, Email string
	// Roots verify Directory. Nil means the system's CAs.
	Roots *x509.CertPool
}

// account is the cluster's account with its authority. It is safe for concurrent use.
type account struct {
	authority Authority
	store     api.Client

	mu  sync.Mutex // guards key, and keeps two workers from creating one each
	key crypto.Signer
}

func (a *account) loadThumbprint(ctx context.Context) (string, error) {
	key, err := a.loadKey(ctx)
	if err != nil {
		return "", err
	}
	return acme.JWKThumbprint(key.Public())
}

// loadKey creates a key if the cluster has none.
func (a *account) loadKey(ctx context.Context) (crypto.Signer, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.key != nil {
		return a.key, nil
	}

	secret, err := controller.Get[corev1.Secret](ctx, a.store, api.Secret.Key(metav1.NamespaceSystem, accountSecret))
	if apierrors.IsNotFound(err) {
		secret, err = a.createSecret(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("load the ACME account's key: %w", err)
	}

	parsed, _ := keyutil.ParsePrivateKeyPEM(secret.Data[corev1.TLSPrivateKeyKey])
	key, ok := parsed.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("the Secret kube-system/%s has no private key in tls.key; delete it to create a new ACME account", accountSecret)
	}
	a.key = key
	return key, nil
}

func (a *account) createSecret(ctx context.Context) (*corev1.Secret, error) {
	key, err := keyutil.MakeEllipticPrivateKeyPEM()
	if err != nil {
		return nil, err
	}

	secret := &corev1.Secret{
		Namespace: metav1.NamespaceSystem, Name: accountSecret,
		Data: map[string][]byte{corev1.TLSPrivateKeyKey: key},
	}
	op, err := controller.CreateOperation(api.Secret, secret)
	if err != nil {
		return nil, err
	}
	_, err = a.store.Transact(ctx, api.Transaction{Operations: []api.Operation{op}})
	return secret, err
}

// connect returns a client for one order. It looks the account up each time, and registers
// it if the authority does not know it.
func (a *account) connect(ctx context.Context) (*acme.Client, error) {
	key, err := a.loadKey(ctx)
	if err != nil {
		return nil, err
	}

	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: a.authority.Roots}, DisableKeepAlives: true}
	client := &acme.Client{
		Key: key, DirectoryURL: a.authority.Directory, UserAgent: "writ", RetryBackoff: findRetryDelay,
		HTTPClient: &http.Client{Transport: transport, Timeout: requestTimeout},
	}

	registration := &acme.Account{}
	if a.authority.Email != "" {
		registration.Contact = []string{"mailto:" + a.authority.Email}
	}
	_, err = client.Register(ctx, registration, acme.AcceptTOS)
	if errors.Is(err, acme.ErrAccountAlreadyExists) {
		err = nil
	}
	return client, err
}

// findRetryDelay repeats only a request whose nonce was rejected. The library would wait
// out a rate limit or an outage without reporting it.
func findRetryDelay(attempt int, _ *http.Request, response *http.Response) time.Duration {
	const maxAttempts = 10
	if response.StatusCode != http.StatusBadRequest || attempt > maxAttempts {
		return 0
	}
	return 10 * time.Millisecond
}
