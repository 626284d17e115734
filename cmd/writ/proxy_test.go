package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/render"
)

// interceptor may change a request. It returns the status to answer with, or 0
// to pass the request on.
type interceptor func(r *http.Request) int

// connectThrough makes a side reach its server through a proxy.
func (s *side) connectThrough(intercept interceptor) {
	proxy := httputil.NewSingleHostReverseProxy(s.server)
	proxy.Transport = s.raw.Transport
	var mu sync.Mutex
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		status := intercept(r)
		mu.Unlock()
		if status != 0 {
			w.WriteHeader(status)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	s.t.Cleanup(front.Close)
	c, err := client.New(client.Config{Server: front.URL})
	s.must(err)
	s.client = &kube.Cluster{Client: c}
}

func (s *side) applyYAML(texts ...string) (*apply.Plan, error) {
	var docs []object.Object
	for _, text := range texts {
		docs = append(docs, parseYAML(s.t, strings.ReplaceAll(text, "$NS", s.options.Namespace)))
	}
	plan, err := apply.Compute(s.t.Context(), s.client, render.FromObjects(docs), s.options)
	if err == nil {
		_, err = apply.Apply(s.t.Context(), s.client, plan, apply.CommitOptions{NoWait: true, Accept: apply.NameRisks(plan.ListRisks())})
	}
	return plan, err
}

// testFirstApplyRequests allows a dry run and a write for each object, and a tenth more for all else.
func testFirstApplyRequests(t *testing.T, kubeconfig string) {
	var docs []string
	for i := range 60 {
		docs = append(docs,
			fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: c%d, namespace: $NS}}`, i),
			fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: s%d, namespace: $NS}, spec: {clusterIP: None}}`, i))
	}

	requests := 0
	s := newSide(t, kubeconfig, apply.Kube, "requests")
	s.connectThrough(func(*http.Request) int {
		requests++
		return 0
	})
	_, err := s.applyYAML(docs...)
	s.must(err)

	if limit := len(docs) * 22 / 10; requests > limit {
		t.Errorf("the apply of %d objects sent %d requests, and the limit is %d", len(docs), requests, limit)
	}
}

func answerIf(condition bool, status int) int {
	if condition {
		return status
	}
	return 0
}

// testServerBehaviours runs --target kube against servers that are busy, old or
// partly unavailable.
func testServerBehaviours(t *testing.T, kubeconfig string) {
	seen := map[string]int{}
	for name, c := range map[string]struct {
		intercept interceptor
		empty     apply.Action
	}{
		"busy": {func(r *http.Request) int {
			request := r.Method + r.URL.Path
			seen[request]++
			return answerIf(seen[request] == 1 && !strings.HasPrefix(r.URL.Path, "/apis/"), http.StatusTooManyRequests)
		}, apply.Delete},
		"not-acceptable": {func(r *http.Request) int {
			return answerIf(strings.Contains(r.Header.Get("Accept"), "apidiscovery"), http.StatusNotAcceptable)
		}, apply.Delete},
		"legacy-paged": {func(r *http.Request) int {
			r.Header.Set("Accept", "application/json")
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=500", "limit=1", 1)
			return 0
		}, apply.Delete},
		"incomplete": {func(r *http.Request) int {
			r.Header.Set("Accept", "application/json")
			return answerIf(r.URL.Path == "/apis/policy/v1", http.StatusServiceUnavailable)
		}, apply.Keep},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSide(t, kubeconfig, apply.Kube, name)
			s.connectThrough(c.intercept)
			_, err := s.applyYAML(`{apiVersion: v1, kind: Namespace, metadata: {name: $NS-empty}}`, `{apiVersion: v1, kind: Namespace, metadata: {name: $NS-shared}}`,
				`{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: $NS-shared}}`)
			s.must(err)
			_, err = s.client.Create(t.Context(), parseYAML(t, `{apiVersion: v1, kind: ConfigMap, metadata: {name: theirs, namespace: `+name+`-shared}}`))
			s.must(err)
			plan, err := s.applyYAML()
			s.must(err)
			got := map[string]apply.Action{}
			for _, o := range plan.Objects {
				got[o.Key.Name] = o.Action
			}
			if want := (map[string]apply.Action{"a": apply.Delete, name + "-shared": apply.Keep, name + "-empty": c.empty}); !maps.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
	t.Run("history-first", func(t *testing.T) { testHistoryComesFirst(newSide(t, kubeconfig, apply.Kube, "history-first")) })
	t.Run("concurrent", func(t *testing.T) { testConcurrentWrites(newSide(t, kubeconfig, apply.Kube, "concurrent")) })
	t.Run("appearing", func(t *testing.T) { testObjectAppears(newSide(t, kubeconfig, apply.Kube, "appearing")) })
	t.Run("crd-lists", func(t *testing.T) { testCRDsAreNotListed(newSide(t, kubeconfig, apply.Kube, "crd-lists")) })
}

// testHistoryComesFirst fails first the write of a revision, then that of an object.
func testHistoryComesFirst(s *side) {
	const doc = `{apiVersion: v1, kind: Secret, metadata: {name: a, namespace: $NS}}`
	for _, refused := range []string{"writ-revision-", `"Secret"`, "nothing"} {
		s.connectThrough(func(r *http.Request) int {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			return answerIf(!r.URL.Query().Has("dryRun") && bytes.Contains(body, []byte(refused)), http.StatusForbidden)
		})
		_, applyErr := s.applyYAML(doc)
		history, err := apply.History(s.t.Context(), s.client, s.options.Namespace, "app")
		s.must(err)
		applied := refused == "nothing"
		if objects := s.listObjects(); (applyErr == nil) != applied || (len(history) == 1) != applied || (len(objects) == 1) != applied {
			s.t.Errorf("refusing %s: %d revisions, %d objects, error %v", refused, len(history), len(objects), applyErr)
		}
	}
}

// testConcurrentWrites forces a field just after another client wrote the object.
// A status update must not stop that, and an edit that no plan showed must.
func testConcurrentWrites(s *side) {
	const doc = `{apiVersion: v1, kind: Service, metadata: {name: a, namespace: $NS, labels: {by: writ}}, spec: {ports: [{port: 80}]}}`
	const path = "/api/v1/namespaces/%s/services/a"
	_, err := s.applyYAML(doc)
	s.must(err)
	direct := *s
	s.options.ForceFields = []string{"all"}
	for _, c := range []struct{ path, body, want string }{
		{path + "/status", `{"status":{"conditions":[{"type":"Seen","status":"True","reason":"Seen","message":"","lastTransitionTime":"2020-01-01T00:00:00Z"}]}}`, "writ"},
		{path, `{"metadata":{"labels":{"by":"latecomer"}}}`, "latecomer"},
	} {
		direct.editAsOther(path, "merge-patch+json", `{"metadata":{"labels":{"by":"other"}}}`)
		interfere := sync.OnceFunc(func() { direct.editAsOther(c.path, "merge-patch+json", c.body) })
		s.connectThrough(func(r *http.Request) int {
			if r.Method == http.MethodPatch && !r.URL.Query().Has("dryRun") {
				interfere()
			}
			return 0
		})
		_, err := s.applyYAML(doc)
		if got := direct.listObjects()[api.Service.Key(s.options.Namespace, "a")].Meta().Labels["by"]; got != c.want || (err == nil) != (c.want == "writ") {
			s.t.Errorf("after %s: label %q, want %q; error %v", c.body, got, c.want, err)
		}
	}
}

// testObjectAppears creates an object with another immutable field between a plan's read and its
// dry run, as the second half of a replacement does.
func testObjectAppears(s *side) {
	const doc = `{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: $NS}, immutable: true, data: {by: %s}}`
	_, err := s.applyYAML(`{apiVersion: v1, kind: ConfigMap, metadata: {name: b, namespace: $NS}}`)
	s.must(err)

	direct := *s
	interfere := sync.OnceFunc(func() {
		if _, err := direct.applyYAML(fmt.Sprintf(doc, "other")); err != nil {
			s.t.Error(err)
		}
	})
	s.connectThrough(func(r *http.Request) int {
		if r.URL.Query().Has("dryRun") && strings.HasSuffix(r.URL.Path, "/a") {
			interfere()
		}
		return 0
	})

	plan, err := s.applyYAML(fmt.Sprintf(doc, "writ"))
	s.must(err)
	if got := plan.Objects[0].Action; got != apply.Replace {
		s.t.Errorf("got the action %s, want a replacement", got)
	}
}

func testCRDsAreNotListed(s *side) {
	s.connectThrough(func(r *http.Request) int {
		return answerIf(strings.HasSuffix(r.URL.Path, "/customresourcedefinitions"), http.StatusTeapot)
	})
	for range 2 {
		_, err := s.applyYAML(harness.GenerateCRDs("lists.example.com", s.options.Namespace, 2, 1)...)
		s.must(err)
	}
}

// interceptWrites starts a proxy that passes each write to forwardWrite, and answers for
// logs itself. It returns a kubeconfig that leads to the proxy.
func interceptWrites(t *testing.T, kubeconfig string, forwardWrite func(http.Handler, http.ResponseWriter, *http.Request)) string {
	server, raw := harness.ConnectRaw(t, kubeconfig)
	proxy := httputil.NewSingleHostReverseProxy(server)
	proxy.Transport = raw.Transport
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }

	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		isDryRun := r.URL.Query().Has("dryRun") || bytes.Contains(body, []byte(`"dryRun":`))

		switch {
		case strings.HasSuffix(r.URL.Path, "/log"):
		case r.Method == http.MethodGet, isDryRun, strings.HasSuffix(r.URL.Path, "reviews"):
			proxy.ServeHTTP(w, r)
		default:
			forwardWrite(proxy, w, r)
		}
	}))
	t.Cleanup(front.Close)

	proxied := filepath.Join(t.TempDir(), "kubeconfig")
	const config = `{apiVersion: v1, kind: Config, current-context: a, contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {server: %q}}]}`
	must(t, os.WriteFile(proxied, fmt.Appendf(nil, config, front.URL), 0o600))
	return proxied
}
