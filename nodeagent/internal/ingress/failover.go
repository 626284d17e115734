package ingress

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
)

const (
	// maxReplayedBody is the largest body that is kept for another attempt.
	maxReplayedBody = 64 << 10
	// maxReplays keeps a request that crashes pods from reaching all of them.
	maxReplays = 2
)

// failover sends a request to the first endpoint that accepts a connection. An
// idempotent request also goes to the next one if it gets no response.
type failover struct {
	transport http.RoundTripper
	endpoints []netip.AddrPort
}

func isReplayable(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete:
		return r.Body == nil || r.ContentLength > 0 && r.ContentLength <= maxReplayedBody && r.Header.Get("Expect") == ""
	}
	return false
}

func (f failover) RoundTrip(r *http.Request) (response *http.Response, err error) {
	replays := 0
	var body []byte
	if len(f.endpoints) > 1 && isReplayable(r) {
		replays = maxReplays
		if r.Body != nil {
			if body, err = io.ReadAll(r.Body); err != nil {
				return nil, err
			}
		}
	}
	for _, endpoint := range f.endpoints {
		attempt, target := *r, *r.URL
		target.Scheme, target.Host = "http", endpoint.String()
		attempt.URL = &target
		if body != nil {
			attempt.Body = io.NopCloser(bytes.NewReader(body))
		} else if r.Body != nil {
			attempt.Body = io.NopCloser(r.Body) // a failed dial closes it; ReverseProxy closes the real one
		}
		if response, err = f.transport.RoundTrip(&attempt); err == nil || r.Context().Err() != nil {
			break
		}
		if op, ok := errors.AsType[*net.OpError](err); !ok || op.Op != "dial" {
			if replays--; replays < 0 {
				break
			}
		}
	}
	return response, err
}
