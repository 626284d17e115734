package apply_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

var migrationPod = api.Pod.Key("default", "migrate-1")

func buildHookJob(name, event string) string {
	return strings.Replace(job(name, ""), `"},`, `","annotations":{"helm.sh/hook":"`+event+`"}},`, 1)
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// runBriefly runs a plan with timeouts that end at once.
func (w *world) runBriefly(p *apply.Plan) (*apply.Result, error) {
	o := apply.CommitOptions{Timeout: time.Millisecond, NoWait: true,
		Accept: acceptAll(p),
	}

	return applyWithoutWait(w.t.Context(), w.user, p, o)
}

// startMigration leaves an apply at a hook, whose pod outlives its Job.
func (w *world) startMigration() object.Object {
	w.t.Helper()
	_, err := w.runBriefly(w.plan(bundle(w.t, configMap("a", "v", "2"), buildHookJob("migrate", "pre-upgrade"))))
	if findStatus(err) != apply.Pending {
		w.t.Fatalf("got %v, want a running hook", err)
	}

	return w.createMigrationPod()
}

// createMigrationPod gives the Job "migrate" a pod that outlives it, and returns the Job.
func (w *world) createMigrationPod() object.Object {
	w.t.Helper()
	live := w.get(api.Job.Key("default", "migrate"))
	template, _ := api.PodTemplate(live)
	annotations, err := json.Marshal(template.Annotations)
	w.check(err)

	pod, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":"default","name":%q,"annotations":%s,
		"labels":{"batch.kubernetes.io/job-name":"migrate"},
		"finalizers":["example.com/slow"],"ownerReferences":[{"apiVersion":"batch/v1","kind":"Job","name":"migrate","uid":%q,"controller":true}]},
		"spec":{"restartPolicy":"Never","containers":[{"name":"main","image":"job:1"}]}}`, migrationPod.Name, annotations, live.Meta().UID))
	w.check(err)
	_, err = w.system.Create(w.t.Context(), pod)
	w.check(err)
	return live
}

func (w *world) replaceStatus(k object.Key, status string) {
	w.t.Helper()
	parsed, err := object.Parse([]byte(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"},"status":` + status + `}`))
	w.check(err)

	tree := w.get(k).Tree()
	tree["status"] = parsed.Tree()["status"]
	o, err := object.FromTree(tree)
	w.check(err)
	_, err = w.system.UpdateStatus(w.t.Context(), o)
	w.check(err)
}

func (w *world) planUndo(verb string) *apply.Plan {
	w.t.Helper()
	if verb == "rollback" {
		p, err := apply.ComputeRollback(w.t.Context(), w.user, 1, apply.Options{Release: "app"})
		w.check(err)
		return p
	}

	p, err := apply.Compute(w.t.Context(), w.user, render.FromObjects(nil), apply.Options{Release: "app", Forget: true})
	w.check(err)
	return p
}

// wantHookAfterPod checks that the hook "next" starts only once the migration's pod has ended.
func (w *world) wantHookAfterPod(plan func() *apply.Plan) {
	w.t.Helper()
	next := api.Job.Key("default", "next")
	if _, err := w.runBriefly(plan()); !strings.Contains(fmt.Sprint(err), migrationPod.Name) {
		w.t.Errorf("got %v, want to wait for the pod", err)
	}
	if _, err := w.user.Get(w.t.Context(), next); err == nil {
		w.t.Fatal("a hook has started beside the abandoned one")
	}

	w.replaceStatus(migrationPod, `{"phase":"Failed"}`)
	if _, err := w.runBriefly(plan()); findStatus(err) != apply.Pending {
		w.t.Errorf("got %v, want a running hook", err)
	}
	w.get(next)
}

func TestAbandonedHookOutlivesRecord(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{"rollback", "delete"} {
		t.Run(verb, func(t *testing.T) {
			w := newWorld(t)
			w.apply(bundle(t, configMap("a", "v", "1")))
			w.check(w.user.Delete(t.Context(), w.startMigration().Key(), "")) // as an interrupted attempt does

			run, err := w.runBriefly(w.planUndo(verb))
			w.check(err)
			if !strings.Contains(fmt.Sprint(run.Warnings), migrationPod.Name) {
				t.Errorf("the warnings lack the pod: %q", run.Warnings)
			}
			if !strings.Contains(fmt.Sprint(run.Warnings), "is not undone") {
				t.Errorf("the warnings lack the hook's partial work: %q", run.Warnings)
			}
			if verb == "delete" {
				w.check(apply.Forget(t.Context(), w.user, "default", "app"))
			}

			next := bundle(t, buildHookJob("next", "pre-install,pre-upgrade"))
			other, err := apply.Compute(t.Context(), w.user, next, apply.Options{Release: "other"})
			w.check(err)
			if len(other.FindStep(plan.StepStop, plan.PhasePrepare).Stopped) > 0 {
				t.Errorf("another release waits for %v", other.FindStep(plan.StepStop, plan.PhasePrepare).Stopped)
			}
			w.wantHookAfterPod(func() *apply.Plan { return w.plan(next) })
		})
	}
}

func TestAbandonedHookDelaysUndoHooks(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{"rollback", "delete"} {
		t.Run(verb, func(t *testing.T) {
			w := newWorld(t)
			w.apply(bundle(t, configMap("a", "v", "1"), buildHookJob("next", "pre-"+verb)))
			w.startMigration()
			w.wantHookAfterPod(func() *apply.Plan { return w.planUndo(verb) })
		})
	}
}

func TestAbandonedHookThatHasCompleted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, configMap("a", "v", "1")))
	w.replaceStatus(w.startMigration().Key(), `{"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T00:00:01Z","succeeded":1,
		"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}`)
	w.replaceStatus(migrationPod, `{"phase":"Succeeded"}`)

	p := w.plan(bundle(t, configMap("a", "v", "3")))
	if len(p.Rollouts)+len(p.FindStep(plan.StepStop, plan.PhasePrepare).Stopped) > 0 {
		t.Errorf("the plan stops %v and %v", p.Rollouts, p.FindStep(plan.StepStop, plan.PhasePrepare).Stopped)
	}
	if strings.Contains(fmt.Sprint(p.Warnings), "resumes") {
		t.Errorf("other documents are said to resume the apply: %q", p.Warnings)
	}
}

func TestApplyStopsDeleteHook(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"pre-delete", "post-delete"} {
		t.Run(event, func(t *testing.T) {
			w := newWorld(t)
			hook := buildHookJob("migrate", event)
			installed := bundle(t, configMap("a", "v", "1"), hook)
			w.apply(installed)
			if _, err := w.runBriefly(w.planUndo("delete")); findStatus(err) != apply.Pending {
				t.Fatalf("got %v, want a running hook", err)
			}
			w.createMigrationPod()

			if event == "pre-delete" {
				wantWarning(t, w.plan(installed), "default/migrate of an unfinished deletion is still running")
			}

			// Even without hooks to run, and on a retry.
			for range 2 {
				_, err := w.runBriefly(w.plan(bundle(t, configMap("a", "v", "2"), hook)))
				if !strings.Contains(fmt.Sprint(err), migrationPod.Name) {
					t.Errorf("got %v, want to wait for the pod", err)
				}
			}
			w.wantHookAfterPod(func() *apply.Plan { return w.plan(bundle(t, buildHookJob("next", "pre-install,pre-upgrade"))) })
		})
	}
}

func TestHookWaitsForJobThatItReplaces(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, job("migrate", "")))
	old := w.createMigrationPod()

	next := bundle(t, buildHookJob("migrate", "pre-upgrade"))
	for range 2 {
		if _, err := w.runBriefly(w.plan(next)); !strings.Contains(fmt.Sprint(err), migrationPod.Name) {
			t.Fatalf("got %v, want to wait for the pod", err)
		}
	}

	w.replaceStatus(migrationPod, `{"phase":"Failed"}`)
	_, err := w.runBriefly(w.plan(next))
	if w.get(old.Key()).Meta().UID == old.Meta().UID {
		t.Errorf("the hook has not started: %v", err)
	}
}

func TestHookWaitsForOrphanedPod(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, configMap("a", "v", "1")))
	orphan := api.Operation{Action: api.ActionDelete, Object: w.startMigration(), Propagation: "Orphan"}
	_, err := w.system.Transact(t.Context(), api.Transaction{Operations: []api.Operation{orphan}})
	w.check(err)

	w.wantHookAfterPod(func() *apply.Plan { return w.plan(bundle(t, buildHookJob("next", "pre-upgrade"))) })
}

func TestHookWaitsForRunOfForgottenRelease(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, configMap("a", "v", "1")))
	w.startMigration()

	orphaning, err := apply.Compute(t.Context(), w.user, render.FromObjects(nil), apply.Options{Release: "app", Forget: true, Orphan: true})
	w.check(err)
	_, err = w.runBriefly(orphaning)
	w.check(err)
	w.check(apply.Forget(t.Context(), w.user, "default", "app"))

	_, err = w.runBriefly(w.plan(bundle(t, buildHookJob("migrate", "pre-install"))))
	if !strings.Contains(fmt.Sprint(err), migrationPod.Name) {
		t.Errorf("got %v, want to wait for the pod", err)
	}
}

func TestRollbackDoesNotCallStoppedHookRunning(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, configMap("a", "v", "1")))

	plan := w.plan(bundle(t, configMap("a", "v", "2"), buildHookJob("migrate", "post-upgrade")))
	options := apply.CommitOptions{Timeout: time.Second, Rollback: &apply.RollbackOptions{Timeout: time.Minute}} // the ConfigMap must be seen ready

	err := execute(t.Context(), w.user, plan, options)
	if findResult(err).Rollback == nil || findResult(err).Hook.Name == "" {
		t.Fatalf("got %v, want the rollback of a hook's timeout", err)
	}

	job, getErr := w.user.Get(t.Context(), api.Job.Key("default", "migrate"))
	if getErr == nil && job.Meta().DeletionTimestamp == "" {
		t.Fatalf("the rollback left the hook: %v", err)
	}

	report := diag.From(err)[0]
	text := report.Message + "\n" + report.Hint
	for _, claim := range []string{"keeps running", "remain applied"} {
		if strings.Contains(text, claim) {
			t.Errorf("the error says %q: %s", claim, text)
		}
	}
}

func TestPlainJobWaitsForHookThatItReplaces(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, job("migrate", ""), buildHookJob("next", "pre-rollback")))
	w.startMigration()

	w.wantHookAfterPod(func() *apply.Plan { return w.planUndo("rollback") })
}
