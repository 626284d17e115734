package gitsync_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const lateConfigMap = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: late, annotations: {argocd.argoproj.io/sync-wave: '1'}}\n"

func formatJob(annotations string) string {
	return "apiVersion: batch/v1\nkind: Job\nmetadata: {name: work, annotations: {" + annotations + "}}\n" +
		"spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: 'job:1'}]}}}\n"
}

// failWork marks the Job of formatJob as failed, once it exists.
func (w *world) failWork() {
	w.t.Helper()
	k := api.Job.Key("default", "work")
	w.until("shop", "running its Job", func(*api.Source) bool {
		_, err := w.client.Get(w.t.Context(), k)
		return err == nil
	})
	tree := w.get(k).Tree()
	tree["status"] = map[string]any{"conditions": []any{map[string]any{"type": "FailureTarget", "status": "True", "message": "boom"}}}
	o, err := object.FromTree(tree)
	if err == nil {
		_, err = w.system.UpdateStatus(w.t.Context(), o)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

type notification struct{ Commit, State, Message string }

// notifyTo creates the Source shop with a webhook that answers with the status from respond.
func (w *world) notifyTo(respond func(notification) int) {
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		var m notification
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			w.t.Error(err)
		}
		out.WriteHeader(respond(m))
	}))
	w.t.Cleanup(server.Close)
	w.endTerm()
	loop, err := gitsync.New(gitsync.Options{Dir: w.t.TempDir(), AllowFile: true, Render: renderHere, NotifyHosts: []string{server.URL}})
	if err != nil {
		w.t.Fatal(err)
	}
	w.beginTerm(loop)
	w.create(fmt.Sprintf(`{"apiVersion":"v1","kind":"Secret","metadata":{"namespace":"default","name":"hook"},"stringData":{"address":%q,"token":"key"}}`, server.URL))
	w.source("shop", func(s *api.SourceSpec) {
		s.Notifications = []api.SourceNotification{{Type: api.NotifyWebhook, SecretRef: corev1.LocalObjectReference{Name: "hook"}}}
	})
}

func TestHealthyWavesHaveNoWarning(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(configMap("config", "red") + webWith("config") + lateConfigMap)
	w.source("shop", func(*api.SourceSpec) {})
	w.completeRollout()
	s := w.until("shop", "applied", func(s *api.Source) bool { return s.Status.AppliedRevision != "" })
	if len(s.Status.Warnings) > 0 {
		t.Errorf("warnings: %q", s.Status.Warnings)
	}
}

func TestFailedWaveIsExplained(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(formatJob("") + lateConfigMap)
	var last atomic.Pointer[notification]
	w.notifyTo(func(m notification) int { last.Store(&m); return http.StatusOK })
	w.failWork()
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "Unhealthy", "push a fix, or delete Job")
	w.until("shop", "delivered", func(s *api.Source) bool { return s.Status.Notifications[0].Delivered })
	if m := last.Load().Message; !strings.Contains(m, "manifests.yaml:1") || !strings.Contains(m, "default/work") {
		t.Errorf("the message lacks the file or the object: %s", m)
	}
}

func TestFailedHookIsExplained(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(lateConfigMap)
	w.source("shop", func(*api.SourceSpec) {})
	w.commit(formatJob("argocd.argoproj.io/hook: PreSync") + lateConfigMap)
	w.change(api.SourceKind.Key("default", "shop"), func(o object.Object) object.Object {
		tree := o.Tree()
		tree["metadata"].(map[string]any)["annotations"] = map[string]any{api.AnnotationSync: "now"}
		o, _ = object.FromTree(tree)
		return o
	})
	w.failWork()
	wantReady(t, w.sync("shop", func(*api.Source) {}), false, "HookFailed", "-n default'; then push a fix, or delete Job")
}

func TestRetriesYieldToNewerCommit(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	first := w.commit(configMap("a", "red"))
	w.notifyTo(func(m notification) int {
		if m.Commit == first {
			return http.StatusServiceUnavailable
		}
		return http.StatusOK
	})
	w.until("shop", "retrying", func(s *api.Source) bool { return s.Status.Notifications[0].Error != "" })
	w.commit(configMap("a", "blue"))
	w.sync("shop", func(*api.Source) {})
	w.until("shop", "delivered", func(s *api.Source) bool { return s.Status.Notifications[0].Delivered })
}
