package apply_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// runToOutcome adds a revision with the given outcome.
func (w *world) runToOutcome(outcome api.Outcome) {
	w.t.Helper()
	docs := []string{configMap("a", "k", fmt.Sprint(len(w.history())))}
	options := apply.CommitOptions{NoWait: outcome == api.OutcomeUnknown}
	if outcome == api.OutcomeFailed {
		docs = append(docs, deployment("web", "web:1", ""))
		options.Timeout = time.Nanosecond
	}

	err := execute(w.t.Context(), w.user, w.plan(bundle(w.t, docs...)), options)
	if got := w.history()[0].ReadOutcome(); got != outcome {
		w.t.Fatalf("the outcome is %s after the error %v, want %s", got, err, outcome)
	}
}

func TestOutcomeNeedsEvidence(t *testing.T) {
	w := newWorld(t)
	b := bundle(t, job("work", ""))
	expect := func(ctx context.Context, b *render.Bundle, o apply.CommitOptions, want api.Outcome) {
		t.Helper()
		err := execute(ctx, w.user, w.plan(b), o)
		if h := w.history(); len(h) != 1 || h[0].ReadOutcome() != want {
			t.Fatalf("the newest of %d revisions is %s after the error %v, want one that is %s", len(h), h[0].ReadOutcome(), err, want)
		}
	}

	ctx, interrupt := context.WithCancel(t.Context())
	expect(ctx, b, apply.CommitOptions{Progress: func(apply.Progress) { interrupt() }}, api.OutcomeUnknown)
	expect(t.Context(), b, apply.CommitOptions{NoWait: true}, api.OutcomeUnknown)
	expect(t.Context(), b, apply.CommitOptions{Deadline: time.Now()}, api.OutcomeUnknown)
	expect(t.Context(), b, apply.CommitOptions{Timeout: time.Nanosecond}, api.OutcomeFailed)

	key := api.Job.Key("default", "work")
	w.status(key, jobComplete)
	expect(t.Context(), b, apply.CommitOptions{Deadline: time.Now()}, api.OutcomeSucceeded)

	t.Log("a later failure does not undo the success")
	if err := w.user.Delete(t.Context(), key, ""); err != nil {
		t.Fatal(err)
	}
	expect(t.Context(), b, apply.CommitOptions{Timeout: time.Nanosecond}, api.OutcomeSucceeded)
}

// appendOnlyHistory is the client of a user who may not update revisions.
type appendOnlyHistory struct{ api.Client }

func (c appendOnlyHistory) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	for _, op := range t.Operations {
		if api.RevisionKind.Is(op.Object) && op.Action == api.ActionUpdate {
			return nil, apierrors.NewForbidden(api.RevisionKind.GVR().GroupResource(), op.Object.Name(), errors.New("no role allows it"))
		}
	}
	return c.Client.Transact(ctx, t)
}

func TestUnrecordedOutcomeWarns(t *testing.T) {
	w := newWorld(t)
	run, err := apply.Apply(t.Context(), appendOnlyHistory{w.user}, w.plan(bundle(t, configMap("a", "k", "1"))), apply.CommitOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if len(run.Warnings) != 1 || !strings.Contains(run.Warnings[0], "does not record that revision 1 succeeded") {
		t.Errorf("got the warnings %q, want one about the outcome", run.Warnings)
	}
}

func TestRollbackSkipsFailedRevisions(t *testing.T) {
	const succeeded, failed, unknown = api.OutcomeSucceeded, api.OutcomeFailed, api.OutcomeUnknown

	for name, c := range map[string]struct {
		history []api.Outcome
		// want is zero if there is nothing to restore.
		want     int64
		warnings []string
	}{
		"previous": {history: []api.Outcome{succeeded, succeeded, failed}, want: 2},
		"unknown":  {history: []api.Outcome{succeeded, unknown, unknown}, want: 2},
		"failed": {
			history: []api.Outcome{succeeded, failed, failed, succeeded}, want: 1,
			warnings: []string{"this rollback skips revision 3, which failed", "this rollback skips revision 2, which failed"},
		},
		"unknown before failed": {
			history: []api.Outcome{unknown, failed, failed}, want: 1,
			warnings: []string{"this rollback skips revision 2, which failed", "it is unknown whether revision 1 succeeded"},
		},
		"all failed": {history: []api.Outcome{failed, failed}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			for _, outcome := range c.history {
				w.runToOutcome(outcome)
			}

			p, err := apply.ComputeRollback(t.Context(), w.user, 0, apply.Options{Release: "app"})
			if c.want == 0 {
				if err == nil || !strings.Contains(err.Error(), "every earlier revision") {
					t.Errorf("got %v, want an error about the failed revisions", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.warnings, p.Warnings); p.Rollback != c.want || diff != "" {
				t.Errorf("got revision %d, want %d; warnings (-want +got):\n%s", p.Rollback, c.want, diff)
			}
		})
	}
}
