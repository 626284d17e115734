package apply_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// formatSteps returns a line for each step of a plan, up to the wait for the release, and for its prune.
func formatSteps(p *apply.Plan) (lines []string) {
	for _, s := range p.Steps {
		words := []string{string(s.Kind)}
		for _, w := range s.Writes {
			name, _, _ := strings.Cut(w.Key.Name, "-retiring-")
			if w.Interim {
				name += "*"
			}
			words = append(words, string(w.Action)+":"+w.Key.Kind+"/"+name)
		}
		for _, h := range s.Hooks {
			words = append(words, h.Key.Name)
		}

		if s.Phase != apply.PhaseWait && (s.Phase != apply.PhasePrune || s.Kind == plan.StepPrune) {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return lines
}

func annotate(doc, name, value string) string {
	return strings.Replace(doc, `"metadata":{`, fmt.Sprintf(`"metadata":{"annotations":{%q:%q},`, name, value), 1)
}

func buildRule(annotations string) string {
	return `{"apiVersion":"later.example.com/v1","kind":"Rule","metadata":{"name":"first","annotations":{` + annotations + `}}}`
}

const skipsDryRun = `"argocd.argoproj.io/sync-options":"SkipDryRunOnMissingResource=true"`

// An interim write has a star.
func TestSteps(t *testing.T) {
	web := func(image string) string { return deployment("web", image, hasProbe) }
	reader := func(image, config string) string {
		return deployment("web", image, hasProbe+`,"envFrom":[{"configMapRef":{"name":"`+config+`"}}]`)
	}
	db := []string{service("db"), deployment("db", "db:1", hasProbe)}
	calls := dependency("web-db", "web", "db", "80")

	for name, test := range map[string]struct {
		before, after []string
		want          []string
	}{
		"a first apply is one commit": {
			after: append([]string{web("web:1"), calls}, db...),
			want:  []string{"commit create:Service/db create:Dependency/web-db create:Deployment/db create:Deployment/web"},
		},
		"a new image is one commit": {
			before: []string{web("web:1")},
			after:  []string{web("web:2")},
			want:   []string{"commit update:Deployment/web"},
		},
		"an unused object goes with the commit": {
			before: []string{web("web:1"), configMap("old", "k", "1")},
			after:  []string{web("web:1")},
			want:   []string{"commit delete:ConfigMap/old"},
		},
		"old pods keep their ConfigMap": {
			before: []string{reader("web:1", "old"), configMap("old", "k", "1")},
			after:  []string{reader("web:1", "new"), configMap("new", "k", "1")},
			want:   []string{"commit create:ConfigMap/new update:Deployment/web", "prune delete:ConfigMap/old"},
		},
		"old pods keep their access": {
			before: append([]string{web("web:1"), calls}, db...),
			after:  append([]string{web("web:2")}, db...),
			want:   []string{"commit update:Deployment/web", "prune delete:Dependency/web-db"},
		},
		"a consumer waits for its new provider": {
			before: []string{web("web:1")},
			after:  append([]string{web("web:2"), calls}, db...),
			want:   []string{"write create:Service/db create:Deployment/db", "awaitReady", "commit create:Dependency/web-db update:Deployment/web"},
		},
		"a hook precedes the commit": {
			before: []string{web("web:1")},
			after:  []string{web("web:2"), annotate(job("migrate", ""), "helm.sh/hook", "pre-upgrade")},
			want:   []string{"write", "hooks migrate", "commit update:Deployment/web"},
		},
		"a Job gets its TTL with its result": {
			after: []string{job("work", `"ttlSecondsAfterFinished":0,`)},
			want:  []string{"commit create:Job/work*"},
		},
		"an object waits for its kind": {
			after: []string{configMap("operator", "k", "1"), buildRule(skipsDryRun)},
			want:  []string{"write create:ConfigMap/operator", "awaitReady", "awaitKinds", "commit create:Rule/first"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			if test.before != nil {
				w = newServingWorld(t, test.before...)
			}

			if diff := cmp.Diff(test.want, formatSteps(w.plan(bundle(t, test.after...)))); diff != "" {
				t.Errorf("the steps differ (-want +got):\n%s", diff)
			}
		})
	}
}

func TestKindFromEarlierWave(t *testing.T) {
	for scope, namespace := range map[string]string{"Namespaced": "default", "Cluster": ""} {
		t.Run(scope, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				b := bundle(t, configMap("operator", "k", "1"), buildRule(skipsDryRun+`,"argocd.argoproj.io/sync-wave":"1"`))

				err := execute(t.Context(), w.user, w.plan(b), apply.CommitOptions{Timeout: time.Minute})
				if findStatus(err) != apply.Pending || !strings.Contains(formatError(err), "does not serve its kind yet") {
					t.Fatalf("without the CRD, got %v", err)
				}
				w.get(api.ConfigMap.Key("default", "operator"))

				time.AfterFunc(10*time.Second, func() {
					w.as(w.user, `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"rules.later.example.com"},
					"spec":{"group":"later.example.com","scope":"`+scope+`","names":{"plural":"rules","singular":"rule","kind":"Rule"},
					"versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object"}}}]}}`)
				})
				w.check(execute(t.Context(), w.user, w.plan(b), apply.CommitOptions{}))

				w.get(object.Key{Group: "later.example.com", Kind: "Rule", Namespace: namespace, Name: "first"})
				if p := w.plan(b); !p.Empty() || p.Record != nil {
					t.Errorf("the next plan has %s", p.Counts())
				}
			})
		})
	}
}

func TestUnannouncedKindIsRefused(t *testing.T) {
	w := newWorld(t)
	_, err := apply.Compute(t.Context(), w.user, bundle(t, buildRule("")), apply.Options{Release: "app"})
	if !strings.Contains(formatError(err), "SkipDryRunOnMissingResource=true") {
		t.Errorf("got %v, want a hint at the annotation", err)
	}
}

// The call of the package's example must not cut off the old pods.
func TestApplyKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newServingWorld(t, service("db"), deployment("web", "web:1", hasProbe), dependency("web-db", "web", "db", "80"))
		p := w.plan(bundle(t, service("db"), deployment("web", "web:2", hasProbe)))

		result, err := apply.Apply(t.Context(), w.user, p, apply.CommitOptions{})
		if err == nil || result.Status != apply.Pending || result.Release != 2 {
			t.Errorf("got %v and %+v, want revision 2 and a rollout that is not over", err, result)
		}
		w.get(api.DependencyKind.Key("default", "web-db"))
	})
}

func TestRestartNamesItsCause(t *testing.T) {
	web := func(image, config string) string {
		return deployment("web", image, hasProbe+`,"envFrom":[{"configMapRef":{"name":"`+config+`"}}]`)
	}
	w := newServingWorld(t, web("web:1", "settings"), configMap("settings", "k", "1"))

	const container = ".spec.template.spec.containers[name=main]"
	for cause, docs := range map[string][]string{
		"ConfigMap default/settings changes":                         {web("web:1", "settings"), configMap("settings", "k", "2")},
		"ConfigMap default/settings, " + container + ".image change": {web("web:2", "settings"), configMap("settings", "k", "2")},
		container + ".envFrom":                                       {web("web:1", "settings-2"), configMap("settings-2", "k", "2")},
	} {
		p := w.plan(bundle(t, docs...))
		p.ShowsDetails = true
		if text := printPlan(t, p); !strings.Contains(text, "replaces 2 pods with 2, because "+cause) {
			t.Errorf("the plan lacks the cause %q:\n%s", cause, text)
		}
	}

	p := w.plan(bundle(t, web("web:1", "settings"), configMap("settings", "k", "2")))
	if text := printPlan(t, p); !strings.Contains(text, "because ConfigMap") || strings.Contains(text, "-> settings-writ-") {
		t.Errorf("got the plan:\n%s", text)
	}

	p.ShowsDetails = true
	if text := printPlan(t, p); !strings.Contains(text, "-> settings-writ-") {
		t.Errorf("got the details:\n%s", text)
	}
}

func TestPlanMarksDefaults(t *testing.T) {
	w := newServingWorld(t, deployment("web", "web:1", hasProbe))

	text := printPlan(t, w.plan(bundle(t, deployment("web", "web:2", hasProbe), service("web"))))
	if !regexp.MustCompile(`preStop.*\(Writ's default\)`).MatchString(text) || strings.Count(text, "Writ's default") != 1 {
		t.Errorf("got the plan:\n%s", text)
	}
}

func TestPlanSaysWhatHappensToDeleteHooks(t *testing.T) {
	hook := func(name, spec string) string { return annotate(job(name, spec), "helm.sh/hook", "pre-delete") }
	w := newWorld(t)
	w.apply(bundle(t, configMap("a", "k", "1"), hook("changed", ""), hook("removed", "")))

	text := printPlan(t, w.plan(bundle(t, configMap("a", "k", "1"), hook("changed", `"backoffLimit":1,`), hook("added", ""))))
	for _, name := range []string{"added", "changed", "removed"} {
		if !strings.Contains(text, fmt.Sprintf("default/%s: %s as a delete hook", name, name)) {
			t.Errorf("the plan lacks the %s hook:\n%s", name, text)
		}
	}
}

func TestPlanListsTheRightsOfNewHooks(t *testing.T) {
	role := annotate(`{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"name":"migrate"},
"rules":[{"apiGroups":[""],"resources":["secrets"],"verbs":["list"]}]}`, "helm.sh/hook", "pre-install,pre-upgrade")
	const rights = "default/migrate allows list on secrets"

	w := newWorld(t)
	w.user = w.system // who may grant any right
	p := w.plan(bundle(t, role, configMap("a", "k", "1")))
	if text := printPlan(t, p); !strings.Contains(text, rights) {
		t.Errorf("the first plan lacks the rights:\n%s", text)
	}
	w.check(execute(t.Context(), w.user, p, apply.CommitOptions{}))

	if text := printPlan(t, w.plan(bundle(t, role, configMap("a", "k", "2")))); strings.Contains(text, rights) {
		t.Errorf("the second plan calls the same rights new:\n%s", text)
	}
}

func TestObjectsAreNotPrintedAsRisks(t *testing.T) {
	web := func(image string) string {
		return strings.Replace(deployment("web", image, hasProbe), `"replicas":2`, `"replicas":2,"strategy":{"type":"Recreate"}`, 1)
	}
	w := newServingWorld(t, service("web"), web("web:1"))

	text := printPlan(t, w.plan(bundle(t, service("web"), web("web:2"))))
	if !regexp.MustCompile(`(?s)\nrisks:\n.*\nobjects:\n  ~ Deployment`).MatchString(text) {
		t.Errorf("got the plan:\n%s", text)
	}
}
