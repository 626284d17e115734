package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	// failoverTimeout is how long a request starts new attempts while there is no leader.
	failoverTimeout = 10 * time.Second
	// silenceTimeout bounds a dial, a handshake or a ping when there are other servers.
	silenceTimeout = 2 * time.Second
	roundPause     = 100 * time.Millisecond
)

// newFailoverTransport returns a transport that gives up on a silent server quickly.
func newFailoverTransport(config *tls.Config) *http.Transport {
	t := newTransport(config.Clone())
	t.DialContext, t.TLSHandshakeTimeout = (&net.Dialer{Timeout: silenceTimeout}).DialContext, silenceTimeout
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: time.Second, PingTimeout: silenceTimeout}
	return t
}

// sendToAny tries the servers in turn, as long as r cannot take effect twice. It
// begins another round only if a server has answered that it has no leader, or lost it.
func (c *Client) sendToAny(ctx context.Context, r request) (*http.Response, error) {
	deadline := time.Now().Add(failoverTimeout)
	for {
		var first, leaderless error
		for _, server := range c.servers.listCandidates() {
			resp, sent, err := c.tryServer(ctx, server, r)
			if !isServerFailure(err) || !c.servers.hasSeveral() || errors.Is(ctx.Err(), context.Canceled) {
				return resp, err
			}
			// Also after the caller's deadline, which may be shorter than any timeout here.
			c.servers.skipServer(server)
			if first = cmp.Or(first, err); hadNoEffect(err) || r.isRepeatable() && api.IsLeaderLost(err) {
				leaderless = err
			} else if sent && !r.isRepeatable() {
				return nil, err
			}
			if ctx.Err() != nil || time.Now().After(deadline) {
				return nil, cmp.Or(leaderless, first)
			}
		}
		if leaderless == nil {
			return nil, first
		}
		if !sleep.For(ctx, roundPause) {
			return nil, leaderless
		}
	}
}

// tryServer makes one attempt. If sent is false, the server has not seen the request.
func (c *Client) tryServer(ctx context.Context, server *url.URL, r request) (_ *http.Response, sent bool, _ error) {
	if !c.servers.hasSeveral() {
		resp, err := c.sendOnce(ctx, c.http, server, r)
		if err == nil && r.query.Has("watch") {
			resp.Body = c.servers.closeOnFailover(resp.Body)
		}
		return resp, true, err
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		// net/http asks for another connection only if the request was not processed.
		GetConn: func(string) { connected.Store(false) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	resp, err := c.sendOnce(ctx, c.servers.http, server, r)
	return resp, connected.Load(), err
}

func (r request) isRepeatable() bool {
	return r.method == http.MethodGet || r.repeatable || r.query.Has("dryRun")
}

// isServerFailure includes transport errors; see unreachable.
func isServerFailure(err error) bool {
	return err != nil && (apierrors.IsServiceUnavailable(err) || apierrors.IsTimeout(err))
}

// hadNoEffect recognizes a 503 with Retry-After.
func hadNoEffect(err error) bool {
	_, retry := apierrors.SuggestsClientDelay(err)
	return retry && apierrors.IsServiceUnavailable(err)
}
