package server_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/testenv"
)

// issueLogin returns the credential of a new Login for all namespaces.
func issueLogin(t *testing.T, admin *client.Client, name, role string) client.Config {
	t.Helper()
	token := auth.NewLoginToken(name)
	stored := create(t, admin, doc(t, `{"apiVersion":"writ.dev/v1alpha1","kind":"Login","metadata":{"name":%q},
		"spec":{"role":%q,"allNamespaces":true,"expires":"2100-01-01T00:00:00Z","tokenHash":%q}}`, name, role, token.Hash()))
	token.UID = stored.Meta().UID
	return client.Config{CA: []byte(admin.CA()), Token: token.Text()}
}

// connect returns a client that uses only this server.
func (r *running) connect(t *testing.T, config client.Config) *client.Client {
	t.Helper()
	config.Server = r.URL()
	config.Failover = false
	c, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func loadKubeconfig(t *testing.T, path string) client.Config {
	t.Helper()
	config, err := client.LoadKubeconfig(path)
	if err != nil {
		t.Fatal(err)
	}
	return config
}

func listNamespaces(t *testing.T, c *client.Client) error {
	_, err := c.List(t.Context(), api.Namespace, api.ListOptions{})
	return err
}

// readStatus uses a route that each server answers itself.
func readStatus(t *testing.T, c *client.Client) error {
	_, err := c.ClusterStatus(t.Context(), false)
	return err
}

func awaitMessage(t *testing.T, want string, try func() error) {
	t.Helper()
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		err := try()
		if strings.Contains(fmt.Sprint(err), want) {
			return
		}
		if time.Since(start) > time.Minute {
			t.Fatalf("got %v, want %q", err, want)
		}
	}
}

// watchOnEach opens a watch through each server, and returns what waits for their end.
func watchOnEach(t *testing.T, members []*running, config client.Config) (awaitEnd func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)

	var watches []<-chan api.Event
	for _, member := range members {
		events, err := member.connect(t, config).Watch(ctx, api.Namespace, 0, api.ListOptions{})
		expectMessage(t, err, "<nil>")
		watches = append(watches, events)
	}

	return func() {
		t.Helper()
		for _, events := range watches {
			for range events {
			}
		}
		if ctx.Err() != nil {
			t.Fatal("a watch stayed open")
		}
	}
}

// startPod creates the pod default/p on a node whose agent holds each connection open.
func startPod(t *testing.T, admin *client.Client, data string) {
	t.Helper()
	ca, err := auth.OpenAuthority(filepath.Join(data, "pki"), nil)
	expectMessage(t, err, "<nil>")
	issued, err := ca.Issue(auth.Subject{Name: auth.NodePrefix + "n1", Groups: []string{auth.GroupNodes}})
	expectMessage(t, err, "<nil>")
	pair, err := tls.X509KeyPair(issued.Cert, issued.Key)
	expectMessage(t, err, "<nil>")

	agent := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "" {
			http.NotFound(w, r)
			return
		}
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n")
		_, _ = io.Copy(io.Discard, conn)
	}))
	agent.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	agent.StartTLS()
	t.Cleanup(agent.Close)

	create(t, admin, doc(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n1"},
		"status":{"addresses":[{"type":"InternalIP","address":"127.0.0.1"}],"daemonEndpoints":{"kubeletEndpoint":{"Port":%d}}}}`, agent.Listener.Addr().(*net.TCPAddr).Port))
	create(t, admin, doc(t, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p","namespace":"default"},"spec":{"nodeName":"n1","containers":[{"name":"c","image":"i"}]}}`))
}

// execOnEach opens an exec stream through each server, and returns what waits for their end.
func execOnEach(t *testing.T, members []*running, config client.Config) (awaitEnd func()) {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(config.CA)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}

	var streams []io.ReadCloser
	for _, member := range members {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, member.URL()+"/api/v1/namespaces/default/pods/p/exec", nil)
		expectMessage(t, err, "<nil>")
		request.Header = http.Header{"Authorization": {"Bearer " + config.Token}, "Connection": {"Upgrade"}, "Upgrade": {"SPDY/3.1"}}

		response, err := transport.RoundTrip(request)
		expectMessage(t, err, "<nil>")
		t.Cleanup(func() { _ = response.Body.Close() })
		if response.StatusCode != http.StatusSwitchingProtocols {
			t.Fatalf("exec through %s: %s", member.URL(), response.Status)
		}
		streams = append(streams, response.Body)
	}

	return func() {
		t.Helper()
		for _, stream := range streams {
			timeout := time.AfterFunc(time.Minute, func() { _ = stream.Close() })
			_, _ = io.Copy(io.Discard, stream)
			if !timeout.Stop() {
				t.Fatal("an exec stream stayed open")
			}
			_ = stream.Close()
		}
	}
}

func TestRevokedLoginFailsOnEveryServer(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	members, options := startMembers(t, 3)
	admin := members[1].admin(t)
	startPod(t, admin, options[0].Data)
	ann := issueLogin(t, admin, "ann", "cluster-admin")
	for _, member := range members {
		c := member.connect(t, ann)
		expectMessage(t, listNamespaces(t, c), "<nil>")
		awaitMessage(t, "<nil>", func() error { return readStatus(t, c) })
	}
	awaitWatches := watchOnEach(t, members, ann)
	awaitExecs := execOnEach(t, members, ann)

	// The very next request fails, whether or not its server has the deletion yet.
	expectMessage(t, admin.Delete(t.Context(), api.LoginKind.Key("", "ann"), ""), "<nil>")
	for _, member := range members {
		c := member.connect(t, ann)
		expectMessage(t, readStatus(t, c), `login "ann" was revoked`)
		expectMessage(t, listNamespaces(t, c), `login "ann" was revoked`)
	}
	awaitWatches()
	awaitExecs()
}

func TestServerWithoutLeaderAcceptsNoLogin(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	members, options := startMembers(t, 2)
	revoked := loadKubeconfig(t, members[1].AdminKubeconfig())
	expectMessage(t, members[0].admin(t).RotateAdmin(t.Context()), "<nil>")
	ann := members[1].connect(t, issueLogin(t, members[0].admin(t), "ann", "cluster-admin"))
	awaitMessage(t, "<nil>", func() error { return readStatus(t, ann) })
	awaitMessage(t, "<nil>", func() error { return listNamespaces(t, members[1].admin(t)) })

	members[0].stop(t)
	expectMessage(t, readStatus(t, ann), "has no leader")

	// Root can still read the status, also after a restart that cannot replay the log.
	expectMessage(t, readStatus(t, members[1].admin(t)), "<nil>")
	members[1].stop(t)
	options[1].Listen = strings.TrimPrefix(members[1].URL(), "https://")
	alone, err := server.New(options[1])
	expectMessage(t, err, "<nil>")

	ctx, cancel := context.WithCancel(t.Context())
	restarted := &running{Server: alone, cancel: cancel, done: make(chan error, 1)}
	go func() { restarted.done <- alone.Run(ctx) }()
	defer restarted.stop(t)
	awaitMessage(t, "<nil>", func() error { return readStatus(t, members[1].admin(t)) })
	expectMessage(t, readStatus(t, members[1].connect(t, revoked)), "revoked")
}

func TestRotateAdminOnEveryServer(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	members, options := startMembers(t, 3)
	var copies []client.Config
	for _, member := range members {
		copies = append(copies, loadKubeconfig(t, member.AdminKubeconfig()))
	}
	viewer := members[0].connect(t, issueLogin(t, members[0].admin(t), "viewer", "view"))
	ann := members[1].connect(t, issueLogin(t, members[0].admin(t), "ann", "cluster-admin"))
	expectMessage(t, viewer.RotateAdmin(t.Context()), "cannot post")

	// The third server misses the rotation.
	members[2].stop(t)
	awaitEnd := watchOnEach(t, members[:2], copies[1])
	expectMessage(t, ann.RotateAdmin(t.Context()), "<nil>")
	awaitEnd()
	expectMessage(t, listNamespaces(t, ann), "<nil>")
	expectMessage(t, ann.Delete(t.Context(), api.LoginKind.Key("", "ann"), ""), "<nil>")
	members[2] = startWith(t, options[2])

	for _, member := range members {
		for _, old := range copies {
			expectMessage(t, listNamespaces(t, member.connect(t, old)), "administrator's kubeconfig was revoked")
		}
		awaitMessage(t, "<nil>", func() error { return listNamespaces(t, member.admin(t)) })
	}

	// A restart keeps the certificate, although the log is replayed from before the rotation.
	before := loadKubeconfig(t, members[1].AdminKubeconfig())
	members[1].stop(t)
	members[1] = startWith(t, options[1])
	if after := loadKubeconfig(t, members[1].AdminKubeconfig()); string(after.Cert) != string(before.Cert) {
		t.Error("a restart replaced the administrator's certificate")
	}
}

func TestRotateAdminReplacesBothFiles(t *testing.T) {
	o := server.Options{Data: t.TempDir(), Advertise: "localhost"}
	s := startWith(t, o)
	old := loadKubeconfig(t, s.RemoteKubeconfig())

	expectMessage(t, s.admin(t).RotateAdmin(t.Context()), "<nil>")
	expectMessage(t, listNamespaces(t, s.connect(t, old)), "was revoked")
	expectMessage(t, listNamespaces(t, s.connect(t, loadKubeconfig(t, s.RemoteKubeconfig()))), "<nil>")

	// Root gets back in even after losing the files.
	s.stop(t)
	for _, name := range []string{"admin.kubeconfig", "pki/admin.crt", "pki/admin.key"} {
		expectMessage(t, os.Remove(filepath.Join(o.Data, name)), "<nil>")
	}
	s = startWith(t, o)
	expectMessage(t, listNamespaces(t, s.admin(t)), "<nil>")
	expectMessage(t, listNamespaces(t, s.connect(t, old)), "was revoked")
}
