package gitsync_test

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

func forbidDeletes(s *api.SourceSpec) { s.Gates.MaxDeletes = new(int32(0)) }

func approveID(id string) func(*api.Source) {
	return func(s *api.Source) { s.Annotations[api.AnnotationApprove] = id }
}

// getApproval syncs, and returns the identifier of the plan that must then be waiting.
func (w *world) getApproval(t *testing.T) string {
	t.Helper()
	s := w.sync("shop", unchanged)
	if wantReady(t, s, false, gitsync.ApprovalNeeded, ""); s.Status.Pending == nil {
		t.FailNow()
	}
	return s.Status.Pending.Approval
}

func TestApprovalIsUsedOnce(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	w := newWorld(t)
	both := configMap("a", "red") + configMap("b", "red")
	w.commit(both)
	w.source("shop", forbidDeletes)
	used := map[string]bool{}
	for range 3 {
		w.commit(configMap("a", "red"))
		id := w.getApproval(t)
		if used[id] || w.color("b") == "" {
			t.Fatalf("the approval %s was offered before, or b is gone without it", id)
		}
		used[id] = true
		wantReady(t, w.sync("shop", approveID(id)), true, "Succeeded", "")
		w.commit(both)
		wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "")
	}
}

func TestApprovalCoversNoLaterSecretValue(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	w := newWorld(t)
	formatSecret := func(value string) string {
		return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {a: %s}}\n", value)
	}
	w.commit(formatSecret("one") + configMap("b", "red"))
	w.source("shop", forbidDeletes)
	w.commit(formatSecret("one"))
	id := w.getApproval(t)
	if w.commit(formatSecret("one") + "# changes no document\n"); w.getApproval(t) != id {
		t.Error("an unrelated commit needs another approval")
	}
	for _, value := range []string{"two", "three"} {
		w.commit(formatSecret(value))
		wantReady(t, w.sync("shop", approveID(id)), false, gitsync.ApprovalNeeded, "")
		id = w.getApproval(t)
	}
	wantReady(t, w.sync("shop", approveID(id)), true, "Succeeded", "")
}
