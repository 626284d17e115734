package dataplane

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

func TestRequestWaitsOnlyAfterChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backend := ingress.Backend{Namespace: "d", Service: "web", Port: networkingv1.ServiceBackendPort{Number: 80}}
		served := Backends{Ports: []ServicePort{{
			Namespace: "d", Service: "web", Number: 80, Protocol: corev1.ProtocolTCP, Endpoints: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:8080")},
		}}}

		b := newBalancer(nil)
		b.setBackends(served)
		b.setBackends(Backends{})
		time.AfterFunc(holdTime/2, func() { b.setBackends(served) })
		if endpoints, _ := b.awaitEndpoints(backend); len(endpoints) == 0 {
			t.Error("a request fails while the endpoints are on their way")
		}

		b.setBackends(Backends{})
		time.Sleep(holdTime)
		start := time.Now()
		if endpoints, _ := b.awaitEndpoints(backend); len(endpoints) > 0 || time.Since(start) > 0 {
			t.Errorf("a request to a Service that stays empty gets %v after %s", endpoints, time.Since(start))
		}
	})
}
