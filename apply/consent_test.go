package apply_test

import (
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

func acceptAll(p *apply.Plan) []string { return apply.NameRisks(p.ListRisks()) }

var acceptsWeb = []string{"interrupt:deployment/web"}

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

	if d := w.expectRefusal(p, apply.CommitOptions{Bundle: b}, "UNAVAILABLE", why); !strings.Contains(d.Hint, "--accept "+acceptsWeb[0]) {
		w.t.Errorf("got the hint %q", d.Hint)
	}
}

// expectUnlistedInterruptionRefused applies a saved plan with consent to an interruption that it lacks.
func (w *world) expectUnlistedInterruptionRefused(p *apply.Plan, b *render.Bundle, why string) {
	w.t.Helper()
	w.expectRefusal(p, apply.CommitOptions{Bundle: b, Accept: acceptsWeb}, "PLAN", why)
}

func (w *world) expectRefusal(p *apply.Plan, o apply.CommitOptions, code, why string) diag.Diagnostic {
	w.t.Helper()

	web := api.Deployment.Key("default", "web")
	before := w.get(web).Meta().ResourceVersion
	_, err := applyWithoutWait(w.t.Context(), w.user, p, o)

	problems := diag.From(err)
	if len(problems) != 1 || problems[0].Code != code || !strings.Contains(problems[0].Message, why) {
		w.t.Fatalf("got %v, want %q with the code %s", err, why, code)
	}
	if w.get(web).Meta().ResourceVersion != before {
		w.t.Error("the refused plan has changed the Deployment")
	}
	return problems[0]
}

func TestInterruptionNeedsConsent(t *testing.T) {
	t.Parallel()
	w := newServingWorld(t, service("web"), formatRecreated("web:1"))

	b := bundle(t, service("web"), formatRecreated("web:2"))
	w.expectInterruptionRefused(w.plan(b), b, "Recreate")

	if _, err := applyWithoutWait(t.Context(), w.user, w.plan(b), apply.CommitOptions{Accept: []string{"interrupt:deployment/api"}}); err == nil {
		t.Fatal("the consent for another workload is enough")
	}
	if _, err := applyWithoutWait(t.Context(), w.user, w.plan(b), apply.CommitOptions{Accept: acceptsWeb}); err != nil {
		t.Fatal(err)
	}

	back, err := apply.ComputeRollback(t.Context(), w.user, 1, apply.Options{Release: "app"})
	if err != nil {
		t.Fatal(err)
	}
	if len(back.ListRisks()) != 1 || len(back.ListOpenRisks(nil)) > 0 {
		t.Errorf("a rollback must list its interruption without waiting for consent; got %+v", back.ListRisks())
	}

	// The apply that turns the protection off is still protected.
	unprotected := func(image string) *render.Bundle {
		b := bundle(t, service("web"), formatRecreated(image))
		b.Unprotected.Availability = true
		return b
	}
	w.expectInterruptionRefused(w.plan(unprotected("web:3")), nil, "Recreate")
	w.apply(unprotected("web:2"))
	if p := w.plan(unprotected("web:3")); len(p.ListRisks()) != 1 || len(p.ListOpenRisks(nil)) > 0 {
		t.Errorf("got %+v, want one accepted risk", p.ListRisks())
	}
}

func TestAnnotationAcceptsOnlyTheUsualRestart(t *testing.T) {
	t.Parallel()
	annotate := func(doc string) string {
		return strings.Replace(doc, `"name":"web"`, `"name":"web","annotations":{"writ.dev/accept":"restart"}`, 1)
	}
	w := newServingWorld(t, service("web"), service("db"), formatRecreated("web:1"), dependency("web-db", "web", "db", "80"))

	restarts := w.plan(bundle(t, service("web"), service("db"), annotate(formatRecreated("web:2")), dependency("web-db", "web", "db", "80")))
	if len(restarts.ListRisks()) != 1 || len(restarts.ListOpenRisks(nil)) > 0 {
		t.Errorf("got %+v, want one accepted risk", restarts.ListRisks())
	}

	b := bundle(t, service("web"), service("db"), annotate(formatRecreated("web:1")))
	w.expectInterruptionRefused(w.plan(b), b, "lose access")
}

func TestEditedPlanCannotHideInterruption(t *testing.T) {
	t.Parallel()
	omitBoth := func(p *apply.Plan) {
		p.ProtectsAvailability = false
		p.Interruptions = nil
	}

	t.Run("setting", func(t *testing.T) {
		w := newServingWorld(t, service("web"), formatRecreated("web:1"))
		b := bundle(t, service("web"), formatRecreated("web:2"))
		saved := savePlan(t, w.plan(b), func(p *apply.Plan) { p.ProtectsAvailability = false })
		w.expectInterruptionRefused(saved, b, "Recreate")
		w.expectInterruptionRefused(saved, nil, "Recreate")
	})

	for name, edit := range map[string]func(*apply.Plan){
		"interruptions": func(p *apply.Plan) { p.Interruptions = nil },
		"both":          omitBoth,
	} {
		t.Run(name, func(t *testing.T) {
			w := newServingWorld(t, service("web"), formatRecreated("web:1"))
			b := bundle(t, service("web"), formatRecreated("web:2"))
			w.expectUnlistedInterruptionRefused(savePlan(t, w.plan(b), edit), b, "Recreate")
			w.expectUnlistedInterruptionRefused(savePlan(t, w.plan(b), edit), nil, "Recreate")
		})
	}

	t.Run("renamed workload", func(t *testing.T) {
		w := newServingWorld(t, service("web"), formatRecreated("web:1"))
		b := bundle(t, service("web"), strings.Replace(formatRecreated("web:2"), `"name":"web"`, `"name":"front"`, 1))
		w.expectUnlistedInterruptionRefused(savePlan(t, w.plan(b), omitBoth), b, "can start")
	})

	t.Run("revoked access", func(t *testing.T) {
		w := newServingWorld(t, service("db"), deployment("web", "web:1", hasProbe), dependency("web-db", "web", "db", "80"))
		b := bundle(t, service("db"), deployment("web", "web:2", hasProbe))
		p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", RevokeNow: true})
		if err != nil {
			t.Fatal(err)
		}

		w.expectUnlistedInterruptionRefused(savePlan(t, p, omitBoth), b, "lose access")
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
			b := bundle(t, service("web"), service("db"), workload)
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
		b := bundle(t, append(docs, service("web"), service("db"))...)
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
	w.expectUnlistedInterruptionRefused(revokes, b, "lose access")
	w.commitPlan(save(deployment("web", "web:2", drains)))
}

func TestAutomaticRollbackMayInterrupt(t *testing.T) {
	t.Parallel()
	w := newServingWorld(t, service("web"), formatRecreated("web:1"))
	b := bundle(t, service("web"), formatRecreated("web:2"))

	err := execute(t.Context(), w.user, w.plan(b), apply.CommitOptions{
		Bundle: b, Accept: acceptsWeb,
		Timeout: 50 * time.Millisecond, Rollback: &apply.RollbackOptions{},
	})

	if back := findResult(err).Rollback; back == nil || back.Result == nil || !back.Result.IsCommitted {
		t.Fatalf("got %v, want a committed rollback", err)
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

	w.commitPlan(compute(service("db"), deployment("db", "db:1", ""), deployment("web", "web:1", ""), dependency("web-db", "web", "db", "80")), nil)
	for _, name := range []string{"db", "web", "api"} {
		w.status(api.Deployment.Key("default", name), `{"observedGeneration":1,"replicas":2,"updatedReplicas":2,"availableReplicas":2,"readyReplicas":2}`)
	}

	p := compute(strings.Replace(service("db"), "8080", "9090", 1), deployment("db", "db:2", ""), deployment("web", "web:2", ""))
	saved := savePlan(t, p, func(*apply.Plan) {})
	options := apply.CommitOptions{Deadline: time.Now(), NetworkDelay: -1, Timeout: time.Second,
		Accept: acceptAll(p)}
	if result := apply.NewRun(w.user, saved, options).Commit(t.Context()); result.Err != nil && result.Status != apply.Pending {
		t.Fatal(result.Err)
	}

	if len(p.ListRolloutPolicies()) == 0 {
		t.Fatal("the plan has no rollout policies")
	}
	for _, policy := range p.ListRolloutPolicies() {
		w.get(policy.Key())
	}
}
