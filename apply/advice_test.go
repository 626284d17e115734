package apply_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

func TestAdviceAfterFailedWave(t *testing.T) {
	t.Parallel()
	const late = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"late","annotations":{"argocd.argoproj.io/sync-wave":"1"}}}`
	w := newWorld(t)
	wantHint := func(p *apply.Plan, want string) {
		t.Helper()
		list := diag.From(execute(t.Context(), w.user, p, apply.CommitOptions{Deadline: time.Now()}))
		if len(list) == 0 || !strings.Contains(list[len(list)-1].Hint, want) {
			t.Errorf("got %#v, want the hint %q", list, want)
		}
	}
	rollBack := func() *apply.Plan {
		t.Helper()
		p, err := apply.ComputeRollback(t.Context(), w.user, 0, apply.Options{Release: "app"})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	w.apply(bundle(t, late))
	b := bundle(t, job("work", ""), strings.Replace(late, `"late"`, `"later"`, 1))
	wantHint(w.plan(b), "apply again to resume")
	tree := w.get(api.Job.Key("default", "work")).Tree()
	tree["status"] = map[string]any{"conditions": []any{map[string]any{"type": "FailureTarget", "status": "True"}}}
	failed, err := object.FromTree(tree)
	if err == nil {
		_, err = w.system.UpdateStatus(t.Context(), failed)
	}
	if err != nil {
		t.Fatal(err)
	}
	wantHint(w.plan(b), "kubectl delete job work -n default")
	if p := rollBack(); p.Rollback != 1 || strings.Contains(strings.Join(p.Warnings, ""), "resumes") {
		t.Errorf("rolls back to revision %d with the warnings %q", p.Rollback, p.Warnings)
	}
}

// stoppingClient stops each transaction halfway, as Kubernetes may.
type stoppingClient struct{ api.Client }

func (stoppingClient) Transact(context.Context, api.Transaction) (*api.TransactionResult, error) {
	return nil, &api.PartialError{Done: 1, Operations: 2, Err: errors.New("connection lost")}
}

func TestAdviceAfterInterruptedDelete(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"}}`))
	p, err := apply.Compute(t.Context(), w.user, render.FromObjects(nil), apply.Options{Release: "app", Forget: true})
	if err != nil {
		t.Fatal(err)
	}
	_, err = applyWithoutWait(t.Context(), stoppingClient{w.user}, p, apply.CommitOptions{Accept: acceptAll(p)})
	const want = "run 'writ delete app -n default' to resume"
	if list := diag.From(err); len(list) == 0 || list[len(list)-1].Hint != want {
		t.Errorf("got %#v, want the hint %q", list, want)
	}
}
