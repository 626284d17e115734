package identity

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/internal/testenv"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

type cluster struct {
	*server.Server
	t     *testing.T
	data  string
	admin *client.Client
	stop  func()
}

func startCluster(t *testing.T, o server.Options) *cluster {
	o.Data, o.Listen = cmp.Or(o.Data, t.TempDir()), cmp.Or(o.Listen, "127.0.0.1:0")
	c := &cluster{Server: must(server.New(o)), t: t, data: o.Data}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- c.Run(ctx) }()
	select {
	case <-c.Ready():
	case err := <-done:
		t.Error(err)
	}
	c.admin = must(client.FromKubeconfig(c.AdminKubeconfig()))
	c.stop = sync.OnceFunc(func() { c.admin.Close(); cancel(); <-done })
	t.Cleanup(c.stop)
	return c
}

// invite returns the options of a new node n1.
func (c *cluster) invite(ttl time.Duration) Options {
	in := must(Invite(c.t.Context(), c.admin, ttl))
	return Options{Dir: c.t.TempDir(), Name: "n1", Server: in.Server, Token: in.Token}
}

// register opens an identity and creates its Node with it.
func register(t *testing.T, o Options) *Identity {
	id := must(Open(t.Context(), o))
	t.Cleanup(id.Client.Close)
	id.interval = 10 * time.Millisecond
	_, err := id.Client.Create(t.Context(), must(api.Encode(api.Node, &corev1.Node{Name: id.Name})))
	if !apierrors.IsAlreadyExists(err) {
		check(err)
	}
	return id
}

func wantRefusal(t *testing.T, o Options, text string) {
	t.Helper()
	if _, err := Open(t.Context(), o); err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestNameIsBoundUntilNodeIsDeleted(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := startCluster(t, server.Options{})
	first, second := c.invite(time.Hour), c.invite(time.Hour)
	must(Open(t.Context(), first))
	wantRefusal(t, second, "try again in a minute")
	id := register(t, Options{Dir: first.Dir})
	wantRefusal(t, second, "writ drain n1 --lost")
	wantRefusal(t, Options{Dir: second.Dir, Name: "n1", Kubeconfig: c.NodeKubeconfig()}, "writ drain n1 --lost")

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	events := must(id.Client.Watch(ctx, api.Service, 0, api.ListOptions{}))
	check(c.admin.Delete(ctx, api.Node.Key("", "n1"), ""))
	for range events {
	}
	if err := id.Maintain(ctx); !apierrors.IsUnauthorized(err) {
		t.Errorf("the watch and Maintain must end on revocation, got %v", err)
	}
	register(t, second)
	wantRefusal(t, Options{Dir: first.Dir}, "is revoked")
	check(c.admin.Delete(ctx, api.Node.Key("", "n1"), ""))
	register(t, first)
}

func TestStoppedAgentKeepsNameOnlyWithStoredKey(t *testing.T) {
	c := startCluster(t, server.Options{})
	stopped := must(api.Encode(api.Node, &corev1.Node{
		Name:   "n1",
		Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionFalse}}},
	}))
	temporary, stored := c.invite(time.Hour), c.invite(time.Hour)
	temporary.Embedded = true
	id := register(t, temporary)
	wantRefusal(t, stored, "another agent's key")
	must(id.Client.UpdateStatus(t.Context(), stopped))
	register(t, stored)
	wantRefusal(t, temporary, "another agent's key")
}

func TestServerIsDown(t *testing.T) {
	c := startCluster(t, server.Options{})
	joined, late := c.invite(time.Hour), c.invite(time.Hour)
	register(t, joined)
	c.stop()
	id := must(Open(t.Context(), Options{Dir: joined.Dir}))
	defer id.Client.Close()
	late.Name = "n2"
	late.Waiting = func(error) { startCluster(t, server.Options{Data: c.data, Listen: id.APIAddress}) }
	register(t, late)
	if _, err := id.Client.Version(t.Context()); err != nil || id.Name != "n1" || !id.Address.IsLoopback() {
		t.Errorf("restarted as %s at %s: %v", id.Name, id.Address, err)
	}
}

func TestRenewal(t *testing.T) {
	c := startCluster(t, server.Options{})
	id := register(t, c.invite(time.Hour))
	age := func(months int) {
		past := must(auth.OpenAuthority(filepath.Join(c.data, "pki"), func() time.Time { return time.Now().AddDate(0, -months, 0) }))
		id.stored.Certificate = string(must(past.SignNode("n1", must(id.stored.createCSR(id.Address)))))
		id.current.Store(must(id.stored.keyPair()))
		check(id.stored.save(id.path))
	}
	age(13)
	id = register(t, Options{Dir: id.o.Dir})

	age(9)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	serving, old := id.ServingTLS(), id.stored.Certificate
	wg.Go(func() { check(id.Maintain(ctx)) })
	for must(serving.GetCertificate(nil)).Leaf.NotAfter.Before(time.Now().AddDate(0, 11, 0)) {
		if !sleep.For(ctx, id.interval) {
			t.Fatal("the certificate was not renewed")
		}
	}
	if must(loadRecord(id.path)).Certificate == old {
		t.Error("the renewed certificate was not stored")
	}
}

func TestTokenIsNotSentToUnverifiedServer(t *testing.T) {
	c := startCluster(t, server.Options{})
	for ca, want := range map[string]string{"other": "token was not sent", c.admin.CA(): "unknown authority"} {
		mock := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "" {
				t.Error("the token was sent")
			}
			check(json.NewEncoder(w).Encode(client.ClusterInfo{CA: []byte(ca)}))
		}))
		o := c.invite(time.Hour)
		o.Server = mock.URL
		wantRefusal(t, o, want)
		mock.Close()
	}
}

func TestNodeDoesNotPassAsAPI(t *testing.T) {
	o := startCluster(t, server.Options{}).invite(time.Hour)
	o.Name = "kubernetes"
	id := register(t, o)
	for _, host := range []string{"kubernetes", "127.0.0.1"} {
		if _, err := id.current.Load().Leaf.Verify(x509.VerifyOptions{Roots: id.ServingTLS().ClientCAs, DNSName: host}); err == nil {
			t.Errorf("the certificate is valid for the server %s", host)
		}
	}
}

func TestBadInputKeepsIdentity(t *testing.T) {
	c, other := startCluster(t, server.Options{}), startCluster(t, server.Options{})
	id := register(t, c.invite(time.Hour))
	before := string(must(os.ReadFile(id.path)))
	for want, o := range map[string]Options{
		"expired at":           other.invite(-time.Minute),
		"malformed":            {Token: "abc"},
		"https://HOST:PORT":    {Server: "127.0.0.1:1"},
		"cluster was replaced": {Server: other.URL()},
		`belongs to node "n1"`: {Name: "n2"},
		"not a unicast":        {Address: netip.IPv4Unspecified()},
	} {
		o.Dir = id.o.Dir
		wantRefusal(t, o, want)
	}
	if string(must(os.ReadFile(id.path))) != before {
		t.Error("a failed join changed the identity")
	}
	register(t, Options{Dir: id.o.Dir, Kubeconfig: other.NodeKubeconfig()})
	register(t, id.o)
	for _, corrupt := range []string{"", "{}", before[:len(before)/2], strings.Replace(before, "BEGIN CERT", "", 1)} {
		check(os.WriteFile(id.path, []byte(corrupt), 0o600))
		wantRefusal(t, id.o, "is corrupt")
	}
}

func TestRestartWhileConfiguredServerIsDown(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	first := startCluster(t, server.Options{ElectionTimeout: 2 * time.Second})
	o := first.invite(time.Hour)
	id := register(t, o)
	in := must(InviteServer(t.Context(), first.admin, time.Hour))
	for range 2 {
		startCluster(t, server.Options{Join: in.Server, JoinToken: in.Token, ElectionTimeout: 2 * time.Second})
	}
	check(id.Client.Ready(t.Context()))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	check(id.Maintain(ended))
	for len(must(client.LoadKubeconfig(first.NodeKubeconfig())).Servers) < 3 {
		time.Sleep(50 * time.Millisecond)
	}
	first.stop()

	id = register(t, o)
	check(id.obtainCertificate(t.Context(), false))
	if id.Client.CurrentAddress() == id.APIAddress {
		t.Error("pods would still be relayed to the stopped server")
	}
	register(t, Options{Dir: t.TempDir(), Name: "n2", Kubeconfig: first.NodeKubeconfig()})
}
