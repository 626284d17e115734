package gitsync_test

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestRepairWhileWaiting(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		wantRepair := func(reason, color string, edit func(*api.Source)) *api.Source {
			t.Helper()
			w.sync("shop", edit)
			w.remove(api.ConfigMap.Key("default", "a"))
			s := w.sync("shop", unchanged)
			wantReady(t, s, false, reason, "")
			if got := w.color("a"); got != color {
				t.Fatalf("%s: a is %q, want %q; status %+v", reason, got, color, s.Status)
			}
			return s
		}

		w.commit(configMap("a", "red"))
		w.source("shop", asDeployer)
		w.commit(configMap("a", "blue"))
		w.sync("shop", unchanged)
		w.rollBack()
		wantRepair("ApprovalNeeded", "red", unchanged)
		if !w.hasEvent("Repaired") {
			t.Error("no Event tells of the repair")
		}

		w.commit("{apiVersion: v1, kind: Service, metadata: {name: s}, spec: {ports: [{port: 99999}]}}")
		wantRepair("PlanRefused", "red", unchanged)
		w.commit(configMap("a", "green"))
		wantRepair("DependencyNotReady", "red", func(s *api.Source) { s.Spec.DependsOn = []api.SourceReference{{Name: "absent"}} })

		w.hideRepository()
		wantRepair("RepositoryUnreachable", "red", unchanged)
		wantRepair("RepositoryUnreachable", "", func(s *api.Source) { s.Spec.Suspend = true })
		s := wantRepair("RepositoryUnreachable", "", func(s *api.Source) {
			s.Spec.Suspend = false
			s.Spec.Drift = "report"
		})
		if len(s.Status.Drift) != 1 {
			t.Errorf("got the drift %q", s.Status.Drift)
		}
	})
}

func TestRolloutOutlivesBrokenCommit(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	w := newWorld(t)
	w.commit(webWith("one"))
	w.source("shop", defaults)
	w.completeRollout()
	w.commit(webWith("two"))
	wantReady(t, w.sync("shop", unchanged), false, "Progressing", "")

	w.commit("kind: [\n")
	w.sync("shop", unchanged)
	w.endTerm()
	w.completeRollout()
	w.beginTerm(w.hooks)

	s := w.sync("shop", unchanged)
	wantReady(t, s, false, "RenderFailed", "")
	if s.Status.Rollout != nil || w.color("one") != "" {
		t.Errorf("the rollout has not pruned: %+v", s.Status)
	}
}

// canaryWith has a canary that times out, because no node runs its pod.
func canaryWith(config, timeout string) string {
	return strings.Replace(webWith(config), "{name: web}", `{name: web, annotations: {writ.dev/canary: "{duration: 1s, timeout: `+timeout+`}"}}`, 1)
}

func (w *world) awaitReplicaSet() {
	w.until("shop", "served by a ReplicaSet", func(*api.Source) bool { return strings.Contains(string(w.get(web).JSON()), `"updatedReplicas":1`) })
}

func TestCanaryEndsWhileGitHangs(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		var hangs atomic.Bool
		backend := gittest.Backend(t, filepath.Dir(w.repo.Dir))
		remote := httptest.NewTLSServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if hangs.Load() {
				<-t.Context().Done()
				return
			}
			backend.ServeHTTP(out, r)
		}))
		t.Cleanup(remote.Close)
		w.secret("git", map[string][]byte{"ca.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: remote.Certificate().Raw})})

		w.commit(canaryWith("one", "2s") + configMap("a", "red"))
		w.source("shop", func(s *api.SourceSpec) {
			asDeployer(s)
			s.Repo = remote.URL + "/shop/.git"
			s.SecretRef = &corev1.LocalObjectReference{Name: "git"}
		})
		w.awaitReplicaSet()
		w.commit(canaryWith("two", "2s") + configMap("a", "blue"))
		wantReady(t, w.sync("shop", unchanged), false, "Progressing", "canary")

		hangs.Store(true)
		w.restart()
		w.remove(api.ConfigMap.Key("default", "a"))
		w.until("shop", "restored", func(*api.Source) bool { return w.color("a") == "red" && w.hasEvent("CanaryFailed") })
		if state := w.get(web).Meta().Annotations[api.AnnotationCanaryState]; state != "" {
			t.Errorf("the canary still runs: %s", state)
		}
	})
}
