package ingress

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func toService(name string) *networkingv1.IngressBackend {
	return &networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{Name: name}}
}

// newIngress takes rules as "host|type|path|service".
func newIngress(name string, rules ...string) *networkingv1.Ingress {
	in := &networkingv1.Ingress{Namespace: "d", Name: name}
	for _, text := range rules {
		f := strings.Split(text, "|")
		rule := networkingv1.IngressRule{Host: f[0],
			HTTP: &networkingv1.HTTPIngressRuleValue{Paths: []networkingv1.HTTPIngressPath{{PathType: new(networkingv1.PathType(f[1])), Path: f[2], Backend: *toService(f[3])}}}}
		in.Spec.Rules = append(in.Spec.Rules, rule)
	}
	return in
}

func TestRouting(t *testing.T) {
	second := newIngress("second", "a.example|Prefix|/api|late", "|Prefix|/any|any")
	second.Spec.DefaultBackend = toService("default")
	table, warnings := buildRoutes([]*networkingv1.Ingress{
		newIngress("first", "a.example|Prefix|/|root", "a.example|Prefix|/api/|api", "a.example|Exact|/api|exact", "*.example|ImplementationSpecific|/w|wildcard"), second,
	})
	if len(warnings) != 1 || warnings[0].Ingress != second || !strings.Contains(warnings[0].Message, "d/first") {
		t.Errorf("warnings: %v", warnings)
	}
	for request, want := range map[string]string{
		"a.example /": "root", "A.Example. /x": "root", "a.example /apis": "root", "a.example /api": "exact", "a.example /api/": "api", "a.example /api/v1": "api",
		"b.example /w/x": "wildcard", "c.b.example /w": "default", "example /w": "default", "other /any": "any", "other /": "default",
	} {
		host, path, _ := strings.Cut(request, " ")
		if got, _ := table.findRoute(host, path); got.backend.Service != want {
			t.Errorf("%s goes to %q, want %q", request, got.backend.Service, want)
		}
	}
}

func TestOtherControllersKeepTheirClasses(t *testing.T) {
	classes := []*networkingv1.IngressClass{
		{Name: "ours", Spec: networkingv1.IngressClassSpec{Controller: api.IngressController}},
		{Name: "theirs", Spec: networkingv1.IngressClassSpec{Controller: "example.com/other"}},
	}
	for class, want := range map[string]bool{"": true, "ours": true, "absent": true, "theirs": false} {
		if got := api.IsIngressServed(&networkingv1.Ingress{Spec: networkingv1.IngressSpec{IngressClassName: &class}}, classes); got != want {
			t.Errorf("class %q is served: %v, want %v", class, got, want)
		}
	}
}

// startProxy serves /app and /h2c from a backend whose first endpoint is down,
// and /empty from one without endpoints.
func startProxy(t *testing.T, handler http.HandlerFunc) *httptest.Server {
	backend := httptest.NewUnstartedServer(handler)
	backend.Config.Protocols = new(http.Protocols)
	backend.Config.Protocols.SetHTTP1(true)
	backend.Config.Protocols.SetUnencryptedHTTP2(true)
	backend.Start()
	t.Cleanup(backend.Close)
	p := New(Options{Dial: new(net.Dialer).DialContext, Logger: slog.New(slog.DiscardHandler), Endpoints: func(b Backend) ([]netip.AddrPort, string) {
		if b.Service == "empty" {
			return nil, ""
		}
		return []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1"), netip.MustParseAddrPort(backend.Listener.Addr().String())}, b.Service
	}})
	p.Configure([]*networkingv1.Ingress{newIngress("a", "|Prefix|/app|http", "|Prefix|/h2c|grpc", "|Prefix|/empty|empty")}, nil)
	front := httptest.NewServer(p)
	t.Cleanup(front.Close)
	return front
}

func TestForwarding(t *testing.T) {
	front := startProxy(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintln(w, r.Proto, r.Host, r.RequestURI, r.Header.Get("X-Forwarded-For"), string(body))
	})
	for path, want := range map[string]string{
		"/app/a%2Fb?x=1;y=2": "200 HTTP/1.1 shop.example /app/a%2Fb?x=1;y=2 127.0.0.1 order",
		"/h2c":               "200 HTTP/2.0 shop.example /h2c 127.0.0.1 order",
		"/app/%2e%2e/admin":  "400 ", "/other": "404 ", "/empty": "503 Service d/empty has no ready endpoint",
	} {
		request, _ := http.NewRequest(http.MethodPost, front.URL+path, strings.NewReader("order"))
		request.Host = "shop.example"
		request.Header.Set("X-Forwarded-For", "192.0.2.1")
		response, err := front.Client().Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if got := fmt.Sprintf("%d %s", response.StatusCode, body); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestUpgrade(t *testing.T) {
	front := startProxy(t, func(w http.ResponseWriter, _ *http.Request) {
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		fmt.Fprint(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		_, _ = io.Copy(c, c)
	})
	request, _ := http.NewRequest(http.MethodGet, front.URL+"/app", nil)
	request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}
	response, err := front.Client().Do(request)
	if err != nil || response.StatusCode != http.StatusSwitchingProtocols {
		t.Fatal(response, err)
	}
	defer response.Body.Close()
	fmt.Fprintln(response.Body.(io.Writer), "ping")
	if got, err := bufio.NewReader(response.Body).ReadString('\n'); got != "ping\n" {
		t.Errorf("echo: %q, %v", got, err)
	}
}
