package ingress

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
)

func TestOnlyIdempotentRequestsAreRepeated(t *testing.T) {
	var endpoints []netip.AddrPort
	for _, handler := range []http.HandlerFunc{
		func(_ http.ResponseWriter, r *http.Request) { _, _ = io.ReadAll(r.Body); panic(http.ErrAbortHandler) },
		func(w http.ResponseWriter, r *http.Request) { body, _ := io.ReadAll(r.Body); _, _ = w.Write(body) },
	} {
		pod := httptest.NewServer(handler)
		defer pod.Close()
		endpoints = append(endpoints, netip.MustParseAddrPort(pod.Listener.Addr().String()))
	}
	p := New(Options{Dial: new(net.Dialer).DialContext, Logger: slog.New(slog.DiscardHandler), Endpoints: func(Backend) ([]netip.AddrPort, string) { return endpoints, "" }})
	p.Configure([]*networkingv1.Ingress{newIngress("a", "|Prefix|/|app")}, nil)
	for _, c := range []struct {
		method, body string
		want         int
	}{{"GET", "", 200}, {"DELETE", "", 200}, {"PUT", "order", 200}, {"PUT", strings.Repeat("x", 64<<10+1), 502}, {"POST", "", 502}, {"POST", "order", 502}, {"PATCH", "order", 502}} {
		w := httptest.NewRecorder()
		p.ServeHTTP(w, httptest.NewRequest(c.method, "/", strings.NewReader(c.body)))
		if w.Code != c.want || w.Code == 200 && w.Body.String() != c.body {
			t.Errorf("%s with %d bytes: got %d %q, want %d", c.method, len(c.body), w.Code, w.Body, c.want)
		}
	}
}
