package ingress

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/client-go/util/cert"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

// annotate takes KEY=VALUE. A key without a domain is one of ingress-nginx.
func annotate(in *networkingv1.Ingress, annotations ...string) *networkingv1.Ingress {
	in.Annotations = map[string]string{}
	for _, text := range annotations {
		key, value, _ := strings.Cut(text, "=")
		if !strings.Contains(key, "/") {
			key = "nginx.ingress.kubernetes.io/" + key
		}
		in.Annotations[key] = value
	}
	return in
}

func getTestSecret(_, name string) (*corev1.Secret, error) {
	switch name {
	case "users":
		return &corev1.Secret{Data: map[string][]byte{"auth": []byte("ann:{PLAIN}sesame\n")}}, nil
	case "absent":
		return nil, errors.New("not found")
	}

	chain, key, err := cert.GenerateSelfSignedCertKey(name, nil, nil)
	return &corev1.Secret{Data: map[string][]byte{corev1.TLSCertKey: chain, corev1.TLSPrivateKeyKey: key}}, err
}

// newEchoProxy has a backend that answers with the headers that the proxy decides.
func newEchoProxy(t *testing.T, list ...*networkingv1.Ingress) *Proxy {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, name := range []string{"X-Forwarded-For", "X-Real-Ip", "X-Forwarded-Proto", "X-Forwarded-Host", "Authorization"} {
			fmt.Fprint(w, r.Header.Get(name), "|")
		}
	}))
	t.Cleanup(backend.Close)

	endpoints := func(Backend) ([]netip.AddrPort, string) {
		return []netip.AddrPort{parseAddress(backend.Listener.Addr().String())}, ""
	}
	p := New(Options{Dial: new(net.Dialer).DialContext, Logger: slog.New(slog.DiscardHandler), Endpoints: endpoints})
	p.Configure(list, getTestSecret)
	return p
}

// send takes "PEER URL [HEADER:VALUE...]", and returns the status, any location, and the body.
func send(p *Proxy, text string) string {
	fields := strings.Fields(text)
	request := httptest.NewRequest(http.MethodGet, fields[1], nil)
	request.RemoteAddr = net.JoinHostPort(fields[0], "1234")
	for _, header := range fields[2:] {
		name, value, _ := strings.Cut(header, ":")
		if name == "Login" {
			request.SetBasicAuth("ann", value)
		} else {
			request.Header.Add(name, value)
		}
	}

	response := httptest.NewRecorder()
	p.ServeHTTP(response, request)
	return fmt.Sprint(response.Code, " ", response.Header().Get("Location"), response.Body)
}

func expectResponses(t *testing.T, p *Proxy, cases [][2]string) {
	t.Helper()
	for _, c := range cases {
		if got := send(p, c[0]); !strings.HasPrefix(got, c[1]) {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
}

func TestProtections(t *testing.T) {
	const basic, users, office = "auth-type=basic", "auth-secret=users", "whitelist-source-range=192.0.2.0/24, 2001:db8::/32"
	p := newEchoProxy(t,
		newIngress("public", "a|Prefix|/|app", "a|Prefix|/twin|app", "a|Prefix|/rival|app"),
		annotate(newIngress("admin", "a|Prefix|/admin|app"), basic, users),
		annotate(newIngress("twin", "a|Prefix|/twin|app", "a|Prefix|/rival|other"), office),
		annotate(newIngress("both", "both|Prefix|/|app"), basic, users, office, "denylist-source-range=192.0.2.66"),
		annotate(newIngress("any", "any|Prefix|/|app"), basic, users, office, "satisfy=any", "denylist-source-range=198.51.100.66"),
		annotate(newIngress("only-password", "password|Prefix|/|app"), basic, users, "satisfy=any"),
		annotate(newIngress("locked", "locked|Prefix|/|app"), basic, "auth-secret=absent"),
		annotate(newIngress("foreign", "foreign|Prefix|/|app"), basic, "auth-secret=other/users"),
		annotate(newIngress("typo", "typo|Prefix|/|app"), "allowlist-source-range=192.0.2.0/33"),
		annotate(newIngress("stored", "stored|Prefix|/|app"), "auth-url=http://login"),
	)

	expectResponses(t, p, [][2]string{
		{"198.51.100.1 http://a/ Authorization:own", "200 198.51.100.1|198.51.100.1|http|a|own|"},
		{"198.51.100.1 http://a/admin", "401"},
		{"198.51.100.1 http://a/admin Login:sesame", "200 198.51.100.1|198.51.100.1|http|a||"},
		{"198.51.100.1 http://a/admin Login:wrong", "401"},
		{"198.51.100.1 http://A./admin", "401"},
		{"198.51.100.1 http://a//admin", "401"},
		{"198.51.100.1 http://a/./admin/", "401"},
		{"198.51.100.1 http://a/%61dmin", "401"},
		{"198.51.100.1 http://a/admin;x/users", "401"},
		{"198.51.100.1 http://a/x/..;/admin", "401"},
		{"198.51.100.1 http://a/twin", "403"},
		{"198.51.100.1 http://a/rival", "403"},
		{"192.0.2.1 http://a/twin", "200"},
		{"2001:db8::1 http://a/twin", "200"},
		{"::ffff:192.0.2.1 http://a/twin", "200"},
		{"198.51.100.1 http://a/twin X-Forwarded-For:192.0.2.1", "403"},
		{"198.51.100.1 http://both/ Login:sesame", "403"},
		{"192.0.2.1 http://both/", "401"},
		{"192.0.2.1 http://both/ Login:sesame", "200"},
		{"192.0.2.66 http://both/ Login:sesame", "403"},
		{"192.0.2.1 http://any/", "200"},
		{"198.51.100.1 http://any/", "401"},
		{"198.51.100.1 http://any/ Login:sesame", "200"},
		{"198.51.100.66 http://any/ Login:sesame", "403"},
		{"192.0.2.1 http://password/", "401"},
		{"192.0.2.1 http://locked/ Login:sesame", "503"},
		{"192.0.2.1 http://foreign/ Login:sesame", "503"},
		{"192.0.2.1 http://typo/", "403"},
		{"192.0.2.1 http://stored/", "200"},
	})
}

func TestTrustedProxies(t *testing.T) {
	p := newEchoProxy(t, newIngress("a", "a|Prefix|/|app"), annotate(newIngress("b", "b|Prefix|/|app"), "denylist-source-range=192.0.2.66"))
	p.SetTrust(Trust{Headers: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})

	const claims = " X-Forwarded-Proto:https X-Forwarded-Host:front X-Real-Ip:203.0.113.1"
	expectResponses(t, p, [][2]string{
		{"198.51.100.1 http://a/ X-Forwarded-For:192.0.2.1" + claims, "200 198.51.100.1|198.51.100.1|http|a|"},
		{"10.0.0.1 http://a/ X-Forwarded-For:203.0.113.1,192.0.2.1 X-Forwarded-For:10.0.0.2" + claims, "200 192.0.2.1, 10.0.0.2, 10.0.0.1|192.0.2.1|https|front|"},
		{"10.0.0.1 http://a/", "200 10.0.0.1|10.0.0.1|http|a|"},
		{"10.0.0.1 http://b/ X-Forwarded-For:192.0.2.66:4711", "403"},
		{"10.0.0.1 http://b/ X-Forwarded-For:192.0.2.1,hidden", "403"},
	})
}

// logLines receives the lines of a log.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestProxyProtocol(t *testing.T) {
	p := newEchoProxy(t, newIngress("a", "a|Prefix|/|app"))
	log := make(logLines, 10)
	p.o.Logger = slog.New(slog.NewTextHandler(log, nil))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = p.Serve(t.Context(), listener, false) }()

	const header = "PROXY TCP4 192.0.2.1 192.0.2.2 1234 80\r\n"
	for _, c := range []struct{ trusted, header, want string }{
		{"127.0.0.1/32", header, "192.0.2.1|192.0.2.1|"},
		{"127.0.0.1/32", "", "refused"},
		{"10.0.0.0/8", header, "refused"},
		{"10.0.0.0/8", "", "127.0.0.1|127.0.0.1|"},
	} {
		p.SetTrust(Trust{ProxyProtocol: []netip.Prefix{netip.MustParsePrefix(c.trusted)}})
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(conn, c.header, "GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 203.0.113.1\r\n\r\n")

		got := []byte("refused")
		if response, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil && response.StatusCode == http.StatusOK {
			got, _ = io.ReadAll(response.Body)
		}
		conn.Close()
		if !strings.HasPrefix(string(got), c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}

	if len(log) != 2 {
		t.Errorf("got %d log lines, want one for each mismatch", len(log))
	}
}

func TestChallengesAndRedirects(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	secure := func(host, secret string, annotations ...string) *networkingv1.Ingress {
		in := annotate(newIngress(host, host+"|Prefix|/|app"), annotations...)
		in.Spec.TLS = []networkingv1.IngressTLS{{Hosts: []string{host}, SecretName: secret}}
		return in
	}
	automatic := func(host string) string {
		return api.AnnotationCertificates + `={"thumbprint":"print","hosts":["` + host + `"]}`
	}
	p := newEchoProxy(t,
		secure("issued", "issued", automatic("issued"), "auth-type=basic", "auth-secret=users"),
		secure("pending", "absent", automatic("pending")),
		secure("alias", "issued", automatic("alias")),
		secure("exempt", "exempt", automatic("exempt"), "ssl-redirect=false"),
		secure("manual", "manual"),
		secure("asked", "asked", "ssl-redirect=true"),
		annotate(newIngress("forced", "forced|Prefix|/|app"), "force-ssl-redirect=true"),
	)
	p.SetTrust(Trust{Headers: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})
	p.httpsPort.Store(8443)

	expectResponses(t, p, [][2]string{
		{"192.0.2.1 http://issued" + api.ChallengePath + "token", "200 token.print"},
		{"192.0.2.1 http://issued" + api.ChallengePath + "%3Cscript%3E", "308"},
		{"192.0.2.1 http://manual" + api.ChallengePath + "token", "308"},
		{"192.0.2.1 http://issued/a%2Fb?c", "308 https://issued/a%2Fb?c"},
		{"192.0.2.1 http://issued:8080/", "308 https://issued:8443/"},
		{"192.0.2.1 https://issued/", "401"},
		{"192.0.2.1 http://pending/", "200"},
		{"192.0.2.1 http://alias/", "200"},
		{"192.0.2.1 http://exempt/", "200"},
		{"192.0.2.1 http://manual/", "308"},
		{"192.0.2.1 http://asked/", "308"},
		{"192.0.2.1 http://forced/ X-Forwarded-Proto:https", "308"},
		{"10.0.0.1 http://forced/ X-Forwarded-Proto:https", "200"},
	})
}
