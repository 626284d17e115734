package gitsync_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

// consumer is ready without a pod, and depends on a Service outside the release.
const consumer = `---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: "0 0 1 1 *"
  suspend: true
  jobTemplate:
    spec:
      template:
        metadata: {labels: {app: report}}
        spec: {restartPolicy: Never, containers: [{name: c, image: "report:1"}]}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: report-db}
spec: {consumer: {kind: CronJob, name: report}, target: {service: {name: db, ports: ["8080"]}}}
`

func (w *world) commitMode(mode string) {
	w.repo.Commit(map[string]string{"writ.yaml": "name: shop\nkubernetes: {dependencies: " + mode + "}\n"})
}

func (w *world) replaceService(selector string) {
	w.remove(api.Service.Key("default", "db"))
	w.create(`{"apiVersion":"v1","kind":"Service","metadata":{"namespace":"default","name":"db"},"spec":{"selector":{"app":"` + selector + `"},"ports":[{"port":8080}]}}`)
}

func (w *serverWorld) renderHead() *render.Bundle {
	renderings, err := renderHere(w.t.Context(), gitsync.Request{Tree: w.repo.Dir})
	check(w.t, err)
	return renderings[0].Bundle
}

func (w *serverWorld) wantEmptyPlan(b *render.Bundle) {
	w.t.Helper()
	plan, err := apply.Compute(w.t.Context(), w.applier, b, apply.Options{Release: "shop", Target: w.options.Target, IsSynced: true, ForceFields: []string{"all"}})
	check(w.t, err)
	if !plan.Empty() {
		w.t.Fatalf("the uncached plan is not empty: %q", plan.ListChanges())
	}
}

// rollBack names the previous revision, which may be stuck, since there are no nodes.
func (w *serverWorld) rollBack() {
	history, err := apply.History(w.t.Context(), w.applier, "default", "shop")
	check(w.t, err)
	previous, err := apply.Find(history, 0)
	check(w.t, err)

	plan, err := apply.ComputeRollback(w.t.Context(), w.applier, previous.Spec.Revision, apply.Options{Release: "shop", Target: w.options.Target, By: "ann"})
	check(w.t, err)
	_, err = apply.Apply(w.t.Context(), w.applier, plan, apply.CommitOptions{NoWait: true})
	check(w.t, err)
}

// After any sequence of events, the commit that a Source calls applied has an empty plan.
func TestAppliedCommitHasEmptyPlan(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()

	steps := 14
	if os.Getenv("WRIT_FULL") != "" {
		steps = 140
	}

	for _, seed := range []uint64{1, 2, 3} {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			runOnTargets(t, func(_ *testing.T, w *serverWorld) { w.runRandomEvents(seed, steps) })
		})
	}
}

// runRandomEvents checks after each event that the applied commit has an empty plan.
func (w *serverWorld) runRandomEvents(seed uint64, steps int) {
	random := rand.New(rand.NewPCG(seed, 4))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	formatManifests := func() string {
		return consumer + configMap("a", pick("red", "blue")) + configMap(pick("b", "c"), "red")
	}

	w.replaceService("db")
	w.commitMode("enforce")
	w.commit(formatManifests())
	w.source("shop", func(s *api.SourceSpec) {
		asDeployer(s)
		s.Gates.MaxDeletes = new(int32(100))
	})
	applied := w.renderHead()

	events := []func(){
		func() { w.commit(formatManifests()) },
		func() { w.commit(pick("kind: [\n", formatManifests())) },
		func() { w.commitMode(pick("enforce", "enforce", "provision")) },
		func() { w.paint("a", "mauve") },
		func() { w.remove(api.ConfigMap.Key("default", pick("a", "b", "c"))) },
		func() { w.replaceService(pick("db", "green", "blue")) },
		func() { w.remove(api.Service.Key("default", "db")) },
		w.restart,
	}
	for step := range steps {
		event := random.IntN(len(events))
		isDown := random.IntN(2) == 0
		w.t.Logf("step %d: event %d, Git is down: %t", step, event, isDown)

		events[event]()
		restore := func() {}
		if isDown {
			restore = w.hideRepository()
		}
		s := w.sync("shop", unchanged)
		restore()

		if strings.HasSuffix(s.Status.AppliedRevision, w.repo.Git("rev-parse", "HEAD")) {
			applied = w.renderHead()
		}
		w.wantEmptyPlan(applied)
	}
}

func TestSettingsAreNotDrift(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	w := newServerWorld(t, apply.Kube)
	w.replaceService("db")
	w.commit(consumer)
	w.commitMode("provision")
	first := w.renderHead()
	w.source("shop", asDeployer)
	w.sync("shop", func(s *api.Source) { s.Spec.Drift = "report" })

	w.commitMode("enforce")
	wantReady(t, w.sync("shop", unchanged), true, "Succeeded", "")
	w.wantEmptyPlan(w.renderHead())

	w.rollBack()
	wantReady(t, w.sync("shop", func(s *api.Source) { s.Spec.Drift = "correct" }), false, "ApprovalNeeded", "reverts the rollback")
	w.wantEmptyPlan(first)
}

// planCounter counts the lists of releases, with which every plan begins.
type planCounter struct {
	api.Client
	count atomic.Int32
}

func (c *planCounter) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if k.Kind == api.ReleaseKind.Kind {
		c.count.Add(1)
	}
	return c.Client.List(ctx, k, o)
}

func TestIdlePassDoesNotPlan(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	runOnTargets(t, func(t *testing.T, w *serverWorld) {
		plans := &planCounter{Client: w.applier}
		w.applier = plans

		// A plan reads this many objects with a list, which has the other Source's too.
		files := map[string]string{}
		for i := range 40 {
			files["a/m.yaml"] += configMap(fmt.Sprint("a", i), "red")
			files["b/m.yaml"] += configMap(fmt.Sprint("b", i), "red")
		}
		w.repo.Commit(files)
		for _, name := range []string{"a", "b"} {
			w.source(name, func(s *api.SourceSpec) {
				asDeployer(s)
				s.Path = name
			})
			w.sync(name, unchanged) // the first pass plans once more after it has written its status
		}

		plans.count.Store(0)
		w.repo.Commit(map[string]string{"README": "unrelated"})
		wantReady(t, w.sync("a", unchanged), true, "Succeeded", "")
		if n := plans.count.Load(); n > 0 {
			t.Errorf("%d plans after another Source's apply and an unrelated commit", n)
		}

		w.paint("a3", "mauve")
		wantReady(t, w.sync("a", unchanged), true, "Succeeded", "")
		if plans.count.Load() == 0 {
			t.Error("no plan after an edit of the Source's own object")
		}
	})
}
