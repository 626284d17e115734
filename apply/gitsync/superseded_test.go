package gitsync_test

import (
	"context"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// undoingClient rolls the release back as a user right after sync has committed revision 2.
type undoingClient struct {
	api.Client
	user api.Client
}

func (c undoingClient) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	addsRevision := slices.ContainsFunc(t.Operations, func(op api.Operation) bool {
		return op.Action == api.ActionCreate && op.Object.Key() == api.RevisionKind.Key("default", "shop.2")
	})
	result, err := c.Client.Transact(ctx, t)
	if err != nil || t.DryRun || !addsRevision {
		return result, err
	}

	plan, err := apply.ComputeRollback(ctx, c.user, 1, apply.Options{Release: "shop", By: "ann"})
	if err != nil {
		return nil, err
	}
	_, err = apply.Apply(ctx, c.user, plan, apply.CommitOptions{NoWait: true})
	return result, err
}

func TestSupersededSyncIsNotReady(t *testing.T) {
	w := newWorld(t)
	w.endTerm()
	w.env.Client = undoingClient{Client: w.env.Client, user: w.env.Client}
	w.beginTerm(w.hooks)

	w.commit(configMap("a", "red"))
	w.source("shop", func(*api.SourceSpec) {})
	w.commit(configMap("a", "blue"))
	if s := w.sync("shop", func(*api.Source) {}); meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceReady) {
		t.Errorf("the Source is ready although its revision was replaced: %+v", s.Status.Conditions)
	}

	if s := w.sync("shop", func(*api.Source) {}); s.Status.Pending == nil || w.color("a") != "red" {
		t.Errorf("the rollback is not held: the color is %s and the status is %+v", w.color("a"), s.Status)
	}

	history, err := apply.History(t.Context(), w.client, "default", "shop")
	check(t, err)
	var got []api.Outcome
	for _, r := range slices.Backward(history) {
		got = append(got, r.ReadOutcome())
	}
	if diff := cmp.Diff([]api.Outcome{api.OutcomeSucceeded, api.OutcomeFailed, api.OutcomeUnknown}, got); diff != "" {
		t.Errorf("outcomes (-want +got):\n%s", diff)
	}
}
