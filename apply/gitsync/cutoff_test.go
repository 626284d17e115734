package gitsync_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestCutOffNeedsApproval(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	w := newServerWorld(t, apply.Kube)
	w.replaceService("report")
	w.commit(consumer)
	w.commitMode("provision")
	w.source("shop", asDeployer)
	w.create(`{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"namespace":"default","name":"entrance"},
		"spec":{"defaultBackend":{"service":{"name":"db","port":{"number":8080}}}}}`)

	w.commitMode("enforce")
	s := w.sync("shop", unchanged)
	wantReady(t, s, false, gitsync.ApprovalNeeded, "cuts off Ingress.networking.k8s.io default/entrance from default/db:8080")
	if names := w.listPolicies(); len(names) > 0 {
		t.Fatalf("got %q before the approval", names)
	}

	wantReady(t, w.sync("shop", approveID(s.Status.Pending.Approval)), true, "Succeeded", "")
	names := w.listPolicies()
	isForRollout := func(name string) bool { return strings.HasPrefix(name, "writ-rollout-") }
	if !slices.Contains(names, "writ-default-cronjob-report") || slices.ContainsFunc(names, isForRollout) {
		t.Errorf("got %q, want the release's policies and none for its rollout", names)
	}
	wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "")
}

func (w *serverWorld) listPolicies() (names []string) {
	list, err := w.client.List(w.t.Context(), api.NetworkPolicy, api.ListOptions{})
	check(w.t, err)
	for _, o := range list.Items {
		names = append(names, o.Name())
	}
	return names
}
