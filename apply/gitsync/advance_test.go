package gitsync_test

import (
	"context"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestSkipCanariesForOneCommit(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	w := newServerWorld(t, apply.Writ)
	w.commit(canaryWith("one", "1h"))
	w.source("shop", asDeployer)
	w.awaitReplicaSet()

	commit := w.commit(canaryWith("two", "1h"))
	wantReady(t, w.sync("shop", unchanged), false, "Progressing", "canary")
	w.sync("shop", func(s *api.Source) { s.Annotations[api.AnnotationSkipCanaries] = commit[:7] })
	w.until("shop", "applied", func(s *api.Source) bool { return strings.HasSuffix(s.Status.AppliedRevision, commit) })

	w.awaitReplicaSet()
	w.commit(canaryWith("three", "1h"))
	wantReady(t, w.sync("shop", unchanged), false, "Progressing", "canary")
}

func TestUpgradeThatRestartsPodsWaits(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		upgrade := func(path string) *api.Source {
			w.options.Render = func(ctx context.Context, r gitsync.Request) ([]*gitsync.Rendering, error) {
				r.Path = path + "/shop"
				return renderHere(ctx, r)
			}
			w.restart()
			return w.sync("shop", unchanged)
		}

		w.repo.Commit(map[string]string{"1/shop/m.yaml": webWith("one"), "2/shop/m.yaml": webWith("one") + configMap("a", "red"), "3/shop/m.yaml": webWith("two")})
		w.source("shop", func(s *api.SourceSpec) {
			asDeployer(s)
			s.Path = "1/shop"
		})
		if s := upgrade("2"); w.color("a") != "red" {
			t.Fatalf("a change that restarts nothing is not applied: %+v", s.Status)
		}

		wantReady(t, upgrade("3"), false, "ApprovalNeeded", "restarts Deployment.apps default/web without a new commit")
		id := w.getApproval(t)
		if w.color("two") != "" {
			t.Fatal("applied without approval")
		}
		if s := w.sync("shop", approveID(id)); w.color("two") == "" {
			t.Fatalf("not applied after the approval: %+v", s.Status)
		}

		w.rollBack()
		wantReady(t, upgrade("1"), false, "ApprovalNeeded", "reverts the rollback")
	})
}

func TestFormerReleaseIsNamed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.unconfine()
	w.create(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"other"}}`)
	w.commit(configMap("a", "red"))
	w.source("shop", defaults)

	w.repo.Commit(map[string]string{"writ.yaml": "name: shop\nnamespace: other\n"})
	for range 2 {
		wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "left behind: release default/shop")
	}
	if w.color("a") != "red" || !w.hasEvent("ReleaseLeftBehind") {
		t.Error("the old object is gone, or there is no Event")
	}

	check(t, apply.Forget(t.Context(), w.client, "default", "shop"))
	if s := w.sync("shop", unchanged); len(s.Status.FormerReleases) > 0 {
		t.Errorf("a deleted release is still named: %+v", s.Status)
	}
}

func TestFormerReleaseCommandNamesTarget(t *testing.T) {
	const want = "'writ delete shop -n team --target kube'"
	if got := gitsync.DescribeFormerRelease("team/shop", apply.Kube); !strings.Contains(got, want) {
		t.Errorf("got %q, want the command %s", got, want)
	}
}
