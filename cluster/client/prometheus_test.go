package client_test

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
)

func encodeCA(s *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

// echoQuery answers with what it was asked.
func echoQuery(w http.ResponseWriter, r *http.Request) {
	seen := fmt.Sprintf("%s|%s|%s%s", r.URL.RequestURI(), r.Header.Get("Authorization"), r.Header.Get("X-Scope-OrgID"), r.Header.Get("Impersonate-User"))
	fmt.Fprintf(w, `{"status": "success", "data": %q}`, seen)
}

// connectWithSecret returns a client of an API server that has the Secret shop/login.
func connectWithSecret(t *testing.T, values map[string]string) *client.Client {
	secret := corev1.Secret{
		APIVersion: "v1", Kind: "Secret",
		Namespace: "shop", Name: "login",
		Data: map[string][]byte{},
	}
	for key, value := range values {
		secret.Data[key] = []byte(value)
	}

	mux := http.NewServeMux()
	mux.HandleFunc("/api/v1/namespaces/ops/services/", echoQuery)
	mux.HandleFunc("/api/v1/namespaces/shop/secrets/login", func(w http.ResponseWriter, _ *http.Request) {
		if err := json.NewEncoder(w).Encode(secret); err != nil {
			t.Error(err)
		}
	})
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)

	c, err := client.New(client.Config{Server: server.URL, CA: []byte(encodeCA(server)), Token: "cluster-token"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestQueryPrometheusService(t *testing.T) {
	server := client.PrometheusServer{Address: "ops/https:prom:9090/prometheus", Access: api.PrometheusAccess{Tenant: "shop"}}

	var got string
	_, err := connectWithSecret(t, nil).QueryPrometheusServer(t.Context(), server, "alerts", nil, &got)

	const want = "/api/v1/namespaces/ops/services/https:prom:9090/proxy/prometheus/api/v1/alerts|Bearer cluster-token|shop"
	if err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestQueryPrometheusURL(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/echo/", echoQuery)
	mux.Handle("/moved/", http.RedirectHandler("/target", http.StatusTemporaryRedirect))
	mux.HandleFunc("/target", func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") })
	mux.HandleFunc("/denied/", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "s3cret", http.StatusUnauthorized) })
	mux.HandleFunc("/page/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>s3cret") })
	mux.HandleFunc("/failing/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"status": "error", "error": "s3cret has no quota"}`, http.StatusUnprocessableEntity)
	})
	server := httptest.NewTLSServer(mux)
	defer server.Close()

	ca := encodeCA(server)
	token := map[string]string{"ca.crt": ca, "token": "s3cret\n"}
	for name, test := range map[string]struct {
		prefix string
		secret map[string]string
		want   string
	}{
		"token":         {"/echo", token, "/echo/api/v1/query?query=up|Bearer s3cret|shop."},
		"password":      {"/echo/", map[string]string{"ca.crt": ca, "username": "a", "password": "b"}, "|Basic YTpi|shop."},
		"only a CA":     {"/echo", map[string]string{"ca.crt": ca}, "query=up||shop."},
		"unknown CA":    {"/echo", map[string]string{"token": "s3cret"}, "under the key ca.crt"},
		"invalid CA":    {"/echo", map[string]string{"ca.crt": "s3cret"}, "no PEM certificate"},
		"wrong key":     {"/echo", map[string]string{"bearer": "s3cret"}, "none of the keys"},
		"invalid token": {"/echo", map[string]string{"token": "Bearer s3cret"}, "token alone"},
		"no username":   {"/echo", map[string]string{"password": "s3cret"}, "both of the keys"},
		"redirect":      {"/moved", token, "redirects are not followed"},
		"denied":        {"/denied", token, "401 Unauthorized; check kubernetes.prometheus.secret"},
		"other server":  {"/page", token, "check the URL's path prefix"},
		"failed query":  {"/failing", token, "the query failed: *** has no quota"},
	} {
		t.Run(name, func(t *testing.T) {
			s := client.PrometheusServer{Address: server.URL + test.prefix, Namespace: "shop", Access: api.PrometheusAccess{Secret: "login", Tenant: "shop"}}
			c := connectWithSecret(t, test.secret).Impersonate("deployer", nil)

			var got string
			if _, err := c.QueryPrometheusServer(t.Context(), s, "query", url.Values{"query": {"up"}}, &got); err != nil {
				got = err.Error()
				if strings.Contains(got, "s3cret") {
					t.Errorf("the error has the secret: %s", got)
				}
			}
			if !strings.Contains(got+".", test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
