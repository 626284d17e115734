package dataplane

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

var (
	near, far = netip.MustParseAddrPort("10.64.0.2:80"), netip.MustParseAddrPort("10.64.1.2:80")
	webPort   = Port{Backend: ingress.Backend{Service: "web", Port: networkingv1.ServiceBackendPort{Number: 80}}, Protocol: corev1.ProtocolTCP}
)

func webBackends(endpoints ...netip.AddrPort) Backends {
	return Backends{Ports: []ServicePort{{Service: "web", Number: 80, Protocol: corev1.ProtocolTCP, Endpoints: endpoints}}}
}

func TestFailedEndpointIsSkippedUntilItAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var back atomic.Bool
		b := newBalancer(func(ctx context.Context, _, address string) (net.Conn, error) {
			if address == far.String() && !back.Load() {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			c, _ := net.Pipe()
			return c, nil
		})
		b.setBackends(webBackends(near, far))
		start := time.Now()
		for range 10 {
			if _, err := b.dialService(t.Context(), webPort); err != nil {
				t.Fatal(err)
			}
		}
		if waited := time.Since(start); waited != dialTimeout {
			t.Errorf("connections waited for %v, want one timeout", waited)
		}
		back.Store(true)
		time.Sleep(dialTimeout + 2*probePause)
		first, _ := b.pickEndpoints(webPort.Backend, webPort.Protocol)
		if second, _ := b.pickEndpoints(webPort.Backend, webPort.Protocol); first[0] == second[0] {
			t.Errorf("only %s is used", first[0])
		}
	})
}
