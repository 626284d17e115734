package apiserver_test

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/internal/agents"
	"github.com/writ-dev/writ/cluster/registry"
)

func TestAgentIsVerifiedByNameAndKey(t *testing.T) {
	h, ctx := start(t), t.Context()
	sys := h.registry.As(registry.System)
	mock := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	mock.TLS = &tls.Config{Certificates: []tls.Certificate{join(t, h, "n1").pair}}
	mock.StartTLS()
	defer mock.Close()
	nodes := agents.New(sys, h.creds.NodeTLS())
	defer nodes.Close()
	registerAndCall := func(name, want string) {
		t.Helper()
		if _, err := sys.Create(ctx, doc(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":%q},"status":{"addresses":[{"type":"InternalIP","address":"127.0.0.1"}],"daemonEndpoints":{"kubeletEndpoint":{"Port":%d}}}}`,
			name, mock.Listener.Addr().(*net.TCPAddr).Port)); err != nil {
			t.Fatal(err)
		}
		body, err := nodes.Get(ctx, name, "/usage", nil)
		if err == nil {
			body.Close()
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
	registerAndCall("n1", "<nil>")
	registerAndCall("n2", `not to node "n2"`)
	if err := sys.Delete(ctx, api.Node.Key("", "n1"), ""); err != nil {
		t.Fatal(err)
	}
	nodes.Close()
	registerAndCall("n1", "revoked")
}

// An agent that joined before names were bound survives the server's upgrade.
func TestUnboundCertificate(t *testing.T) {
	h, ctx := start(t), t.Context()
	c, err := client.Over(h.url, &http.Client{Transport: &http.Transport{TLSClientConfig: h.userTLS(t, auth.NodePrefix+"n1", auth.GroupNodes)}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	n := doc(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n1"}}`)
	if _, err := c.Create(ctx, n); err != nil {
		t.Fatal(err)
	}
	if err := h.admin(t).Delete(ctx, n.Key(), ""); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Create(ctx, n); !apierrors.IsUnauthorized(err) {
		t.Errorf("after its Node was deleted: %v", err)
	}
}
