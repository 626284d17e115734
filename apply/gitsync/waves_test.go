package gitsync_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
)

func TestWavesNeedOneApproval(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(configMap("old", "red") + configMap("config", "red"))
	w.source("shop", forbidDeletes)
	const secret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {a: b}}\n" // ties the approval to the commit
	w.commit(webWith("config") + secret + strings.Replace(configMap("late", "red"), "late}", `late, annotations: {argocd.argoproj.io/sync-wave: "1"}}`, 1))
	approval := w.sync("shop", func(*api.Source) {}).Status.Pending.Approval
	s := w.sync("shop", approveID(approval))
	wantReady(t, s, false, gitsync.Progressing, "applied: wave 0; not applied: wave 1 and the deletions")
	if w.color("late") != "" || w.color("old") == "" || s.Status.PartialRevision == "" {
		t.Errorf("wave 0 is not ready, but late is %q, old is %q and the status is %+v", w.color("late"), w.color("old"), s.Status)
	}
	w.completeRollout()
	s = w.sync("shop", func(*api.Source) {})
	wantReady(t, s, true, "Succeeded", "")
	if w.color("late") == "" || w.color("old") != "" || s.Status.PartialRevision != "" {
		t.Errorf("wave 0 is ready, but late is %q, old is %q and the status is %+v", w.color("late"), w.color("old"), s.Status)
	}
}
