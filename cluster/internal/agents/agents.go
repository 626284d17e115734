// Package agents asks the agents of nodes for what only they know: logs,
// connections into pods, counted traffic, and what pods use.
//
// It finds an agent by its Node and trusts it by its certificate, wherever it
// listens. It asks nothing on behalf of anybody: who may know is decided before.
package agents

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/internal/validity"
)

const (
	connectTime = 5 * time.Second
	answerTime  = 30 * time.Second // until an answer begins
)

// Agents are those of all nodes. It is safe for concurrent use.
type Agents struct {
	cluster api.Client
	// slow is http without a limit on the time until an answer begins.
	http, slow *http.Client
	tls        *tls.Config
}

// New finds nodes with cluster; config is the server's client certificate and
// whom it trusts. If cluster is an auth.NodeKeys, revoked agents are refused.
func New(cluster api.Client, config *tls.Config) *Agents {
	a := &Agents{cluster: cluster, tls: config}
	// The host of a URL is a node's name, so a connection that was verified for one
	// node is never reused for another.
	a.http = &http.Client{Transport: &http.Transport{
		DialTLSContext: func(ctx context.Context, _, host string) (net.Conn, error) {
			node, _, _ := net.SplitHostPort(host)
			return a.Dial(ctx, node)
		},
		ResponseHeaderTimeout: answerTime,
		MaxIdleConnsPerHost:   2,
		IdleConnTimeout:       time.Minute,
	}}
	// A redirect would let one agent direct the server's credentials at another.
	a.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	slow := a.http.Transport.(*http.Transport).Clone()
	slow.ResponseHeaderTimeout, slow.DisableKeepAlives = 0, true
	a.slow = &http.Client{Transport: slow, CheckRedirect: a.http.CheckRedirect}
	return a
}

// Close ends the connections that nobody uses.
func (a *Agents) Close() { a.http.CloseIdleConnections() }

// Get asks the agent of a node. The caller closes the answer, which is OK:
// what else an agent answers is the error.
func (a *Agents) Get(ctx context.Context, node, path string, query url.Values) (io.ReadCloser, error) {
	return a.send(ctx, a.http, node, request{method: http.MethodGet, path: path, query: query})
}

// GetResponse is like Get, for a caller that needs the headers too.
func (a *Agents) GetResponse(ctx context.Context, node, path string, query url.Values) (*http.Response, error) {
	return a.roundTrip(ctx, a.http, node, request{method: http.MethodGet, path: path, query: query})
}

type request struct {
	method, path string
	query        url.Values
	body         io.Reader
}

func (a *Agents) send(ctx context.Context, client *http.Client, node string, r request) (io.ReadCloser, error) {
	resp, err := a.roundTrip(ctx, client, node, r)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

func (a *Agents) roundTrip(ctx context.Context, client *http.Client, node string, r request) (*http.Response, error) {
	address, err := a.address(ctx, node)
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(address)
	u := url.URL{Scheme: "https", Host: net.JoinHostPort(node, port), Path: r.path, RawQuery: r.query.Encode()}
	req, err := http.NewRequestWithContext(ctx, r.method, u.String(), r.body)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	resp, err := client.Do(req)
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok {
		return nil, status
	} else if err != nil {
		return nil, unreachable(node, err)
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		return nil, Refusal(resp)
	}
	return resp, nil
}

// Dial connects to the agent of a node.
func (a *Agents) Dial(ctx context.Context, node string) (net.Conn, error) {
	address, err := a.address(ctx, node)
	if err != nil {
		return nil, err
	}
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: connectTime}, Config: a.configureTLS(node)}
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, unreachable(node, err)
	}
	return c, nil
}

// configureTLS replaces host name verification: a node chooses its own address,
// so only the certificate's subject and key identify it.
func (a *Agents) configureTLS(node string) *tls.Config {
	config := a.tls.Clone()
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(s tls.ConnectionState) error {
		cert := s.PeerCertificates[0]
		if err := auth.VerifyNode(cert, config.RootCAs, node); err != nil {
			return err
		}
		if keys, ok := a.cluster.(auth.NodeKeys); ok && auth.IsRevoked(keys, node, cert) {
			return errors.New("its certificate is revoked")
		}
		return nil
	}
	return config
}

func unreachable(node string, err error) error {
	return apierrors.NewServiceUnavailable(fmt.Sprintf("contact the agent on node %s: %v", node, validity.Explain(err, nil)))
}

// address finds where the agent of a node listens.
func (a *Agents) address(ctx context.Context, name string) (string, error) {
	o, err := a.cluster.Get(ctx, api.Node.Key("", name))
	if err != nil {
		return "", err
	}
	node, err := api.Decode[corev1.Node](o)
	if err != nil {
		return "", apierrors.NewInternalError(err)
	}
	port := node.Status.DaemonEndpoints.KubeletEndpoint.Port
	for _, at := range node.Status.Addresses {
		if at.Type == corev1.NodeInternalIP && port > 0 && port < 1<<16 && net.ParseIP(at.Address) != nil {
			return net.JoinHostPort(at.Address, strconv.Itoa(int(port))), nil
		}
	}
	return "", apierrors.NewServiceUnavailable(fmt.Sprintf("node %s has not reported its agent address", name))
}

// Refusal passes on what an agent answered instead of what was asked for.
func Refusal(resp *http.Response) error {
	b, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	var st metav1.Status
	if json.Unmarshal(b, &st) == nil && st.Kind == "Status" && st.Status == metav1.StatusFailure {
		st.Code = int32(resp.StatusCode)
		return &apierrors.StatusError{ErrStatus: st}
	}
	e := apierrors.NewGenericServerResponse(resp.StatusCode, http.MethodGet, schema.GroupResource{}, "", "", 0, false)
	e.ErrStatus.Message = "node agent returned: " + strings.TrimSpace(string(b))
	return e
}
