package dataplane

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

// One transaction can change an Ingress and its Service, but the node learns of them and of the
// new EndpointSlices one after the other. A request in between waits instead of failing.
const (
	// holdTime is how long after such a change a request waits for an endpoint.
	holdTime  = 2 * time.Second
	holdPause = 10 * time.Millisecond
)

// noteChange starts the time in which requests wait for endpoints.
func (b *balancer) noteChange() { b.changedAt.Store(new(time.Now())) }

// awaitEndpoints is pickEndpoints for an HTTP request. It may block for holdTime.
func (b *balancer) awaitEndpoints(backend ingress.Backend) ([]netip.AddrPort, string) {
	endpoints, appProtocol := b.pickEndpoints(backend, corev1.ProtocolTCP)
	changedAt := b.changedAt.Load()
	for len(endpoints) == 0 && changedAt != nil && time.Since(*changedAt) < holdTime {
		time.Sleep(holdPause)
		endpoints, appProtocol = b.pickEndpoints(backend, corev1.ProtocolTCP)
	}
	return endpoints, appProtocol
}

// losesEndpoints reports whether a pool that has endpoints before a change has none after it.
func losesEndpoints(before, after map[poolKey]*pool) bool {
	for key, old := range before {
		if next := after[key]; len(old.Endpoints) > 0 && (next == nil || len(next.Endpoints) == 0) {
			return true
		}
	}
	return false
}
