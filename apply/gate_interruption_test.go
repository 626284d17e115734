package apply_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

const hasProbe = `,"readinessProbe":{"tcpSocket":{"port":8080}}`

func formatRecreated(image string) string {
	return strings.Replace(deployment("web", image, hasProbe), `"replicas":2`, `"replicas":2,"strategy":{"type":"Recreate"}`, 1)
}

func bundleProtected(t *testing.T, docs ...string) *render.Bundle {
	t.Helper()

	b := bundle(t, docs...)
	b.ProtectAvailability = true
	return b
}

// savePlan returns a plan as it is read from a file, after an edit of that file.
func savePlan(t *testing.T, p *apply.Plan, edit func(*apply.Plan)) *apply.Plan {
	t.Helper()

	edited := new(*p)
	edit(edited)
	text, _, err := edited.Encode()
	if err != nil {
		t.Fatal(err)
	}

	saved, _, err := apply.Decode(text)
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func (w *world) expectInterruptionRefused(p *apply.Plan, b *render.Bundle, why string) {
	w.t.Helper()

	web := api.Deployment.Key("default", "web")
	before := w.get(web).Meta().ResourceVersion
	_, err := apply.Apply(w.t.Context(), w.user, p, apply.CommitOptions{Bundle: b})

	problems := diag.From(err)
	if len(problems) != 1 || problems[0].Code != "UNAVAILABLE" {
		w.t.Fatalf("got %v, want the code UNAVAILABLE", err)
	}
	if !strings.Contains(fmt.Sprint(problems[0].Notes), why) || !strings.Contains(problems[0].Hint, "--allow-interruptions") {
		w.t.Errorf("got the notes %v and the hint %q", problems[0].Notes, problems[0].Hint)
	}
	if w.get(web).Meta().ResourceVersion != before {
		w.t.Error("the refused plan has changed the Deployment")
	}
}

func TestInterruptionNeedsConsent(t *testing.T) {
	t.Parallel()
	w := newServingWorld(t, service("web"), formatRecreated("web:1"))

	unprotected := w.plan(bundle(t, service("web"), formatRecreated("web:2")))
	if err := unprotected.CheckConsent(apply.Consent{}); err != nil || len(unprotected.Interruptions) != 1 {
		t.Errorf("without the setting: got %v for %v", err, unprotected.Interruptions)
	}

	b := bundleProtected(t, service("web"), formatRecreated("web:2"))
	w.expectInterruptionRefused(w.plan(b), b, "Recreate")

	options := apply.CommitOptions{Bundle: b, Consent: &apply.Consent{Interrupt: true}}
	if _, err := apply.Apply(t.Context(), w.user, w.plan(b), options); err != nil {
		t.Fatal(err)
	}

	// The record protects against a rollback, and against the apply that ends the setting.
	back, err := apply.ComputeRollback(t.Context(), w.user, 1, apply.Options{Release: "app"})
	if err != nil {
		t.Fatal(err)
	}
	w.expectInterruptionRefused(back, nil, "Recreate")
	w.expectInterruptionRefused(w.plan(bundle(t, service("web"), formatRecreated("web:3"))), nil, "Recreate")

	w.apply(bundle(t, service("web"), formatRecreated("web:2")))
	w.apply(bundle(t, service("web"), formatRecreated("web:3")))
}

func TestEditedPlanNeedsConsentToInterruption(t *testing.T) {
	t.Parallel()
	omitBoth := func(p *apply.Plan) {
		p.ProtectsAvailability = false
		p.Interruptions = nil
	}

	for name, edit := range map[string]func(*apply.Plan){
		"setting":       func(p *apply.Plan) { p.ProtectsAvailability = false },
		"interruptions": func(p *apply.Plan) { p.Interruptions = nil },
		"both":          omitBoth,
	} {
		t.Run(name, func(t *testing.T) {
			w := newServingWorld(t, service("web"), formatRecreated("web:1"))
			b := bundleProtected(t, service("web"), formatRecreated("web:2"))
			w.expectInterruptionRefused(savePlan(t, w.plan(b), edit), b, "Recreate")

			// Once the setting is recorded, the project is not needed.
			w.apply(bundleProtected(t, service("web"), formatRecreated("web:1")))
			w.expectInterruptionRefused(savePlan(t, w.plan(b), edit), nil, "Recreate")
		})
	}

	t.Run("renamed workload", func(t *testing.T) {
		w := newServingWorld(t, service("web"), formatRecreated("web:1"))
		b := bundleProtected(t, service("web"), strings.Replace(formatRecreated("web:2"), `"name":"web"`, `"name":"front"`, 1))
		w.expectInterruptionRefused(savePlan(t, w.plan(b), omitBoth), b, "can start")
	})

	t.Run("revoked access", func(t *testing.T) {
		w := newServingWorld(t, service("db"), deployment("web", "web:1", hasProbe), dependency("web-db", "web", "db", "80"))
		b := bundleProtected(t, service("db"), deployment("web", "web:2", hasProbe))
		p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", RevokeNow: true})
		if err != nil {
			t.Fatal(err)
		}

		p.RevokesNow = false
		w.expectInterruptionRefused(savePlan(t, p, omitBoth), b, "lose access")
	})
}

func TestSavedPlanWithoutInterruptionNeedsNoConsent(t *testing.T) {
	t.Parallel()
	web := deployment("web", "web:2", hasProbe)

	for name, workload := range map[string]string{
		"updated": web,
		"renamed": strings.Replace(web, `"name":"web"`, `"name":"front"`, 1),
	} {
		t.Run(name, func(t *testing.T) {
			w := newServingWorld(t, service("web"), service("db"), deployment("web", "web:1", hasProbe), dependency("web-db", "web", "db", "80"))
			b := bundleProtected(t, service("web"), service("db"), workload)
			w.commitPlan(savePlan(t, w.plan(b), func(*apply.Plan) {}), b)
		})
	}
}

func TestSavedPlanForKubernetesNeedsConsentOnlyToInterruption(t *testing.T) {
	t.Parallel()
	const drains = hasProbe + `,"lifecycle":{"preStop":{"sleep":{"seconds":5}}}`
	w := newWorld(t)
	w.user = w.system // Writ's server reserves the labels of objects that are compiled for Kubernetes
	w.create(`{"apiVersion":"v1","kind":"Service","metadata":{"name":"dns"},"spec":{"selector":{"app":"dns"},"ports":[{"port":53,"protocol":"UDP"}]}}`)

	save := func(docs ...string) (*apply.Plan, *render.Bundle) {
		b := bundleProtected(t, append(docs, service("web"), service("db"))...)
		b.Kubernetes = &render.Kubernetes{Dependencies: "enforce", DNS: "default/dns"}
		p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", Target: apply.Kube})
		if err != nil {
			t.Fatal(err)
		}
		return savePlan(t, p, func(p *apply.Plan) { p.Interruptions = nil }), b
	}

	w.commitPlan(save(deployment("web", "web:1", drains), dependency("web-db", "web", "db", "80")))
	w.status(api.Deployment.Key("default", "web"), `{"observedGeneration":1,"replicas":2,"updatedReplicas":2,"availableReplicas":2,"readyReplicas":2}`)

	revokes, b := save(deployment("web", "web:1", drains))
	w.expectInterruptionRefused(revokes, b, "lose access")
	w.commitPlan(save(deployment("web", "web:2", drains)))
}

func TestAutomaticRollbackMayInterrupt(t *testing.T) {
	t.Parallel()
	w := newServingWorld(t, service("web"), formatRecreated("web:1"))
	b := bundleProtected(t, service("web"), formatRecreated("web:2"))

	err := apply.NewRun(w.user, w.plan(b), apply.RunOptions{
		CommitOptions: apply.CommitOptions{Bundle: b, Consent: &apply.Consent{Interrupt: true}},
		Timeout:       50 * time.Millisecond, Rollback: &apply.RollbackOptions{},
	}).Execute(t.Context())

	if back, ok := errors.AsType[*apply.RollbackError](err); !ok || !back.Committed {
		t.Fatalf("got %v, want a committed rollback", err)
	}
	if !w.plan(bundle(t, service("web"), formatRecreated("web:1"))).ProtectsAvailability {
		t.Error("the rollback has ended the setting")
	}
}

// A saved plan's rollout policies are computed again, and must not reopen what it revokes.
func TestSavedPlanRevokesNow(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.user = w.system // Writ's server reserves the labels of objects that are compiled for Kubernetes
	w.create(`{"apiVersion":"v1","kind":"Service","metadata":{"name":"dns"},"spec":{"selector":{"app":"dns"},"ports":[{"port":53,"protocol":"UDP"}]}}`)

	compute := func(docs ...string) *apply.Plan {
		b := bundle(t, append(docs, deployment("api", "api:1", ""), dependency("api-db", "api", "db", "80"))...)
		b.Kubernetes = &render.Kubernetes{Dependencies: "enforce", DNS: "default/dns"}
		p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", Target: apply.Kube, RevokeNow: true})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	listPolicies := func(p *apply.Plan) (policies []string) {
		for _, policy := range p.RolloutPolicies {
			policies = append(policies, policy.Name())
		}
		return policies
	}

	w.commitPlan(compute(service("db"), deployment("db", "db:1", ""), deployment("web", "web:1", ""), dependency("web-db", "web", "db", "80")), nil)
	for _, name := range []string{"db", "web", "api"} {
		w.status(api.Deployment.Key("default", name), `{"observedGeneration":1,"replicas":2,"updatedReplicas":2,"availableReplicas":2,"readyReplicas":2}`)
	}

	p := compute(strings.Replace(service("db"), "8080", "9090", 1), deployment("db", "db:2", ""), deployment("web", "web:2", ""))
	saved := savePlan(t, p, func(*apply.Plan) {})
	options := apply.RunOptions{Poll: true, NetworkDelay: -1, Timeout: time.Second}
	err := apply.NewRun(w.user, saved, options).ExecuteThrough(t.Context(), apply.PhaseApply)
	if err != nil && !errors.As(err, new(*apply.WaveError)) {
		t.Fatal(err)
	}

	if got, want := listPolicies(saved), listPolicies(p); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the saved plan has created the policies %q, want %q", got, want)
	}
}
