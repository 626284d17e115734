package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// newServingWorld applies docs, and gives the Deployment web ready pods.
func newServingWorld(t *testing.T, docs ...string) *world {
	w := newWorld(t)
	w.apply(bundle(t, docs...))

	tree := w.get(api.Deployment.Key("default", "web")).Tree()
	tree["status"] = map[string]any{"replicas": 2, "readyReplicas": 2}
	ready, err := object.FromTree(tree)
	if err == nil {
		_, err = w.system.UpdateStatus(t.Context(), ready)
	}
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func hasInterruption(p *apply.Plan, reason string) bool {
	return slices.ContainsFunc(p.Interruptions, func(i apply.Interruption) bool { return i.Reason == reason })
}

func TestRemovedAccess(t *testing.T) {
	for name, test := range map[string]struct {
		image     string
		revokeNow bool
		isKept    bool
	}{
		"the pods are replaced": {"web:2", false, true},
		"the pods stay":         {"web:1", false, false},
		"revoked at once":       {"web:2", true, false},
	} {
		for _, next := range [][]string{nil, {dependency("db", "web", "new", "http")}} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				w := newServingWorld(t, deployment("web", "web:1", ""), dependency("db", "web", "old", "http"))

				b := bundle(t, append(next, deployment("web", test.image, ""))...)
				p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", RevokeNow: test.revokeNow})
				if err != nil {
					t.Fatal(err)
				}

				isKept := len(p.ListDeferred()) > 0
				if isKept != test.isKept || hasInterruption(p, order.ReasonRevoked) == test.isKept {
					t.Errorf("the access is kept: %t, and the interruptions are %v", isKept, p.Interruptions)
				}
			})
		}
	}
}

func TestLostTargetOfJobIsAnnounced(t *testing.T) {
	t.Parallel()
	buildVersion := func(target string) *render.Bundle {
		return bundle(t, job("work", ""), strings.Replace(dependency("db", "work", target, "http"), "Deployment", "Job", 1))
	}
	w := newWorld(t)
	w.apply(buildVersion("old"))
	w.status(api.Job.Key("default", "work"), `{"startTime":"2026-01-01T00:00:00Z","active":1}`)

	if p := w.plan(buildVersion("new")); !hasInterruption(p, order.ReasonRevoked) {
		t.Errorf("got the interruptions %v", p.Interruptions)
	}
}

func TestImageChangeIsOneCommit(t *testing.T) {
	t.Parallel()
	buildVersion := func(image string) []string {
		return []string{service("web"), deployment("web", image, ""), service("db"), deployment("db", image, ""), dependency("db", "web", "db", "http")}
	}
	w := newServingWorld(t, buildVersion("app:1")...)

	p := w.plan(bundle(t, buildVersion("app:2")...))
	if p.IsStaged() || p.Has(plan.StepPrune) {
		t.Errorf("got the stages %v and the objects %v", p.Steps, p.Objects)
	}
}

func TestTargetPortChange(t *testing.T) {
	const both = `,"ports":[{"containerPort":8080},{"containerPort":9090}]`
	const old, next = `,"ports":[{"containerPort":8080}]`, `,"ports":[{"containerPort":9090}]`

	for name, test := range map[string]struct {
		before, after string
		isDelayed     bool
		// failsRequests says that no port works for both versions while the Service is as before.
		failsRequests bool
	}{
		"moved":              {old, next, true, true},
		"not declared":       {"", "", true, true},
		"new pods have both": {old, both, true, false},
		"old pods have both": {both, next, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newServingWorld(t, service("web"), deployment("web", "web:1", test.before))
			moved := strings.Replace(service("web"), "8080", "9090", 1)
			web := deployment("web", "web:2", test.after)

			p := w.plan(bundle(t, moved, web))
			isWarned := hasInterruption(p, order.ReasonTargetPort)
			if p.HasWaves() != test.isDelayed || isWarned != (test.isDelayed && test.failsRequests) {
				t.Errorf("got the stages %v and the interruptions %v", p.Steps, p.Interruptions)
			}

			tested := strings.Replace(web, `"name":"web"`, `"name":"web","annotations":{"writ.dev/canary":"{}"}`, 1)
			_, err := apply.Compute(t.Context(), w.user, bundle(t, moved, tested), apply.Options{Release: "app"})
			if isRefused := strings.Contains(fmt.Sprint(err), "cannot get requests"); isRefused != test.failsRequests {
				t.Errorf("with a canary: got %v", err)
			}
		})
	}
}

func TestSwitchToNoReplicasIsAnnounced(t *testing.T) {
	t.Parallel()
	web := deployment("web", "web:1", "")
	green := strings.Replace(deployment("green", "web:2", ""), `"replicas":2`, `"replicas":0`, 1)
	w := newServingWorld(t, service("web"), web, green)

	p := w.plan(bundle(t, strings.Replace(service("web"), `"app":"web"`, `"app":"green"`, 1), web, green))
	if !hasInterruption(p, order.ReasonRemoved) {
		t.Errorf("got the interruptions %v", p.Interruptions)
	}
}

func TestRenameWithNewPortWaits(t *testing.T) {
	t.Parallel()
	w := newServingWorld(t, service("web"), deployment("web", "web:1", ""))
	front := strings.Replace(deployment("web", "web:2", ""), `"name":"web"`, `"name":"front"`, 1)

	p := w.plan(bundle(t, strings.Replace(service("web"), "8080", "9090", 1), front))
	if !p.HasWaves() || slices.Contains(listWritten(p.FindStep(plan.StepWrite, apply.PhaseWave)), api.Service.Key("default", "web")) {
		t.Errorf("the Service does not follow the new pods: %v", p.Steps)
	}
}

// The new pods of the workload that a Service leaves need not work with that Service.
func TestLeftWorkloadChangesWithSwitch(t *testing.T) {
	t.Parallel()
	w := newServingWorld(t, service("web"), deployment("web", "web:1", ""))
	moved := strings.Replace(service("web"), `"app":"web"`, `"app":"green"`, 1)

	p := w.plan(bundle(t, moved, deployment("web", "web:2", ""), deployment("green", "web:2", "")))
	if want := []object.Key{api.Deployment.Key("default", "green")}; !slices.Equal(listWritten(p.FindStep(plan.StepWrite, apply.PhaseWave)), want) {
		t.Errorf("got the stages %v, want only %v in the first", p.Steps, want)
	}
}

// Apply has no PhasePrune, so its last commit deletes the copies that its waves needed.
func TestApplyLeavesNoAccessCopy(t *testing.T) {
	t.Parallel()
	buildVersion := func(consumer string) []string {
		unawaited := strings.NewReplacer(`"metadata":{"name"`, `"metadata":{"annotations":{"writ.dev/wait":"false"},"name"`)
		late := strings.Replace(configMap("late", "consumer", consumer), `"name"`, `"annotations":{"argocd.argoproj.io/sync-wave":"1"},"name"`, 1)
		return []string{
			unawaited.Replace(deployment(consumer, "web:1", "")), unawaited.Replace(deployment("db", "db:1", "")),
			service("db"), dependency("db", consumer, "db", "http"), late,
		}
	}
	w := newServingWorld(t, buildVersion("web")...)

	next := bundle(t, buildVersion("front")...)
	if p := w.apply(next); !p.Has(plan.StepWiden) {
		t.Fatal("the plan needs no copy")
	}

	left, err := w.user.List(t.Context(), api.DependencyKind, api.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if len(left.Items) != 1 || !w.plan(next).Empty() {
		t.Errorf("there are %d Dependencies, and the next plan has %s", len(left.Items), w.plan(next).Counts())
	}
}
