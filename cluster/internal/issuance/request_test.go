package issuance

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/acme"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

const (
	day = 24 * time.Hour
	// testDirectory is never contacted, because no test places an order.
	testDirectory = "https://acme.invalid/directory"
)

var testTime = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newIssuer returns an issuer whose cluster has a Secret, unless that is nil.
func newIssuer(t *testing.T, secret *corev1.Secret) *issuer {
	t.Helper()
	s := store.New(store.Options{})
	r, err := registry.New(registry.Options{Store: s, Proposer: store.Local(s)})
	check(t, err)
	c := r.As(registry.System)
	check(t, c.Bootstrap(t.Context()))

	if secret != nil {
		o, err := api.Encode(api.Secret, secret)
		check(t, err)
		_, err = c.Create(t.Context(), o)
		check(t, err)
	}

	findOwner := func(host string) string {
		if host == "other.example" {
			return "other"
		}
		return "default"
	}
	env := controller.Env{Client: c, Now: func() time.Time { return testTime }}
	return &issuer{Env: env, Authority: Authority{Directory: testDirectory}, FindHostOwner: findOwner}
}

// newSecret returns an issued Secret with a certificate for shop.example that lasts 90 days.
func newSecret(t *testing.T, age time.Duration) *corev1.Secret {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	check(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)

	template := &x509.Certificate{DNSNames: []string{"shop.example"}, NotBefore: testTime.Add(-age), NotAfter: testTime.Add(90*day - age)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)

	secret := &corev1.Secret{Type: corev1.SecretTypeTLS, Data: map[string][]byte{
		corev1.TLSCertKey:       pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		corev1.TLSPrivateKeyKey: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	}}
	secret.Namespace = "default"
	secret.Name = "tls"
	secret.Labels = map[string]string{api.LabelIssued: "true"}
	secret.Annotations = map[string]string{api.AnnotationAuthority: testDirectory}
	return secret
}

func newIngress(hosts ...string) *networkingv1.Ingress {
	in := &networkingv1.Ingress{Spec: networkingv1.IngressSpec{TLS: []networkingv1.IngressTLS{{SecretName: "tls", Hosts: hosts}}}}
	in.Namespace = "default"
	in.Name = "web"
	in.Annotations = map[string]string{"cert-manager.io/cluster-issuer": "letsencrypt"}
	return in
}

func findRequest(t *testing.T, i *issuer, in *networkingv1.Ingress) *request {
	t.Helper()
	requests, err := i.listRequests(t.Context(), []*networkingv1.Ingress{in})
	check(t, err)

	if len(requests) != 1 {
		t.Fatalf("got %d requests, want 1", len(requests))
	}
	return requests[0]
}

func TestOrdersOnlyProvableHosts(t *testing.T) {
	i := newIssuer(t, nil)

	for _, c := range []struct {
		name        string
		hosts, want []string
		cause       string
	}{
		{"repeated hosts", []string{"b.example", "a.example", "b.example"}, []string{"a.example", "b.example"}, ""},
		{"the host of another namespace", []string{"a.example", "other.example"}, []string{"a.example"}, "belongs to another namespace"},
		{"a wildcard", []string{"*.a.example", "a.example"}, []string{"a.example"}, "wildcard"},
		{"no hosts", nil, nil, "lacks the hosts"},
	} {
		t.Run(c.name, func(t *testing.T) {
			in := newIngress(c.hosts...)
			r := findRequest(t, i, in)

			if !slices.Equal(r.hosts, c.want) {
				t.Errorf("got the hosts %q, want %q", r.hosts, c.want)
			}
			if got := r.findFailure(in).Cause; !strings.Contains(got, c.cause) || (got == "") != (c.cause == "") {
				t.Errorf("got the failure %q, want %q", got, c.cause)
			}
		})
	}
}

func TestRenewalIsDue(t *testing.T) {
	ofOtherAuthority := newSecret(t, day)
	ofOtherAuthority.Annotations[api.AnnotationAuthority] = "https://staging.invalid/directory"
	withWrongKey := newSecret(t, day)
	withWrongKey.Data[corev1.TLSPrivateKeyKey] = newSecret(t, day).Data[corev1.TLSPrivateKeyKey]

	for _, c := range []struct {
		name   string
		secret *corev1.Secret
		host   string
		want   bool
	}{
		{"no Secret", nil, "shop.example", true},
		{"more than a third of the lifetime remains", newSecret(t, 59*day), "shop.example", false},
		{"less than a third remains", newSecret(t, 61*day), "shop.example", true},
		{"it has expired", newSecret(t, 91*day), "shop.example", true},
		{"a new host", newSecret(t, day), "www.shop.example", true},
		{"another authority", ofOtherAuthority, "shop.example", true},
		{"the key does not match", withWrongKey, "shop.example", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := findRequest(t, newIssuer(t, c.secret), newIngress(c.host))
			if got := !r.isBlocked && !r.dueAt.After(testTime); got != c.want {
				t.Errorf("got due: %t (at %s, blocked: %t), want %t", got, r.dueAt, r.isBlocked, c.want)
			}
		})
	}
}

func TestForeignSecretIsNeverReplaced(t *testing.T) {
	secret := newSecret(t, 91*day)
	secret.Labels = nil
	i := newIssuer(t, secret)

	r := findRequest(t, i, newIngress("shop.example"))
	if !r.isBlocked || !strings.Contains(r.failure.Cause, "did not issue it") {
		t.Errorf("got blocked: %t and the failure %q, want a refusal", r.isBlocked, r.failure.Cause)
	}

	// The user may also create the Secret while an order is under way.
	if err := i.writeSecret(t.Context(), r, &keyPair{chain: []byte("new"), key: []byte("new")}); err == nil {
		t.Error("the user's Secret was replaced")
	}
}

func TestRetryDelay(t *testing.T) {
	limitRate := func(seconds string) error {
		return &acme.Error{StatusCode: http.StatusTooManyRequests, ProblemType: "urn:ietf:params:acme:error:rateLimited", Header: http.Header{"Retry-After": {seconds}}}
	}
	refusal := &acme.Error{StatusCode: http.StatusForbidden}

	for _, c := range []struct {
		name     string
		err      error
		attempts int
		// remaining is the lifetime of the stored certificate.
		remaining, want time.Duration
	}{
		{"the authority is unreachable", errors.New("connection refused"), 0, 0, 5 * time.Second},
		{"the authority is down", &acme.Error{StatusCode: http.StatusServiceUnavailable}, 0, 0, 5 * time.Second},
		{"a refusal", refusal, 0, 0, time.Minute},
		{"the delay grows", refusal, 2, 0, 16 * time.Minute},
		{"the delay is bounded", refusal, 1000, 0, time.Hour},
		{"the certificate expires soon", refusal, 1000, 20 * time.Minute, 5 * time.Minute},
		{"a rate limit outranks the expiry", limitRate("7200"), 0, 20 * time.Minute, 2 * time.Hour},
		{"a rate limit of years", limitRate("99999999"), 0, 0, 7 * day},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &request{leaf: &x509.Certificate{NotAfter: testTime.Add(c.remaining)}, failure: api.CertificateFailure{Attempts: c.attempts}}
			r.recordFailure(explainFailure(c.err, Authority{Directory: testDirectory}), testTime)

			if got := r.failure.RetryAt.Sub(testTime); got != c.want {
				t.Errorf("got the delay %s, want %s", got, c.want)
			}
		})
	}
}

// A new leader knows of a failure only from the annotation of the Ingress.
func TestRecordedFailureDelaysOrder(t *testing.T) {
	i := newIssuer(t, nil)
	order := findRequest(t, i, newIngress("shop.example")).order
	recorded := `{"failures": {"tls": {"cause": "refused", "order": "` + order + `", "attempts": 1, "retryAt": "2030-01-01T01:00:00Z"}}}`

	for _, c := range []struct {
		name, host, status      string
		asksForRetry, isDelayed bool
	}{
		{name: "the same order", host: "shop.example", status: recorded, isDelayed: true},
		{name: "a corrected host", host: "www.shop.example", status: recorded},
		{name: "the user asks for a retry", host: "shop.example", status: recorded, asksForRetry: true},
		{name: "a damaged annotation", host: "shop.example", status: recorded[1:]},
	} {
		t.Run(c.name, func(t *testing.T) {
			in := newIngress(c.host)
			in.Annotations[api.AnnotationCertificates] = c.status
			if c.asksForRetry {
				in.Annotations[api.AnnotationRetryCertificate] = "now"
			}

			if r := findRequest(t, i, in); r.dueAt.After(testTime) != c.isDelayed {
				t.Errorf("the order is due at %s, want delayed: %t", r.dueAt, c.isDelayed)
			}
		})
	}
}
