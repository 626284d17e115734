package gitsync_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

// podWith is a bare Pod, which is ready only when the test says so.
func podWith(name string) string {
	return "---\n{apiVersion: v1, kind: Pod, metadata: {name: " + name + "}, spec: {containers: [{name: c, image: 'web:1'}]}}\n"
}

func (w *world) finishPod(name string) {
	w.until("shop", "past its Pod", func(*api.Source) bool {
		tree := w.get(api.Pod.Key("default", name)).Tree()
		tree["status"] = map[string]any{"phase": "Succeeded"}
		pod, err := object.FromTree(tree)
		check(w.t, err)

		_, err = w.client.UpdateStatus(w.t.Context(), pod)
		return err == nil
	})
}

// loseGitBeforeHook commits a revision whose post-apply hook has not run, and then calls loseGit.
func (w *serverWorld) loseGitBeforeHook(kind string) (restore func()) {
	w.commit(tokenSecret)
	w.source("shop", asDeployer)
	w.commit(tokenSecret + podWith("first") +
		"---\n{apiVersion: v1, kind: " + kind + ", metadata: {name: hook, annotations: {helm.sh/hook: post-upgrade}}, data: {color: blue}}\n")
	w.sync("shop", unchanged)
	return w.loseGit()
}

// loseGit finishes the Pod first, and starts a controller without a mirror or the repository.
func (w *serverWorld) loseGit() (restore func()) {
	w.endTerm()
	w.finishPod("first")
	restore = w.hideRepository()
	w.options.Dir = w.t.TempDir()
	w.restart()
	return restore
}

func TestRolloutCompletesFromRecord(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		restore := w.loseGitBeforeHook("ConfigMap")
		s := w.sync("shop", unchanged)
		if s.Status.Rollout != nil || w.color("hook") != "blue" {
			t.Fatalf("the hook has not run: %+v", s.Status)
		}
		if token := w.get(api.Secret.Key("default", "token")).JSON(); !strings.Contains(string(token), "c3dvcmRmaXNo") {
			t.Errorf("the Secret has lost its value: %s", token)
		}

		restore()
		wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "")
		stored, err := w.applier.Get(t.Context(), api.ReleaseKind.Key("default", "shop"))
		check(t, err)
		release, err := api.Decode[api.Release](stored)
		check(t, err)
		if r := release.Spec; r.Revision != 2 || r.Rollback != 0 {
			t.Errorf("got revision %d, which restores %d; want 2 and no rollback", r.Revision, r.Rollback)
		}
	})
}

func TestWaitCompletesFromRecord(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		w.commit(podWith("first"))
		if s := w.source("shop", asDeployer); s.Status.Rollout == nil {
			t.Fatalf("no rollout has begun before Git is lost: %+v", s.Status)
		}

		w.loseGit()
		if s := w.sync("shop", unchanged); s.Status.Rollout != nil || mentions(s, api.SourceMaintained) {
			t.Errorf("the rollout has not ended: %+v", s.Status)
		}
	})
}

func TestHookSecretWaitsForGit(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		w.loseGitBeforeHook("Secret")
		s := w.sync("shop", unchanged)
		if s.Status.Rollout == nil || !mentions(s, "waits for Git") || !mentions(s, "hook Secret default/hook") {
			t.Errorf("got the status %+v", s.Status)
		}
	})
}

func TestPruneFromRecord(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(webWith("one"))
	w.source("shop", defaults)
	w.completeRollout()
	w.commit(webWith("two"))
	w.sync("shop", unchanged)

	w.endTerm()
	w.hideRepository()
	loop, err := gitsync.New(gitsync.Options{Dir: t.TempDir(), AllowFile: true, Render: renderHere})
	check(t, err)
	w.beginTerm(loop)
	if s := w.sync("shop", unchanged); w.color("one") == "" {
		t.Fatalf("the rollout has pruned before it was ready: %+v", s.Status)
	}

	w.completeRollout()
	if s := w.sync("shop", unchanged); s.Status.Rollout != nil || w.color("one") != "" {
		t.Errorf("the rollout has not pruned: %+v", s.Status)
	}
}
