// Package client talks to a Writ server over HTTPS and satisfies api.Client,
// so that whatever runs in the server also runs outside of it.
//
// Every error of a method is an apimachinery StatusError: what the server
// answered, or, when it could not be asked, ServiceUnavailable or Timeout. A
// request has its context's deadline, or RequestTimeout when there is none;
// watches and followed logs last as long as their context. A Client repeats
// requests that got 429. With several servers it also repeats reads, dry runs and
// writes that certainly had no effect. It never repeats a write of unknown outcome.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/version"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// RequestTimeout bounds requests whose context has no deadline.
const RequestTimeout = 60 * time.Second

const (
	maxObject = 32 << 20 // bytes of one object, or of one watch event
	maxList   = 1 << 30  // bytes of a list or of a transaction's result
	maxError  = 1 << 20  // bytes of an error's body
)

// Config says which server to talk to and as whom.
type Config struct {
	// Server is the base URL, such as https://127.0.0.1:6443.
	Server string
	// Failover lets the client use the cluster's other servers when Server fails. It
	// starts with the URLs in Servers, and learns the current ones from responses.
	Failover bool
	Servers  []string
	// CA, Cert and Key are PEM. Without CA the system's roots are used. Cert
	// and Key may be empty.
	CA, Cert, Key []byte
	// GetCertificate, if set, replaces Cert and Key. It is called for each new
	// connection, so the certificate can be renewed.
	GetCertificate func() *tls.Certificate
	// Token is a bearer token, or empty.
	Token string
	// ServerName overrides the name that the server's certificate must carry.
	ServerName string
	// UserAgent is sent with each request; "writ" when empty.
	UserAgent string
}

// Client is safe for concurrent use.
type Client struct {
	base    *url.URL
	servers *serverList
	http    *http.Client
	token   string
	agent   string
	ca      string
	// certificate, if set, returns the current client certificate, or nil. The pointer
	// keeps Client comparable.
	certificate *func() *x509.Certificate
	// served are the kinds beside those of api.Kinds, as last seen.
	served *atomic.Pointer[[]api.Kind]
	// warnings, if set, collects the server's Warning headers.
	warnings *[]string
	// impersonated, if set, is the user that requests are made as.
	impersonated *authenticationv1.UserInfo
}

var _ api.Client = (*Client)(nil)

// FromKubeconfig makes a client of the current context of a kubeconfig file,
// with failover.
func FromKubeconfig(path string) (*Client, error) {
	c, err := LoadKubeconfig(path)
	if err != nil {
		return nil, err
	}
	c.Failover = true
	return New(c)
}

// New makes a client. It does not connect yet.
func New(c Config) (*Client, error) {
	u, err := url.Parse(strings.TrimSuffix(c.Server, "/"))
	if err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http") {
		return nil, fmt.Errorf("server address %q is not an https URL", c.Server)
	}
	if u.Scheme == "http" && (c.Token != "" || len(c.Key) > 0) {
		return nil, fmt.Errorf("server address %q: refusing to send credentials without TLS", c.Server)
	}
	t := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.ServerName}
	if len(c.CA) > 0 {
		t.RootCAs = x509.NewCertPool()
		if !t.RootCAs.AppendCertsFromPEM(c.CA) {
			return nil, errors.New("certificate authority: no PEM certificate found")
		}
	}
	certificate := func() *x509.Certificate { return nil }
	if len(c.Cert) > 0 || len(c.Key) > 0 {
		pair, err := tls.X509KeyPair(c.Cert, c.Key)
		if err != nil {
			return nil, fmt.Errorf("client certificate: %w", err)
		}
		t.Certificates = []tls.Certificate{pair}
		certificate = func() *x509.Certificate { return pair.Leaf }
	}
	if c.GetCertificate != nil {
		t.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.GetCertificate(), nil }
		certificate = func() *x509.Certificate { return cmp.Or(c.GetCertificate(), new(tls.Certificate)).Leaf }
	}
	agent := c.UserAgent
	if agent == "" {
		agent = api.ManagerApply
	}
	servers := newServerList(u)
	if c.Failover && u.Scheme == "https" {
		servers.enableFailover(newFailoverTransport(t), c.Servers, nil)
	}
	return &Client{
		base: u, servers: servers, http: newHTTPClient(newTransport(t)),
		token: c.Token, agent: agent, ca: string(c.CA), certificate: &certificate, served: new(atomic.Pointer[[]api.Kind]),
	}, nil
}

func newTransport(config *tls.Config) *http.Transport {
	return &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: 10 * time.Second, KeepAlive: 15 * time.Second}).DialContext,
		TLSClientConfig:       config,
		TLSHandshakeTimeout:   10 * time.Second,
		ResponseHeaderTimeout: RequestTimeout,
		IdleConnTimeout:       90 * time.Second,
		MaxIdleConnsPerHost:   16,
		ForceAttemptHTTP2:     true,
		// Without pings, watches on a silent server would hang forever.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 15 * time.Second, PingTimeout: 10 * time.Second},
	}
}

// newHTTPClient follows no redirect, to which the transport could add credentials.
func newHTTPClient(t http.RoundTripper) *http.Client {
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// Over makes a client that sends its requests through h, which knows how to
// prove who one is.
func Over(server string, h *http.Client) (*Client, error) {
	c, err := New(Config{Server: server})
	if err == nil {
		c.http = h
	}
	return c, err
}

// CollectWarnings returns a client that appends the server's warnings to list.
// Unlike c, it is not safe for concurrent use.
func (c *Client) CollectWarnings(list *[]string) *Client {
	collecting := *c
	collecting.warnings = list
	return &collecting
}

// URL returns the configured base URL, also after a failover.
func (c *Client) URL() string { return c.base.String() }

// CA returns Config.CA.
func (c *Client) CA() string { return c.ca }

// Certificate returns the client certificate, or nil if there is none or an exec plugin provides it.
func (c *Client) Certificate() *x509.Certificate {
	if c.certificate == nil {
		return nil
	}
	return (*c.certificate)()
}

// Close drops idle connections.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	if c.servers.http != nil {
		c.servers.http.CloseIdleConnections()
	}
}

// Version returns the server's version.
func (c *Client) Version(ctx context.Context) (version.Info, error) {
	var v version.Info
	return v, c.call(ctx, request{method: http.MethodGet, path: "/version"}, maxObject, &v)
}

// Ready returns nil when the server says that it can serve.
func (c *Client) Ready(ctx context.Context) error {
	return c.call(ctx, request{method: http.MethodGet, path: "/readyz"}, maxError, nil)
}

// Get reads one object.
func (c *Client) Get(ctx context.Context, k object.Key) (object.Object, error) {
	path, err := c.resource(ctx, k)
	if err != nil {
		return object.Object{}, err
	}
	return c.object(ctx, request{method: http.MethodGet, path: path})
}

// GetLive reads the object that a document names, in the document's API version.
func (c *Client) GetLive(ctx context.Context, doc object.Object) (object.Object, error) {
	return c.sendTo(ctx, doc, request{method: http.MethodGet})
}

// Create stores a new object.
func (c *Client) Create(ctx context.Context, o object.Object) (object.Object, error) {
	k, err := c.findVersion(ctx, o)
	if err != nil {
		return object.Object{}, err
	}
	q := url.Values{"fieldValidation": {"Strict"}}
	return c.object(ctx, request{method: http.MethodPost, path: collection(k, o.Namespace()), query: q, body: o.JSON()})
}

// Update replaces all but the status of an object.
func (c *Client) Update(ctx context.Context, o object.Object) (object.Object, error) {
	return c.sendTo(ctx, o, request{method: http.MethodPut, query: url.Values{"fieldValidation": {"Strict"}}, body: o.JSON()})
}

// UpdateStatus replaces the status of an object.
func (c *Client) UpdateStatus(ctx context.Context, o object.Object) (object.Object, error) {
	return c.sendTo(ctx, o, request{method: http.MethodPut, path: "/status", body: o.JSON()})
}

// DeleteOptions refine a deletion.
type DeleteOptions struct {
	// UID, when set, must be the live object's.
	UID string
	// GracePeriodSeconds replaces the pod's own; 0 removes it at once.
	GracePeriodSeconds *int64
	// Propagation is Background (default), Foreground or Orphan.
	Propagation string
	// DryRun asks whether the object could be removed.
	DryRun bool
}

// Delete removes an object, or starts its removal.
func (c *Client) Delete(ctx context.Context, k object.Key, uid string) error {
	return c.DeleteWith(ctx, k, DeleteOptions{UID: uid})
}

// DeleteWith removes an object, or starts its removal, as o says.
func (c *Client) DeleteWith(ctx context.Context, k object.Key, o DeleteOptions) error {
	d := metav1.DeleteOptions{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "DeleteOptions"}}
	d.GracePeriodSeconds = o.GracePeriodSeconds
	if o.UID != "" {
		d.Preconditions = metav1.NewUIDPreconditions(o.UID)
	}
	if p := metav1.DeletionPropagation(o.Propagation); p != "" {
		d.PropagationPolicy = &p
	}
	if o.DryRun {
		// Kubernetes reads the query only where there is no body: it must be here.
		d.DryRun = []string{metav1.DryRunAll}
	}
	body, err := json.Marshal(d)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	path, err := c.resource(ctx, k)
	if err != nil {
		return err
	}
	return c.call(ctx, request{method: http.MethodDelete, path: path, query: dryRun(o.DryRun), body: body}, maxObject, nil)
}

// Transact commits a transaction.
func (c *Client) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	body, err := object.Marshal(t)
	if err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("encode transaction: %v", err))
	}
	out := new(api.TransactionResult)
	path := "/apis/" + api.Group + "/" + api.Version + "/transactions"
	return out, c.call(ctx, request{method: http.MethodPost, path: path, body: body, repeatable: t.DryRun}, maxList, out)
}

// Changes compares the cluster at two moments, each a resourceVersion or how
// long ago it was, such as "10m"; see api.ChangeList. Empty means as long ago as
// is known, and now. An empty namespace means all of the cluster.
func (c *Client) Changes(ctx context.Context, from, to, namespace string) (*api.ChangeList, error) {
	path := "/apis/" + api.Group + "/" + api.Version
	if namespace != "" {
		path += "/namespaces/" + url.PathEscape(namespace)
	}
	q := url.Values{}
	for name, v := range map[string]string{"from": from, "to": to} {
		if v != "" {
			q.Set(name, v)
		}
	}
	out := new(api.ChangeList)
	return out, c.call(ctx, request{method: http.MethodGet, path: path + "/changes", query: q}, maxList, out)
}

// sendTo sends r to the path of o, in o's API version. r.path is a subresource.
func (c *Client) sendTo(ctx context.Context, o object.Object, r request) (object.Object, error) {
	path, err := c.findPath(ctx, o)
	if err != nil {
		return object.Object{}, err
	}
	r.path = path + r.path
	return c.object(ctx, r)
}

func (c *Client) object(ctx context.Context, r request) (object.Object, error) {
	var o object.Object
	return o, c.call(ctx, r, maxObject, &o)
}

// call sends r and decodes the answer, of at most limit bytes, into out.
func (c *Client) call(ctx context.Context, r request, limit int64, out any) error {
	_, err := c.answer(ctx, r, limit, out)
	return err
}

// answer is call, and returns the status code as well.
func (c *Client) answer(ctx context.Context, r request, limit int64, out any) (int, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, RequestTimeout)
		defer cancel()
	}
	var resp *http.Response
	var body []byte
	for attempt := 1; ; attempt++ {
		var err error
		if resp, err = c.send(ctx, r); err != nil {
			return 0, err
		}
		body, err = io.ReadAll(io.LimitReader(resp.Body, limit+1))
		if _ = resp.Body.Close(); err == nil {
			break
		}
		if !r.isRepeatable() || ctx.Err() != nil || attempt >= len(c.servers.listCandidates()) {
			return 0, unreachable(ctx, c.servers.listCandidates()[0].Host, err)
		}
	}
	if int64(len(body)) > limit {
		return 0, apierrors.NewInternalError(fmt.Errorf("%s %s: the response is larger than %d bytes", r.method, r.path, limit))
	}
	if out == nil {
		return resp.StatusCode, nil
	}
	if err := json.Unmarshal(body, out); err != nil {
		return 0, apierrors.NewInternalError(fmt.Errorf("%s %s: read response: %w", r.method, r.path, err))
	}
	return resp.StatusCode, nil
}
