package apiserver_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

// startLogAgent registers a node whose agent is serve.
func startLogAgent(t *testing.T, h *harness, name string, serve http.HandlerFunc) *httptest.Server {
	t.Helper()
	n := join(t, h, name)
	agent := httptest.NewUnstartedServer(serve)
	agent.TLS = &tls.Config{Certificates: []tls.Certificate{n.pair}}
	agent.StartTLS()
	t.Cleanup(agent.Close)
	status := fmt.Sprintf(`{"addresses":[{"type":"InternalIP","address":"127.0.0.1"}],"daemonEndpoints":{"kubeletEndpoint":{"Port":%d}}}`, agent.Listener.Addr().(*net.TCPAddr).Port)
	if _, err := n.Create(t.Context(), must(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"`+name+`"},"status":`+status+`}`)); err != nil {
		t.Fatal(err)
	}
	return agent
}

func createAsSystem(t *testing.T, h *harness, text string) object.Object {
	t.Helper()
	o, err := h.registry.As(registry.System).Create(t.Context(), must(t, text))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestLogSearchMergesNodes(t *testing.T) {
	h := start(t)
	uid := createAsSystem(t, h, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop"}}`).Meta().UID
	for i, name := range []string{"even", "odd"} {
		startLogAgent(t, h, name, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/logSearch/"+uid {
				t.Errorf("path: %s", r.URL.Path)
			}
			var result api.LogResult
			for _, at := range []int{i, i + 2} {
				result.Lines = append(result.Lines, api.LogLine{Time: time.Unix(int64(at), 0), Text: fmt.Append(nil, at)})
			}
			_ = result.Encode(w)
		})
	}
	startLogAgent(t, h, "down", nil).Close()
	startLogAgent(t, h, "cut", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, `{"lines":1}`) })

	result, err := h.admin(t).SearchLogs(t.Context(), api.LogQuery{Namespace: "shop", Kind: "Deployment", Name: "web", Tail: 3})
	var text string
	for _, l := range result.Lines {
		text += string(l.Text)
	}
	if err != nil || text != "123" || result.IsComplete() || len(result.Notes) != 2 {
		t.Fatalf("got %q, %v, %v", text, result.Notes, err)
	}
	for i, want := range []string{"node cut did not answer", "node down did not answer"} {
		if !strings.HasPrefix(result.Notes[i].Message, want) {
			t.Errorf("got %q, want %q", result.Notes[i].Message, want)
		}
	}
}

func TestLogSearchAuthorization(t *testing.T) {
	h := start(t)
	createAsSystem(t, h, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"other"}}`)
	for user, rule := range map[string]string{
		"reader": `"apiGroups":[""],"resources":["pods/log"]`,
		"named":  `"apiGroups":[""],"resources":["pods/log"],"resourceNames":["web","logs"]`,
		"pods":   `"apiGroups":["","writ.dev"],"resources":["pods","logs"]`,
	} {
		head := `{"apiVersion":"rbac.authorization.k8s.io/v1","metadata":{"name":"` + user + `","namespace":"default"},`
		createAsSystem(t, h, head+`"kind":"Role","rules":[{"verbs":["get","list"],`+rule+`}]}`)
		createAsSystem(t, h, head+`"kind":"RoleBinding","roleRef":{"kind":"Role","name":"`+user+`"},"subjects":[{"kind":"User","name":"`+user+`"}]}`)
		for _, namespace := range []string{"default", "other", "absent"} {
			_, err := h.admin(t).Impersonate(user, nil).SearchLogs(t.Context(), api.LogQuery{Namespace: namespace, Kind: "Pod", Name: "web"})
			if allowed := user == "reader" && namespace == "default"; allowed && err != nil || !allowed && !apierrors.IsForbidden(err) {
				t.Errorf("%s in %s: %v", user, namespace, err)
			}
		}
	}
	if _, err := join(t, h, "n1").SearchLogs(t.Context(), api.LogQuery{Namespace: "default", Kind: "Pod", Name: "web"}); !apierrors.IsForbidden(err) {
		t.Errorf("a node: %v", err)
	}
}

func TestLogSearchesOfOneNamespaceAreBounded(t *testing.T) {
	h := start(t)
	arrived := make(chan struct{})
	startLogAgent(t, h, "n1", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("name") == "slow" {
			arrived <- struct{}{}
			<-r.Context().Done()
		}
		_ = api.LogResult{}.Encode(w)
	})
	admin := h.admin(t)
	ctx, cancel := context.WithCancel(t.Context())
	var searches sync.WaitGroup
	defer searches.Wait()
	defer cancel()
	for range 4 {
		searches.Go(func() { _, _ = admin.SearchLogs(ctx, api.LogQuery{Namespace: "default", Kind: "Job", Name: "slow"}) })
		<-arrived
	}
	byHand := http.Client{Transport: &http.Transport{TLSClientConfig: h.adminTLS(t), DisableKeepAlives: true}}
	for namespace, want := range map[string]int{"default": http.StatusTooManyRequests, "kube-system": http.StatusOK} {
		resp, err := byHand.Get(h.url + "/apis/" + api.DependencyKind.APIVersion() + "/namespaces/" + namespace + "/logs?kind=Job&name=quick")
		if err != nil {
			t.Fatal(err)
		}
		if resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("%s: %s", namespace, resp.Status)
		}
	}
}

func TestLogOwnerIsOnlyForThePodsNode(t *testing.T) {
	h := start(t)
	n1, n2 := join(t, h, "n1"), join(t, h, "n2")
	uid := createAsSystem(t, h, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p","namespace":"default"},"spec":{"nodeName":"n1","containers":[{"name":"a","image":"`+image+`"}]}}`).Meta().UID
	if owner, err := n1.GetLogOwner(t.Context(), "default", "p", uid); err != nil || owner.NamespaceUID == "" || !slices.Equal(owner.Chain, []string{"Pod/p"}) {
		t.Errorf("got %+v, %v", owner, err)
	}
	if _, err := n1.GetLogOwner(t.Context(), "default", "p", "of-an-earlier-pod"); !apierrors.IsForbidden(err) {
		t.Errorf("another UID: %v", err)
	}
	if _, err := n2.GetLogOwner(t.Context(), "default", "p", uid); !apierrors.IsForbidden(err) {
		t.Errorf("another node: %v", err)
	}
}
