package gitsync_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const interruptsWeb = "interrupts Deployment.apps default/web: its pods stop before the new pods start"

// commitRecreated commits a Deployment that serves, and that any change interrupts.
func (w *world) commitRecreated(project, config, more string) {
	const service = "---\n{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}\n"
	workload := strings.Replace(webWith(config), "spec:\n", "spec:\n  strategy: {type: Recreate}\n", 1)
	w.repo.Commit(map[string]string{"writ.yaml": project, "manifests.yaml": workload + service + more})
}

// stopPods does what the Deployment controller does first for the strategy Recreate.
func (w *world) stopPods() {
	tree := w.get(web).Tree()
	tree["status"] = map[string]any{"observedGeneration": w.get(web).Meta().Generation}
	stopped, err := object.FromTree(tree)
	check(w.t, err)

	_, err = w.system.UpdateStatus(w.t.Context(), stopped)
	check(w.t, err)
}

func TestInterruptionNeedsOneApproval(t *testing.T) {
	t.Parallel()
	const project = "{name: shop}"
	w := newWorld(t)
	w.commitRecreated(project, "one", "")
	w.source("shop", forbidDeletes)
	w.completeRollout()
	wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "")

	w.commitRecreated(project, "two", configMap("one", "red"))
	s := w.sync("shop", unchanged)
	wantReady(t, s, false, gitsync.ApprovalNeeded, interruptsWeb)
	if s.Status.Pending == nil || w.color("two") != "" {
		t.Fatal("the commit was applied without an approval")
	}

	// Whether a pass lists the interruption depends on the pods that are ready at the time.
	w.sync("shop", approveID(s.Status.Pending.Approval))
	for _, advance := range []func(){w.stopPods, func() {}, w.completeRollout} {
		advance()
		if s = w.sync("shop", unchanged); s.Status.Pending != nil {
			t.Fatalf("a later pass waits because it %q", s.Status.Pending.Reasons)
		}
	}
	wantReady(t, s, true, "Succeeded", "")

	w.commitRecreated(project, "one", configMap("two", "red"))
	wantReady(t, w.sync("shop", unchanged), false, gitsync.ApprovalNeeded, interruptsWeb)
}

func TestApprovedInterruptionOutlastsWave(t *testing.T) {
	t.Parallel()
	const project = "{name: shop}"
	const wave = "---\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: first, annotations: {argocd.argoproj.io/sync-wave: \"-1\"}}, " +
		"spec: {selector: {matchLabels: {app: first}}, template: {metadata: {labels: {app: first}}, spec: {containers: [{name: c, image: \"first:1\"}]}}}}\n"
	w := newWorld(t)
	w.commitRecreated(project, "one", "")
	w.source("shop", func(*api.SourceSpec) {})
	w.completeRollout()

	w.commitRecreated(project, "two", wave)
	wantReady(t, w.sync("shop", approveID(w.getApproval(t))), false, gitsync.Progressing, "wave -1")

	// A pass that finds nothing to interrupt must not use up the approval.
	for _, advance := range []func(){w.stopPods, w.completeRollout} {
		advance()
		wantReady(t, w.sync("shop", unchanged), false, gitsync.Progressing, "wave -1")
	}
}

func TestPendingPlanListsInterruptions(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commitRecreated("{name: shop, protectAvailability: false}", "one", "")
	w.source("shop", forbidDeletes)
	w.completeRollout()

	w.commitRecreated("{name: shop, protectAvailability: false}", "two", "")
	pending := w.sync("shop", unchanged).Status.Pending
	if pending == nil || strings.Contains(strings.Join(pending.Reasons, "\n"), interruptsWeb) {
		t.Fatalf("got %+v, want a plan that waits only for its deletion", pending)
	}
	if first := pending.Changes[0]; !strings.HasPrefix(first, interruptsWeb) || !strings.Contains(first, "to avoid it: use the strategy") {
		t.Errorf("got the changes %q", pending.Changes)
	}
}
