package gitsync_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
)

func TestNotifications(t *testing.T) {
	t.Parallel()
	type message struct{ Commit, State, Message string }
	received := make(chan message, 100)
	var calls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mac := hmac.New(sha256.New, []byte("key"))
		mac.Write(body)
		var m message
		switch {
		case r.URL.Path == "/dead":
			<-r.Context().Done()
		case calls.Add(1) == 1:
			w.Header().Set("Retry-After", "0")
			w.WriteHeader(http.StatusServiceUnavailable)
		case json.Unmarshal(body, &m) != nil || r.Header.Get("X-Hub-Signature-256") != fmt.Sprintf("sha256=%x", mac.Sum(nil)):
			t.Errorf("not signed JSON: %s", body)
		default:
			received <- m
		}
	}))
	t.Cleanup(server.Close)
	w := newWorld(t)
	restart := func(hosts ...string) {
		w.endTerm()
		loop, err := gitsync.New(gitsync.Options{Dir: t.TempDir(), AllowFile: true, Render: renderHere, NotifyHosts: hosts})
		if err != nil {
			t.Fatal(err)
		}
		w.beginTerm(loop)
	}
	var notifications []api.SourceNotification
	for _, name := range []string{"dead", "live"} {
		w.create(fmt.Sprintf(`{"apiVersion":"v1","kind":"Secret","metadata":{"namespace":"default","name":%q},"stringData":{"address":%q,"token":"key"}}`, name, server.URL+"/"+name))
		notifications = append(notifications, api.SourceNotification{Type: api.NotifyWebhook, SecretRef: corev1.LocalObjectReference{Name: name}})
	}
	expect := func(commit, state, text string) {
		t.Helper()
		w.sync("shop", func(*api.Source) {})
		w.until("shop", "delivered", func(s *api.Source) bool { return s.Status.Notifications[1].Delivered })
		if m := <-received; m.Commit != commit || m.State != state || !strings.Contains(m.Message, text) || strings.Contains(m.Message, "hunter2") {
			t.Errorf("got %+v, want %s of %s with %q", m, state, commit, text)
		}
	}

	first := w.commit(configMap("a", "red"))
	wantReady(t, w.source("shop", func(s *api.SourceSpec) { s.Notifications, s.Gates.MaxDeletes = notifications, new(int32) }), true, "Succeeded", "")
	w.until("shop", "refused", func(s *api.Source) bool {
		return strings.Contains(s.Status.Notifications[1].Error, "--sync-notify-host")
	})
	restart(server.URL)
	expect(first, "success", "ready")

	// Neither a poll nor a restart repeats it, so the next message is of the next commit.
	w.sync("shop", func(*api.Source) {})
	restart(server.URL)
	w.sync("shop", func(*api.Source) {})
	expect(w.commit("apiVersion: v1\nkind: Secret\nmetadata: {name: s}\ndata: {a: *hunter2}\n"), "failure", "RenderFailed: manifests.yaml")
	expect(w.commit(configMap("b", "red")), "waiting", "writ sync approve shop")
}

func TestSupersededCommitGetsFinalStatus(t *testing.T) {
	t.Parallel()
	received := make(chan string, 10)
	forge := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var status struct{ Ref, State string }
		if err := json.NewDecoder(r.Body).Decode(&status); err != nil {
			t.Error(err)
		}
		received <- path.Base(r.URL.Path) + " " + status.Ref + " " + status.State
	}))
	t.Cleanup(forge.Close)

	w := newWorld(t)
	w.endTerm()
	loop, err := gitsync.New(gitsync.Options{Dir: t.TempDir(), AllowFile: true, Render: renderHere, NotifyHosts: []string{forge.URL}})
	check(t, err)
	w.beginTerm(loop)

	w.secret("status", map[string][]byte{"token": []byte("example")})
	first := w.commit(webWith("one"))
	w.source("shop", func(s *api.SourceSpec) {
		s.Notifications = []api.SourceNotification{{Type: api.NotifyGitLab, SecretRef: corev1.LocalObjectReference{Name: "status"}, APIURL: forge.URL, Repository: "team/shop"}}
	})
	second := w.commit(webWith("two"))
	w.sync("shop", unchanged)

	for _, want := range []string{first + " main pending", first + " main canceled", second + " main pending"} {
		if got := <-received; got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}
