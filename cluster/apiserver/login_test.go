package apiserver_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/internal/audit"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/testenv"
)

func roleIn(role string, namespaces ...string) api.LoginSpec {
	return api.LoginSpec{Role: role, Namespaces: namespaces, AllNamespaces: len(namespaces) == 0}
}

// encodeLogin returns a Login for a token. It expires in an hour, unless spec says otherwise.
func encodeLogin(t *testing.T, token auth.LoginToken, spec api.LoginSpec) object.Object {
	t.Helper()
	spec.TokenHash = token.Hash()
	spec.Expires.Time = cmp.Or(spec.Expires.Time, time.Now().Add(time.Hour))
	login, err := api.Encode(api.LoginKind, &api.Login{Name: token.Name, Spec: spec})
	if err != nil {
		t.Fatal(err)
	}
	return login
}

func (h *harness) issueLogin(t *testing.T, name string, spec api.LoginSpec) auth.LoginToken {
	t.Helper()
	token := auth.NewLoginToken(name)
	stored, err := h.registry.As(registry.System).Create(t.Context(), encodeLogin(t, token, spec))
	if err != nil {
		t.Fatal(err)
	}
	token.UID = stored.Meta().UID
	return token
}

func (h *harness) clientWith(t *testing.T, token auth.LoginToken) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Server: h.url, CA: h.creds.Authority().PEM(), Token: token.Text()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func (h *harness) kubectlWith(t *testing.T, token auth.LoginToken) *kubectl {
	t.Helper()
	text, err := client.TokenKubeconfig{Server: h.url, CA: h.creds.Authority().PEM(), Token: token.Text(), User: token.Name}.Encode()
	if err != nil {
		t.Fatal(err)
	}

	k := h.kubectl(t)
	k.config = filepath.Join(k.home, "config")
	if err := os.WriteFile(k.config, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return k
}

// bearerTransport adds a token, if it has one, to each request.
type bearerTransport struct {
	*http.Transport
	token string
}

func (b bearerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if b.token != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+b.token)
	}
	return b.Transport.RoundTrip(r)
}

func (h *harness) transportWith(token auth.LoginToken) bearerTransport {
	return bearerTransport{&http.Transport{TLSClientConfig: &tls.Config{RootCAs: h.creds.Authority().Pool()}}, token.Text()}
}

func listConfigMaps(t *testing.T, c *client.Client, namespace string) error {
	_, err := c.List(t.Context(), api.ConfigMap, api.ListOptions{Namespace: namespace})
	return err
}

func TestLoginWithKubectl(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	h, readAudit := startAudited(t)
	token := h.issueLogin(t, "ann", roleIn("edit", "default"))
	admin, ann := h.kubectl(t), h.kubectlWith(t, token)

	contains(t, "whoami", ann.run(t, "", "auth", "whoami"), "login:ann")
	ann.run(t, "", "create", "configmap", "hers")
	contains(t, "another namespace", ann.fails(t, "", "get", "configmaps", "-n", "kube-system"), `User "login:ann" cannot list`)
	contains(t, "table", admin.run(t, "", "get", "logins"), "ann", "edit", "default", "valid")
	contains(t, "an edit", admin.fails(t, "", "patch", "login", "ann", "--type=merge", "-p", `{"spec":{"role":"admin"}}`), "unless tokenHash changes")

	// A copy of the Login has the hash, and still does not revive the credential.
	saved := admin.run(t, "", "get", "login", "ann", "-o", "jsonpath={.spec}")
	admin.run(t, "", "delete", "login", "ann")
	contains(t, "revoked", ann.fails(t, "", "get", "configmaps"), `login "ann" was revoked`)
	contains(t, "revoked, without cached discovery", h.kubectlWith(t, token).fails(t, "", "get", "configmaps"), `login "ann" was revoked`)
	admin.run(t, `{"apiVersion":"writ.dev/v1alpha1","kind":"Login","metadata":{"name":"ann"},"spec":`+saved+`}`, "create", "-f", "-")
	contains(t, "recreated", ann.fails(t, "", "get", "configmaps"), `login "ann" was revoked`)

	events, text := readAudit()
	isCreation := func(e audit.Event) bool {
		return e.Verb == "create" && e.User.Username == "login:ann" && e.ObjectRef != nil && e.ObjectRef.Name == "hers"
	}
	if !slices.ContainsFunc(events, isCreation) {
		t.Errorf("the audit log does not name the person:\n%s", text)
	}
	contains(t, "audit log", text, `"writ.dev/rejected-credential":"login \"ann\" was revoked`)
	if strings.Contains(text+saved, token.Secret) {
		t.Error("the audit log or the Login has the secret")
	}
}

func TestLoginRejections(t *testing.T) {
	t.Parallel()
	h := start(t)
	system := h.registry.As(registry.System)

	past := roleIn("view")
	past.Expires = metav1.NewTime(time.Now().Add(-time.Minute))
	expired := h.issueLogin(t, "expired", past)
	wrongSecret := expired
	wrongSecret.Secret = "wrong"

	held := h.issueLogin(t, "held", roleIn("view"))
	h.kubectl(t).run(t, "", "patch", "login", "held", "--type=merge", "-p", `{"metadata":{"finalizers":["example.com/hold"]}}`)
	if err := system.Delete(t.Context(), api.LoginKind.Key("", "held"), ""); err != nil {
		t.Fatal(err)
	}

	for want, token := range map[string]auth.LoginToken{
		`login "expired" expired at`:  expired,
		`login "expired" was revoked`: wrongSecret,
		`login "held" was revoked`:    held,
		`login "absent" was revoked`:  auth.NewLoginToken("absent"),
	} {
		err := listConfigMaps(t, h.clientWith(t, token), "default")
		if !apierrors.IsUnauthorized(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestLoginBindings(t *testing.T) {
	t.Parallel()
	h := start(t)
	admin := h.admin(t)

	bindRole(t, h, "ann", "view", "kube-system")
	ann := h.clientWith(t, h.issueLogin(t, "ann", roleIn("view", "default")))
	if err := listConfigMaps(t, ann, "kube-system"); !apierrors.IsForbidden(err) {
		t.Errorf("with the binding of a certificate's user of the same name: %v", err)
	}

	bindRole(t, h, "login:ann", "view", "kube-system")
	if err := listConfigMaps(t, ann, "kube-system"); err != nil {
		t.Errorf("with her own binding: %v", err)
	}

	// A Source acts as its author in this way.
	if err := admin.Delete(t.Context(), api.LoginKind.Key("", "ann"), ""); err != nil {
		t.Fatal(err)
	}
	for _, namespace := range []string{"default", "kube-system"} {
		err := listConfigMaps(t, admin.Impersonate("login:ann", nil), namespace)
		contains(t, "rights after the revocation", fmt.Sprint(err), `login "ann" was revoked or has expired`)
	}

	successor := roleIn("view", "default")
	_, err := admin.Create(t.Context(), encodeLogin(t, auth.NewLoginToken("ann"), successor))
	contains(t, "a successor", fmt.Sprint(err), "already gives rights to the user login:ann", "--keep-bindings")

	successor.KeepBindings = true
	if err := listConfigMaps(t, h.clientWith(t, h.issueLogin(t, "ann", successor)), "kube-system"); err != nil {
		t.Errorf("with a binding that was kept: %v", err)
	}
}

func TestLoginGivesNoMoreThanItsIssuerHas(t *testing.T) {
	t.Parallel()
	h := start(t)
	own := roleIn("edit", "default")
	own.Expires = metav1.NewTime(time.Now().Add(2 * time.Hour))
	lead := h.clientWith(t, h.issueLogin(t, "lead", own))
	createAs(t, h, registry.System, `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: issuer}, rules: [{apiGroups: [writ.dev], resources: [logins], verbs: [create, update]}]}`)
	createAs(t, h, registry.System, `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: issuer}, roleRef: {kind: ClusterRole, name: issuer}, subjects: [{kind: User, name: "login:lead"}]}`)
	bindRole(t, h, "login:heir", "admin", "kube-system")

	later, inheriting := roleIn("view", "default"), roleIn("view", "default")
	later.Expires = metav1.NewTime(time.Now().Add(3 * time.Hour))
	inheriting.KeepBindings = true

	const notHeld = "permissions not currently held"
	for _, tt := range []struct {
		name string
		spec api.LoginSpec
		want string
	}{
		{"equal", roleIn("edit", "default"), "<nil>"},
		{"wider-role", roleIn("admin", "default"), notHeld},
		{"other-namespace", roleIn("view", "default", "kube-system"), notHeld},
		{"all-namespaces", roleIn("view"), notHeld},
		{"heir", inheriting, notHeld},
		{"later", later, "later than that of your own login"},
		{"no-role", roleIn("veiw", "default"), `ClusterRole "veiw" does not exist`},
		{"system:admin", roleIn("view", "default"), "metadata.name"},
	} {
		_, err := lead.Create(t.Context(), encodeLogin(t, auth.NewLoginToken(tt.name), tt.spec))
		contains(t, tt.name, fmt.Sprint(err), tt.want)
	}

	_, err := lead.Update(t.Context(), encodeLogin(t, auth.NewLoginToken("equal"), roleIn("cluster-admin")))
	contains(t, "an update", fmt.Sprint(err), notHeld)
}

// serveEndlessStream is an agent whose logs and connections last until the server ends them.
func serveEndlessStream(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") == "" {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
		return
	}

	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n")
	_, _ = io.Copy(conn, conn)
}

// openStreams returns the bodies of a watch, a followed log and each kind of connection to a pod.
func openStreams(t *testing.T, h *harness, transport bearerTransport) map[string]io.ReadCloser {
	t.Helper()
	t.Cleanup(transport.CloseIdleConnections)

	streams := map[string]io.ReadCloser{}
	for _, path := range []string{"configmaps?watch=true", "pods/p/log?follow=true", "pods/p/exec", "pods/p/attach", "pods/p/portforward"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, h.url+proxyPrefix+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(path, "?") {
			request.Header.Set("Connection", "Upgrade")
			request.Header.Set("Upgrade", "SPDY/3.1")
		}

		response, err := transport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = response.Body.Close() })
		if response.StatusCode > http.StatusOK {
			t.Fatalf("%s: %s", path, response.Status)
		}
		streams[path] = response.Body
	}
	return streams
}

func awaitEnd(t *testing.T, cause string, streams map[string]io.ReadCloser) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	for path, body := range streams {
		stop := context.AfterFunc(ctx, func() { _ = body.Close() })
		_, _ = io.Copy(io.Discard, body)
		if !stop() {
			t.Errorf("%s is still open after %s", path, cause)
		}
	}
}

func TestStreamsEndWithTheCredential(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	h := start(t)
	system := h.registry.As(registry.System)
	startAgent(t, h, "n1", http.HandlerFunc(serveEndlessStream))
	createAs(t, h, registry.System, `{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: default}, spec: {nodeName: n1, containers: [{name: c, image: %q}]}}`, image)

	edit := roleIn("edit", "default")
	brief := edit
	brief.Expires = metav1.NewTime(time.Now().Add(10 * time.Second))
	expired := openStreams(t, h, h.transportWith(h.issueLogin(t, "expired", brief)))
	revoked := openStreams(t, h, h.transportWith(h.issueLogin(t, "revoked", edit)))
	replaced := openStreams(t, h, h.transportWith(h.issueLogin(t, "replaced", edit)))
	kept := openStreams(t, h, h.transportWith(h.issueLogin(t, "kept", edit)))
	admin := openStreams(t, h, bearerTransport{Transport: &http.Transport{TLSClientConfig: h.adminTLS(t)}})

	if err := system.Delete(t.Context(), api.LoginKind.Key("", "revoked"), ""); err != nil {
		t.Fatal(err)
	}
	if _, err := system.Update(t.Context(), encodeLogin(t, auth.NewLoginToken("replaced"), edit)); err != nil {
		t.Fatal(err)
	}
	if err := system.RotateAdmin(t.Context()); err != nil {
		t.Fatal(err)
	}

	awaitEnd(t, "the revocation", revoked)
	awaitEnd(t, "the replacement", replaced)
	awaitEnd(t, "the rotation", admin)
	awaitEnd(t, "the expiry", expired)

	exec := kept["pods/p/exec"].(io.ReadWriter)
	echo := make([]byte, len("open"))
	_, _ = io.WriteString(exec, "open")
	if _, err := io.ReadFull(exec, echo); err != nil || string(echo) != "open" {
		t.Errorf("the stream of a valid login: %q, %v", echo, err)
	}
}
