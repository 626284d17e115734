package gitsync_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// A rollback has no revision until its hooks and waves have passed.
func TestUnfinishedRollbackIsKept(t *testing.T) {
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
		_, err = apply.Apply(t.Context(), w.applier, plan, apply.CommitOptions{Hooks: &apply.HookOptions{Timeout: time.Millisecond}})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want a running hook", err)
		}

		wantReady(t, w.sync("shop", unchanged), false, "ApprovalNeeded", "reverts the unfinished rollback to revision 1 by ann")
		w.get(api.Job.Key("default", "migrate"))
		wantReady(t, w.sync("shop", approve), true, "Succeeded", "")
	})
}
