package ingress

import (
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// counter has the requests that were not collected yet.
type counter struct {
	mu     sync.Mutex
	counts map[api.RequestRoute]api.RequestCount
}

func (c *counter) add(r route, status int, start time.Time) {
	one := api.RequestCount{RequestRoute: r.identify(), Seconds: time.Since(start).Seconds()}
	one.Responses[min(max(status/100, 1), 5)-1] = 1
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[api.RequestRoute]api.RequestCount{}
	}
	c.counts[one.RequestRoute] = c.counts[one.RequestRoute].Add(one)
}

// CollectRequests returns the requests since the last call.
func (p *Proxy) CollectRequests() []api.RequestCount {
	p.requests.mu.Lock()
	defer p.requests.mu.Unlock()
	defer clear(p.requests.counts)
	return slices.Collect(maps.Values(p.requests.counts))
}

// countingTransport reports the status that the client gets.
type countingTransport struct {
	http.RoundTripper
	count func(status int)
}

// statusClientClosed is nginx's status for a client that left, which is no fault of the backend.
const statusClientClosed = 499

func (t countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(r)
	switch {
	case err == nil:
		t.count(response.StatusCode)
	case r.Context().Err() != nil:
		t.count(statusClientClosed)
	default:
		t.count(http.StatusBadGateway)
	}
	return response, err
}
