package apiserver_test

import (
	"bufio"
	"compress/gzip"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/websocket"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/testenv"
)

// startAgent registers a node whose agent is handler.
func startAgent(t *testing.T, h *harness, name string, handler http.Handler) *node {
	n, agent := join(t, h, name), httptest.NewUnstartedServer(handler)
	agent.TLS = &tls.Config{Certificates: []tls.Certificate{n.pair}}
	agent.StartTLS()
	t.Cleanup(agent.Close)
	if _, err := n.Create(t.Context(), must(t, convertYAML(t, fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %s},
status: {addresses: [{type: InternalIP, address: 127.0.0.1}], daemonEndpoints: {kubeletEndpoint: {Port: %d}}}}`, name, agent.Listener.Addr().(*net.TCPAddr).Port)))); err != nil {
		t.Fatal(err)
	}
	return n
}

// proxyScene has a node whose agent connects every pod to an application of the test.
type proxyScene struct {
	*harness
	t    *testing.T
	node *node
	// dialed has "UID/PORT" for each connection.
	dialed chan string
}

const proxyPrefix = "/api/v1/namespaces/default/"

func newProxyScene(t *testing.T, h *harness) *proxyScene {
	app := http.NewServeMux()
	app.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Writ-Watch", "forged")
		w.Header().Set("Audit-Id", "forged")
		fmt.Fprintf(w, "%s %s %d %v", r.Method, r.RequestURI, len(body), r.Header)
	})
	app.HandleFunc("/page", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		defer z.Close()
		if fmt.Fprint(z, `<a href="/next">`); r.URL.Query().Has("huge") {
			_, _ = z.Write(make([]byte, 5<<20))
		}
	})
	app.Handle("/moved", http.RedirectHandler("/next", http.StatusFound))
	app.Handle("/echo", websocket.Handler(func(ws *websocket.Conn) { _, _ = io.Copy(ws, ws) }))
	plain, secure := httptest.NewServer(app), httptest.NewUnstartedServer(app)
	secure.TLS = &tls.Config{ClientAuth: tls.RequestClientCert, VerifyConnection: func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) > 0 {
			t.Error("the server showed its certificate to a pod")
		}
		return nil
	}}
	secure.StartTLS()
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)
	s := &proxyScene{harness: h, t: t, dialed: make(chan string, 100)}
	s.node = startAgent(t, h, "n1", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.dialed <- strings.TrimPrefix(r.URL.Path, "/dial/")
		target := plain
		if strings.HasSuffix(r.URL.Path, "/443") {
			target = secure
		}
		pod, err := net.Dial("tcp", target.Listener.Addr().String())
		if err != nil {
			t.Error(err)
			return
		}
		server, _, _ := http.NewResponseController(w).Hijack()
		defer server.Close()
		fmt.Fprint(server, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
		go func() { _, _ = io.Copy(pod, server); pod.Close() }()
		_, _ = io.Copy(server, pod)
	}))
	return s
}

// addPod creates a running pod with the label app, and returns its UID.
func (s *proxyScene) addPod(namespace, name, app, node, ready string) string {
	s.t.Helper()
	createAs(s.t, s.harness, registry.System, `{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: %s, labels: {app: %s}},
spec: {nodeName: %s, containers: [{name: c, image: %q, ports: [{containerPort: 8080}, {name: admin, containerPort: 9090}]}]}}`, name, namespace, app, node, image)
	o, err := s.registry.As(registry.System).UpdateStatus(s.t.Context(), must(s.t, convertYAML(s.t, fmt.Sprintf(
		`{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: %s}, status: {phase: Running, conditions: [{type: Ready, status: %q}]}}`, name, namespace, ready))))
	if err != nil {
		s.t.Fatal(err)
	}
	return o.Meta().UID
}

func (s *proxyScene) addService(name, spec string) {
	s.t.Helper()
	createAs(s.t, s.harness, registry.System, `{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: default}, spec: {%s}}`, name, spec)
}

// send returns the status line, the headers and the body, and what the agent was asked to dial.
func (s *proxyScene) send(as *tls.Config, method, path, body string, header http.Header) (answer, dialed string) {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+proxyPrefix+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	if header != nil {
		r.Header = header
	}
	transport := &http.Transport{TLSClientConfig: as}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	for len(s.dialed) > 0 {
		dialed += <-s.dialed
	}
	return fmt.Sprintf("%s %v %s", response.Status, response.Header, text), dialed
}

func dialWebSocket(t *testing.T, h *harness, path string, protocols ...string) (*websocket.Conn, error) {
	config, err := websocket.NewConfig(strings.Replace(h.url, "https", "wss", 1)+proxyPrefix+path, "http://client")
	if err != nil {
		t.Fatal(err)
	}
	config.TlsConfig, config.Protocol = h.adminTLS(t), protocols
	return config.DialContext(t.Context())
}

func TestProxyForwardsRequests(t *testing.T) {
	t.Parallel()
	h, readAudit := startAudited(t)
	s, admin := newProxyScene(t, h), h.adminTLS(t)
	uid := s.addPod("default", "web", "web", "n1", "True")
	s.addService("web", `selector: {app: web}, ports: [{name: a, port: 80, targetPort: admin}, {name: tls, port: 8443, targetPort: 443}]`)
	s.addService("one", `selector: {app: web}, ports: [{port: 81}]`)
	startAgent(t, h, "old", http.NotFoundHandler())
	s.addPod("default", "old", "old", "old", "True")
	for _, c := range []struct{ method, path, want, port string }{
		{"GET", "pods/web/proxy/", "GET / 0", "8080"},
		{"GET", "pods/web:admin/proxy/a%2Fb/?watch=true&x=1;2", "GET /a%2Fb/?watch=true&x=1;2 0", "9090"},
		{"GET", "pods/https:web:443/proxy/", "GET / 0", "443"},
		{"GET", "pods/web/proxy?a=b", "Location:[" + proxyPrefix + "pods/web/proxy/?a=b]", ""},
		{"HEAD", "services/one/proxy", "301 Moved", ""},
		{"HEAD", "pods/web/proxy/page", "200 OK", "8080"},
		{"POST", "pods/web/proxy", "POST / 0", "8080"},
		{"PUT", "services/web:a/proxy/x", "PUT /x 0", "9090"},
		{"PATCH", "services/web:80/proxy/x", "PATCH /x 0", "9090"},
		{"DELETE", "services/https:web:tls/proxy/x", "DELETE /x 0", "443"},
		{"OPTIONS", "services/one/proxy/x", "OPTIONS /x 0", "81"},
		{"GET", "pods/web/proxy/page", `<a href="` + proxyPrefix + `pods/web/proxy/next">`, "8080"},
		{"GET", "pods/web/proxy/page?huge", "too large to rewrite", "8080"},
		{"GET", "pods/web/proxy/moved", "Location:[" + proxyPrefix + "pods/web/proxy/next]", "8080"},
		{"CREATE", "pods/web/proxy/", "405 Method", ""},
		{"GET", "pods/ftp:web:21/proxy/", "400 Bad", ""},
		{"GET", "pods/web:65536/proxy/", "400 Bad", ""},
		{"GET", "pods/web:none/proxy/", "400 Bad", ""},
		{"GET", "pods/absent/proxy/", "404 Not", ""},
		{"GET", "services/web:9090/proxy/", "has no TCP port", ""},
		{"GET", "pods/old/proxy/", "upgrade the agent", ""},
	} {
		answer, dialed := s.send(admin, c.method, c.path, "", nil)
		if !strings.Contains(answer, c.want) || strings.Contains(answer, "forged") || strings.TrimPrefix(dialed, uid+"/") != c.port {
			t.Errorf("%s %s dialed %q: %s\nwant port %q: %s", c.method, c.path, dialed, answer, c.port, c.want)
		}
	}
	answer, _ := s.send(admin, "POST", "pods/web/proxy/", strings.Repeat("x", 4<<20), nil)
	contains(t, "a body above the API's limit", answer, "POST / 4194304")

	ws, err := dialWebSocket(t, h, "services/one/proxy/echo")
	if err != nil {
		t.Fatal(err)
	}
	defer ws.Close()
	fmt.Fprintln(ws, "hello")
	if line, err := bufio.NewReader(ws).ReadString('\n'); line != "hello\n" {
		t.Errorf("the upgraded connection answered %q, %v", line, err)
	}
	events, _ := readAudit() // with the connection still open
	var seen []string
	for _, e := range events {
		if ref := e.ObjectRef; ref != nil && ref.Subresource == "proxy" {
			seen = append(seen, fmt.Sprint(e.Stage, " ", e.Verb, " ", ref.Resource, " ", ref.Name, " ", e.ResponseStatus.Code))
		}
	}
	for _, want := range []string{"ResponseStarted get services one 101", "ResponseStarted update services web:a 200", "ResponseComplete get pods web:admin 200"} {
		if !slices.Contains(seen, want) {
			t.Errorf("the audit log lacks %q: %q", want, seen)
		}
	}
}

func TestProxyWithholdsCredentials(t *testing.T) {
	t.Parallel()
	s := newProxyScene(t, start(t))
	s.addPod("default", "web", "web", "n1", "True")
	header := http.Header{"Impersonate-Group": {"system:masters"}, "X-Own": {"kept"},
		"Sec-Websocket-Protocol": {"chat, base64url.bearer.authorization.k8s.io.private"}}
	for _, name := range []string{"Authorization", "Proxy-Authorization", "Impersonate-User", "Impersonate-Extra-A", "X-Remote-User", "Writ-Client-Certificate"} {
		header.Set(name, "private")
	}
	for range 2 {
		answer, _ := s.send(s.adminTLS(t), "GET", "pods/web/proxy/", "", header)
		if _, received, _ := strings.Cut(answer, "GET /"); strings.Contains(received, "private") || !strings.Contains(received, "[kept]") || !strings.Contains(received, "[chat]") {
			t.Errorf("got %s", answer)
		}
		header.Set("Connection", "Upgrade")
		header.Set("Upgrade", "websocket")
	}
}

func TestProxyNeedsPermission(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	s := newProxyScene(t, start(t))
	s.addPod("default", "web", "web", "n1", "True")
	s.addService("web", `selector: {app: web}, ports: [{port: 80}]`)
	methods := map[string]string{"get": "GET HEAD", "create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "watch": ""}
	for verb := range methods {
		createAs(t, s.harness, registry.System, `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: %s},
rules: [{apiGroups: [""], resources: [pods/proxy, services/proxy], verbs: [%[1]s]}, {apiGroups: [""], resources: [pods, services], verbs: ["*"]}]}`, verb)
	}
	const all = "GET HEAD POST PUT PATCH DELETE"
	methods["view"], methods["edit"], methods["admin"], methods["node"] = "", all, all, ""
	for role, allowed := range methods {
		user := s.nodeTLS(s.node)
		if role != "node" {
			bindRole(t, s.harness, role, role, "default")
			user = s.userTLS(t, role)
		}
		for method := range strings.FieldsSeq(all) {
			for _, path := range []string{"pods/web/proxy/log?watch=true", "services/web/proxy/status"} {
				answer, dialed := s.send(user, method, path, "", nil)
				if want := strings.Contains(allowed, method); want != (dialed != "") || want == strings.HasPrefix(answer, "403") {
					t.Errorf("%s: %s %s dialed %q: %s", role, method, path, dialed, answer)
				}
			}
		}
	}
}

func TestServiceProxyReachesOnlyBackends(t *testing.T) {
	t.Parallel()
	s := newProxyScene(t, start(t))
	admin := s.adminTLS(t)
	createAs(t, s.harness, registry.System, `{apiVersion: v1, kind: Namespace, metadata: {name: other}}`)
	foreign := s.addPod("other", "foreign", "foreign", "n1", "True")
	s.addPod("default", "unready", "unready", "n1", "False")
	s.addPod("default", "leaving", "leaving", "n1", "True")
	s.send(admin, "DELETE", "pods/leaving", "", nil)
	s.addPod("default", "impostor", "offered", "n1", "True")
	for _, name := range []string{"foreign", "unready", "leaving", "offered"} {
		s.addService(name, `publishNotReadyAddresses: true, ports: [{port: 80}], selector: {app: `+name+`}`)
	}
	s.addService("manual", `ports: [{port: 80}]`)
	s.addService("kubernetes", `ports: [{port: 443}]`)
	s.addService("alias", `type: ExternalName, externalName: offered.default.svc.cluster.local, ports: [{port: 80}], selector: {app: offered}`)
	createAs(t, s.harness, registry.System, `{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: offered, namespace: default},
spec: {backend: {workload: {kind: Deployment, name: real}}}}`)
	pod, err := s.registry.As(registry.System).Get(t.Context(), api.Pod.Key("other", "foreign"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"manual", "foreign"} {
		createAs(t, s.harness, registry.System, `{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %s, namespace: default, labels: {kubernetes.io/service-name: %[1]s}},
addressType: IPv4, ports: [{port: 80}], endpoints: [{addresses: [%s], targetRef: {kind: Pod, namespace: other, name: foreign, uid: %s}}]}`, name, pod.Tree()["status"].(map[string]any)["podIP"], foreign)
	}
	for _, name := range []string{"foreign", "unready", "leaving", "offered", "manual", "alias", "kubernetes:443"} {
		if answer, dialed := s.send(admin, "GET", "services/"+name+"/proxy/", "", nil); dialed != "" || !strings.HasPrefix(answer, "503") || !strings.Contains(answer, "no endpoints available") {
			t.Errorf("%s dialed %q: %s", name, dialed, answer)
		}
	}
}

func TestLogsOverWebSocket(t *testing.T) {
	t.Parallel()
	s, left := &proxyScene{harness: start(t), t: t}, make(chan struct{})
	startAgent(t, s.harness, "n1", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fmt.Fprint(w, "alive\n"); r.URL.Query().Has("follow") {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
			close(left)
		}
	}))
	s.addPod("default", "p", "p", "n1", "True")
	for protocol, want := range map[string]string{"binary.k8s.io": "alive\n", "base64.binary.k8s.io": base64.StdEncoding.EncodeToString([]byte("alive\n"))} {
		ws, err := dialWebSocket(t, s.harness, "pods/p/log", "unknown", protocol)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(ws); string(got) != want || err != nil {
			t.Errorf("%s: got %q, %v", protocol, got, err)
		}
		ws.Close()
	}
	if _, err := dialWebSocket(t, s.harness, "pods/p/log", "unknown"); err == nil {
		t.Error("an unknown protocol was accepted")
	}
	ws, err := dialWebSocket(t, s.harness, "pods/p/log?follow=true")
	if err != nil {
		t.Fatal(err)
	}
	ws.Close()
	<-left
}
