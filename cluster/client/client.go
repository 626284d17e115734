// Package client is an HTTPS client for the API of a Writ server. Its methods for
// standard resources also work with a Kubernetes API server.
//
// [Connect] creates a [Client] from a kubeconfig, as kubectl does. [FromKubeconfig]
// reads one file with static credentials, and [New] takes a [Config]. Client
// implements [api.Client], so code written for that interface runs both inside and
// outside the server.
//
// # Errors
//
// The error of a failed request is or wraps a StatusError of
// [k8s.io/apimachinery/pkg/api/errors]: the server's response or, if there was none,
// ServiceUnavailable or Timeout.
//
// # Timeouts and retries
//
// A request has the deadline of its context, or [RequestTimeout] if there is none.
// Streams, such as watches and logs, last as long as their context. A Client retries
// requests that are rejected with status 429. With several servers, it also retries
// reads, dry runs, and writes that are known to have had no effect. It does not retry
// a write whose outcome is unknown, unless that write is safe to repeat.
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

// RequestTimeout is the timeout of a request whose context has no deadline. For a
// stream, it limits only the wait for the response headers.
const RequestTimeout = 60 * time.Second

const (
	maxObject = 32 << 20 // bytes of one object, or of one watch event
	maxList   = 1 << 30  // bytes of a list or of a transaction's result
	maxError  = 1 << 20  // bytes of an error's body
)

// Config holds the address of a server and the credentials for it. Only Server is
// required.
type Config struct {
	// Server is the base URL, such as https://127.0.0.1:6443.
	Server string
	// Failover lets the client use the cluster's other servers when Server fails. The
	// client starts with the URLs in Servers, and learns the current ones from
	// responses.
	Failover bool
	// Servers lists the base URLs of the cluster's servers. It is used only with
	// Failover.
	Servers []string
	// CA, Cert and Key are the PEM-encoded CA certificates, client certificate and
	// client key. If CA is empty, the system's roots are used. Cert and Key are
	// optional.
	CA, Cert, Key []byte
	// GetCertificate, if set, replaces Cert and Key. It is called for each new
	// connection, so the certificate can be renewed.
	GetCertificate func() *tls.Certificate
	// Token is an optional bearer token.
	Token string
	// ServerName overrides the host name that the server's certificate is verified
	// against.
	ServerName string
	// UserAgent is sent with each request. The default is "writ".
	UserAgent string
}

// Client is a client of one cluster's API. It is safe for concurrent use. Create one
// with [Connect], [FromKubeconfig] or [New].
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

// FromKubeconfig returns a client, with failover, for the current context of a
// kubeconfig file. It has the limitations of [ParseKubeconfig].
func FromKubeconfig(path string) (*Client, error) {
	c, err := LoadKubeconfig(path)
	if err != nil {
		return nil, err
	}
	c.Failover = true
	return New(c)
}

// New returns a client for c, without connecting to the server. It returns an error if
// the URL or the PEM data is invalid, or if c has credentials for an http URL.
func New(c Config) (*Client, error) {
	u, err := url.Parse(strings.TrimSuffix(c.Server, "/"))
	if err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http") {
		return nil, fmt.Errorf("server address %q is not an https URL", c.Server)
	}

	hasCredentials := c.Token != "" || len(c.Key) > 0 || c.GetCertificate != nil
	if u.Scheme == "http" && hasCredentials {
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

// Over returns a client that sends its requests to the base URL server through h,
// which is responsible for TLS and authentication.
func Over(server string, h *http.Client) (*Client, error) {
	c, err := New(Config{Server: server})
	if err == nil {
		c.http = h
	}
	return c, err
}

// CollectWarnings returns a copy of c that appends to list the warnings that the
// server returns for writes and logs. Unlike c, the copy is not safe for concurrent use.
func (c *Client) CollectWarnings(list *[]string) *Client {
	collecting := *c
	collecting.warnings = list
	return &collecting
}

// URL returns the configured base URL, even after a failover.
func (c *Client) URL() string { return c.base.String() }

// CA returns the PEM data of [Config.CA]. It is empty for a client from [Connect] or
// [Over].
func (c *Client) CA() string { return c.ca }

// Certificate returns the client certificate, or nil if there is none or an exec plugin provides it.
func (c *Client) Certificate() *x509.Certificate {
	if c.certificate == nil {
		return nil
	}
	return (*c.certificate)()
}

// Close closes idle connections. The client remains usable.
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

// Ready returns nil if the server reports that it is ready to serve requests.
func (c *Client) Ready(ctx context.Context) error {
	return c.call(ctx, request{method: http.MethodGet, path: "/readyz"}, maxError, nil)
}

// Get returns the object with key k. The error is NotFound if it does not exist.
func (c *Client) Get(ctx context.Context, k object.Key) (object.Object, error) {
	path, err := c.resource(ctx, k)
	if err != nil {
		return object.Object{}, err
	}
	return c.object(ctx, request{method: http.MethodGet, path: path})
}

// GetLive returns the live object that has the key of doc, in the API version of doc.
func (c *Client) GetLive(ctx context.Context, doc object.Object) (object.Object, error) {
	return c.sendTo(ctx, doc, request{method: http.MethodGet})
}

// Create creates o and returns it as stored. Unknown fields are an error. The error is
// AlreadyExists if the name is taken.
func (c *Client) Create(ctx context.Context, o object.Object) (object.Object, error) {
	k, err := c.findVersion(ctx, o)
	if err != nil {
		return object.Object{}, err
	}
	q := url.Values{"fieldValidation": {"Strict"}}
	return c.object(ctx, request{method: http.MethodPost, path: collection(k, o.Namespace()), query: q, body: o.JSON()})
}

// Update replaces all of the object except its status, and returns it as stored.
// Unknown fields are an error. If o has a resourceVersion that is not the current one,
// the error is Conflict.
func (c *Client) Update(ctx context.Context, o object.Object) (object.Object, error) {
	return c.sendTo(ctx, o, request{method: http.MethodPut, query: url.Values{"fieldValidation": {"Strict"}}, body: o.JSON()})
}

// UpdateStatus replaces the status of the object, and returns the object as stored. If
// o has a resourceVersion that is not the current one, the error is Conflict.
func (c *Client) UpdateStatus(ctx context.Context, o object.Object) (object.Object, error) {
	return c.sendTo(ctx, o, request{method: http.MethodPut, path: "/status", body: o.JSON()})
}

// DeleteOptions are the options of [Client.DeleteWith].
type DeleteOptions struct {
	// UID, if set, is a precondition: the live object must have this UID.
	UID string
	// GracePeriodSeconds, if set, overrides a pod's termination grace period. Zero
	// deletes the pod immediately.
	GracePeriodSeconds *int64
	// Propagation is the propagation policy: Background (the default), Foreground or
	// Orphan.
	Propagation string
	// DryRun validates the deletion without performing it.
	DryRun bool
}

// Delete deletes the object with key k, or starts its deletion if it has finalizers or
// a grace period. A non-empty uid is a precondition.
func (c *Client) Delete(ctx context.Context, k object.Key, uid string) error {
	return c.DeleteWith(ctx, k, DeleteOptions{UID: uid})
}

// DeleteWith is like [Client.Delete], with options.
func (c *Client) DeleteWith(ctx context.Context, k object.Key, o DeleteOptions) error {
	d := metav1.DeleteOptions{APIVersion: "v1", Kind: "DeleteOptions"}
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

// Transact commits all operations of t, or none. Only a Writ server supports
// transactions.
func (c *Client) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	body, err := object.Marshal(t)
	if err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("encode transaction: %v", err))
	}
	out := new(api.TransactionResult)
	path := "/apis/" + api.Group + "/" + api.Version + "/transactions"
	return out, c.call(ctx, request{method: http.MethodPost, path: path, body: body, repeatable: t.DryRun}, maxList, out)
}

// Changes returns the objects that differ between two points in the cluster's history.
// Each of from and to is a resourceVersion or an age, such as "10m". An empty from
// means the oldest known revision, an empty to means now, and an empty namespace means
// the whole cluster.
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
