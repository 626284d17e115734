package client_test

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/internal/testenv"
)

func formatIDToken(expiry int64) string {
	return "e30." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp":%d}`, expiry)) + ".e30"
}

// echoCredentials is an OIDC issuer, and an API server that answers with what it was sent.
func echoCredentials(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		fmt.Fprintf(w, `{"token_endpoint": "https://%s/token"}`, r.Host)
	case "/token":
		fmt.Fprintf(w, `{"access_token": "a", "id_token": %q, "refresh_token": "rotated"}`, formatIDToken(5e9))
	default:
		sent := fmt.Sprint("<", r.Header["Authorization"], r.Header["Impersonate-User"], ">")
		fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "a", "labels": {"sent": %q}}}`, sent)
	}
}

func TestConnectAgreesWithKubectl(t *testing.T) {
	secure := httptest.NewTLSServer(http.HandlerFunc(echoCredentials))
	defer secure.Close()
	plain := httptest.NewServer(http.HandlerFunc(echoCredentials))
	defer plain.Close()

	ca := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}))
	trusted := fmt.Sprintf("server: %q, certificate-authority-data: %s", secure.URL, ca)
	formatOIDC := func(expiry int64) string {
		const user = "auth-provider: {name: oidc, config: {client-id: c%d, idp-issuer-url: %q, idp-certificate-authority-data: %s, id-token: %s, refresh-token: first}}"
		return fmt.Sprintf(user, expiry, secure.URL, ca, formatIDToken(expiry))
	}

	for name, test := range map[string]struct{ cluster, user, saved string }{
		"oidc":           {cluster: trusted, user: formatOIDC(4e9), saved: "first"},
		"expired oidc":   {cluster: trusted, user: formatOIDC(1), saved: "rotated"},
		"password":       {cluster: trusted, user: "username: a, password: b"},
		"impersonation":  {cluster: trusted, user: "token: t, as: b"},
		"server name":    {cluster: trusted + ", tls-server-name: example.com", user: "token: t"},
		"insecure":       {cluster: fmt.Sprintf("server: %q, insecure-skip-tls-verify: true", secure.URL), user: "token: t"},
		"no scheme":      {cluster: fmt.Sprintf("server: %q", plain.Listener.Addr()), user: "token: t"},
		"proxy":          {cluster: fmt.Sprintf(`server: "http://127.0.0.1:1", proxy-url: %q`, plain.URL), user: "token: t"},
		"undefined user": {cluster: fmt.Sprintf("server: %q", plain.URL)},
	} {
		t.Run(name, func(t *testing.T) {
			text := "current-context: a\ncontexts: [{name: a, context: {cluster: a, user: a}}]\nclusters: [{name: a, cluster: {" + test.cluster + "}}]\n"
			if test.user != "" {
				text += "users: [{name: a, user: {" + test.user + "}}]\n"
			}
			file := filepath.Join(t.TempDir(), "config")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}

			c, err := client.Connect(client.ConnectOptions{Kubeconfig: file})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Client.Close()
			answer, err := c.Client.Get(t.Context(), api.Namespace.Key("", "a"))
			if err != nil {
				t.Fatal(err)
			}
			if now, err := os.ReadFile(file); err != nil || !strings.Contains(string(now), test.saved) {
				t.Errorf("the kubeconfig lacks the refresh token %q: %v\n%s", test.saved, err, now)
			}

			kubectl := testenv.RequireKubectl(t)
			want, err := exec.CommandContext(t.Context(), kubectl, "--kubeconfig", file, "get", "--raw", "/api/v1/namespaces/a").CombinedOutput()
			if sent := answer.Meta().Labels["sent"]; err != nil || !strings.Contains(string(want), `"`+sent+`"`) {
				t.Errorf("Writ sent %s; kubectl got %s, %v", sent, want, err)
			}
		})
	}
}
