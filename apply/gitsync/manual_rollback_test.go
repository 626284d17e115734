package gitsync_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

// A rollback has no revision until its hooks and waves have passed.
func TestUnfinishedRollbackIsKept(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	const hook = `---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: pre-rollback}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "job:1"}]}}}
`

	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		w.commit(configMap("a", "red") + hook)
		w.source("shop", asDeployer)
		w.sync("shop", unchanged)
		w.commit(configMap("a", "blue"))
		wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "")

		plan, err := apply.ComputeRollback(t.Context(), w.applier, 0, apply.Options{Release: "shop", Target: w.options.Target, By: "ann"})
		check(t, err)
		result, err := apply.Apply(t.Context(), w.applier, plan, apply.CommitOptions{Timeout: time.Millisecond})
		if result.Status != apply.Pending {
			t.Fatalf("got %v, want a running hook", err)
		}

		wantReady(t, w.sync("shop", unchanged), false, "ApprovalNeeded", "reverts the unfinished rollback to revision 1 by ann")
		w.get(api.Job.Key("default", "migrate"))
		wantReady(t, w.sync("shop", approve), true, "Succeeded", "")
	})
}

func buildMigration(annotation string) string {
	return `---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {` + annotation + `}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "job:1"}]}}}
`
}

// rollBackThrough runs a user's rollback through a phase. It plans again if a pass comes between.
func (w *serverWorld) rollBackThrough(revision int64, last apply.Phase) {
	w.t.Helper()
	for attempt := 0; ; attempt++ {
		plan, err := apply.ComputeRollback(w.t.Context(), w.applier, revision, apply.Options{Release: "shop", Target: w.options.Target, By: "ann"})
		check(w.t, err)
		o := apply.CommitOptions{Accept: apply.NameRisks(plan.ListRisks())}

		run := apply.NewRun(w.applier, plan, o)
		if err = run.Commit(w.t.Context()).Err; last != apply.PhaseApply {
			err = run.Finish(w.t.Context()).Err
		}
		if err == nil || attempt == 3 {
			check(w.t, err)
			return
		}
	}
}

func TestRollbackDuringSyncIsKept(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	for name, c := range map[string]struct {
		annotation string
		revision   int64
		last       apply.Phase
	}{
		"pre hook":           {"helm.sh/hook: pre-upgrade", 1, apply.PhaseApply},
		"last complete":      {"helm.sh/hook: pre-upgrade", 2, apply.PhaseApply},
		"stopping pre hook":  {"helm.sh/hook: pre-upgrade", 1, apply.PhasePrepare},
		"wave":               {`argocd.argoproj.io/sync-wave: "-1"`, 2, apply.PhaseApply},
		"post hook":          {"helm.sh/hook: post-upgrade", 2, apply.PhaseApply},
		"stopping post hook": {"helm.sh/hook: post-upgrade", 1, apply.PhasePrepare},
	} {
		t.Run(name, func(t *testing.T) {
			runOnTargets(t, func(t *testing.T, w *serverWorld) {
				w.commit(configMap("a", "red"))
				w.source("shop", asDeployer)
				w.commit(configMap("a", "blue"))
				w.sync("shop", unchanged)

				manifests := configMap("a", "green") + buildMigration(c.annotation)
				w.commit(manifests)
				w.wantRollingOut(w.sync("shop", unchanged))

				w.rollBackThrough(c.revision, c.last)
				w.wantRollbackKept(c.revision, manifests)
			})
		})
	}
}

func TestRollbackDuringCanaryIsKept(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		w.startCanary("1h")
		w.rollBackThrough(1, apply.PhaseApply)
		w.wantRollbackKept(1, canaryWith("two", "1h")+configMap("a", "blue")+tokenSecret)
	})
}

func TestRollbackAfterFailedCanaryIsKept(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		w.commit(canaryWith("one", "2s") + configMap("a", "red") + tokenSecret)
		w.source("shop", asDeployer)
		w.awaitReplicaSet()
		w.commit(canaryWith("one", "2s") + configMap("a", "blue") + tokenSecret)
		w.sync("shop", unchanged)

		w.commit(canaryWith("two", "2s") + configMap("a", "blue") + tokenSecret)
		w.sync("shop", unchanged)
		w.awaitReason("ApprovalNeeded")

		plan, err := apply.ComputeRollback(t.Context(), w.applier, 1, apply.Options{Release: "shop", Target: w.options.Target})
		check(t, err)
		if !strings.Contains(strings.Join(plan.Warnings, "\n"), "this rollback undoes revision 2") {
			t.Errorf("the warnings are %q, want one that the canary is already undone", plan.Warnings)
		}

		w.rollBackThrough(1, apply.PhaseApply)
		wantReady(t, w.sync("shop", unchanged), false, "ApprovalNeeded", "")

		plan, err = apply.ComputeRollback(t.Context(), w.applier, 2, apply.Options{Release: "shop", Target: w.options.Target})
		check(t, err)
		if strings.Contains(strings.Join(plan.Warnings, "\n"), "failed canary") {
			t.Errorf("a second rollback warns of the canary: %q", plan.Warnings)
		}
	})
}

func TestRollbackDuringFirstSyncIsKept(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		w.commit(configMap("a", "red"))
		w.source("shop", asDeployer)
		w.remove(api.SourceKind.Key("default", "shop"))

		manifests := configMap("a", "green") + buildMigration(`argocd.argoproj.io/sync-wave: "-1"`)
		w.commit(manifests)
		w.wantRollingOut(w.source("shop", asDeployer))

		w.rollBackThrough(1, apply.PhaseApply)
		w.wantRollbackKept(1, manifests)
	})
}

// wantRollbackKept checks that the manifests need one approval, also in another commit.
func (w *serverWorld) wantRollbackKept(revision int64, manifests string) {
	w.t.Helper()
	reason := fmt.Sprintf("rollback to revision %d by ann", revision)
	wantReady(w.t, w.sync("shop", unchanged), false, "ApprovalNeeded", reason)

	w.commit(manifests + "# a comment\n")
	wantReady(w.t, w.sync("shop", unchanged), false, "ApprovalNeeded", reason)
	if w.t.Failed() {
		return
	}

	w.wantRollingOut(w.sync("shop", approve))
	w.wantRollingOut(w.sync("shop", unchanged))
}

// wantRollingOut accepts an unhealthy wave too, because there are no nodes.
func (w *serverWorld) wantRollingOut(s *api.Source) {
	w.t.Helper()
	isWaiting := mentions(s, "waiting for hook") || mentions(s, "is not ready") || mentions(s, "canary step")
	if s.Status.Pending != nil || !isWaiting {
		w.t.Errorf("got %+v, want a running rollout", s.Status.Conditions)
	}
}
