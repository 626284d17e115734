package client_test

import (
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/internal/testenv"
)

// member is a server that can be paused or given a faulty handler.
type member struct {
	*httptest.Server
	fault    atomic.Pointer[http.HandlerFunc]
	paused   atomic.Bool
	requests atomic.Int32
}

type pausingListener struct {
	net.Listener
	paused *atomic.Bool
}

func (l pausingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return pausingConn{c, l.paused}, err
}

type pausingConn struct {
	net.Conn
	paused *atomic.Bool
}

func (c pausingConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.paused.Load() {
			return n, err
		}
	}
}

// startPair returns two servers, and a way to connect to the first as the CLI does.
func startPair(t *testing.T, trust string) (a, b *member, connect func() *client.Client) {
	a, b = new(member), new(member)
	for _, m := range []*member{a, b} {
		m.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			m.requests.Add(1)
			w.Header().Set(api.HeaderServers, "http://127.0.0.1:1,"+a.URL+","+b.URL)
			if fault := m.fault.Load(); fault != nil {
				(*fault)(w, r)
			} else if r.URL.Query().Has("watch") {
				w.(http.Flusher).Flush()
				<-t.Context().Done()
			} else {
				fmt.Fprint(w, "{}")
			}
		}))
		m.EnableHTTP2, m.Listener = true, pausingListener{m.Listener, &m.paused}
		m.StartTLS()
		t.Cleanup(func() { m.CloseClientConnections(); m.Close() })
	}
	dir := t.TempDir()
	for name, content := range map[string][]byte{
		"ca":     pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw}),
		"config": fmt.Appendf(nil, "clusters: [{name: c, cluster: {server: %q, %s}}]\ncontexts: [{name: c, context: {cluster: c}}]", a.URL, trust),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return a, b, func() *client.Client {
		k, err := client.OpenKubeconfig(filepath.Join(dir, "config"))
		if err != nil {
			t.Fatal(err)
		}
		k.CacheDir = dir
		c, err := k.Connect("")
		if err != nil {
			t.Fatal(err)
		}
		return c.Client
	}
}

const trustCA = "certificate-authority: ca"

func TestFailoverRepeatsOnlyWhatIsSafe(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	respond := func(h http.HandlerFunc) func(*member) { return func(m *member) { m.fault.Store(&h) } }
	for name, test := range map[string]struct {
		fail         func(*member)
		repeatsWrite bool
	}{
		"stopped":     {(*member).Close, true},
		"paused":      {func(m *member) { m.paused.Store(true) }, true},
		"minority":    {respond(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Retry-After", "1"); w.WriteHeader(503) }), true},
		"lost leader": {respond(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }), false},
		"reset":       {respond(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, connect := startPair(t, trustCA)
			if err := connect().Ready(t.Context()); err != nil {
				t.Fatal(err)
			}
			test.fail(a)
			c := connect()
			if _, err := c.Transact(t.Context(), api.Transaction{}); (err == nil) != test.repeatsWrite || (b.requests.Load() == 1) != test.repeatsWrite {
				t.Errorf("write: %v, with %d requests to the second server", err, b.requests.Load())
			}
			if got := "https://" + c.CurrentAddress(); got != b.URL {
				t.Errorf("the client uses %s, want %s", got, b.URL)
			}
			if _, err := connect().Transact(t.Context(), api.Transaction{DryRun: true}); err != nil {
				t.Errorf("dry run: %v", err)
			}
		})
	}
}

func TestFailoverEndsWatchesOfPausedServer(t *testing.T) {
	t.Parallel()
	a, _, connect := startPair(t, trustCA)
	c := connect()
	var watches []<-chan api.Event
	for range 2 { // before and after the client has learned the servers
		events, err := c.Watch(t.Context(), api.Pod, 1, api.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		watches = append(watches, events)
	}
	a.paused.Store(true)
	if err := c.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, events := range watches {
		if e, open := <-events; open {
			t.Errorf("got %v, want the end of the watch", e)
		}
	}
}

func TestFailoverReportsConfiguredServer(t *testing.T) {
	for trust, stopBoth := range map[string]bool{trustCA: true, "insecure-skip-tls-verify: true": false} {
		a, b, connect := startPair(t, trust)
		c := connect()
		if err := c.Ready(t.Context()); err != nil {
			t.Fatal(err)
		}
		if a.Close(); stopBoth {
			b.Close()
		}
		if err := c.Ready(t.Context()); !strings.HasPrefix(fmt.Sprint(err), "server "+a.Listener.Addr().String()) {
			t.Errorf("%s: got %v", trust, err)
		}
	}
}

func TestDryRunOutlastsLostLeaders(t *testing.T) {
	a, b, connect := startPair(t, trustCA)
	c := connect()
	if err := c.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, m := range []*member{a, b} {
		m.fault.Store(new(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			m.fault.Store(nil)
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprintf(w, `{"kind": "Status", "status": "Failure", "reason": "ServiceUnavailable", "code": 503, "message": %q}`, api.MessageLeaderLost)
		})))
	}
	if _, err := c.Transact(t.Context(), api.Transaction{DryRun: true}); err != nil {
		t.Error(err)
	}
}
