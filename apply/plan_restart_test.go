package apply_test

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const (
	readsToken    = `,"env":[{"name":"T","valueFrom":{"secretKeyRef":{"name":"token","key":"value"}}}]`
	readsOtherKey = `,"env":[{"name":"T","valueFrom":{"secretKeyRef":{"name":"token","key":"other"}}}]`
	readsSettings = `,"envFrom":[{"configMapRef":{"name":"settings"}}]`
)

var tokenKey = api.Secret.Key("default", "token")

func formatToken(value string) string {
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"Secret","metadata":{"name":"token"},"stringData":{"value":%q,"other":"fixed"}}`, value)
}

func annotateDocument(doc, name, value string) string {
	return strings.Replace(doc, `"metadata":{`, fmt.Sprintf(`"metadata":{"annotations":{%q:%q},`, name, value), 1)
}

// bundleTokenReaders has a Secret, a Deployment for each of its keys, and a Job.
func bundleTokenReaders(t *testing.T, value string) *render.Bundle {
	t.Helper()

	once := strings.Replace(job("once", ""), `"job:1"`, `"job:1","volumeMounts":[{"name":"t","mountPath":"/t"}]}],"volumes":[{"name":"t","secret":{"secretName":"token"}`, 1)
	return bundle(t, formatToken(value), deployment("web", "web:1", readsToken), deployment("api", "api:1", readsOtherKey), once)
}

func expectRestarts(t *testing.T, p *apply.Plan, want ...string) {
	t.Helper()

	var got []string
	for _, r := range p.Rollouts {
		got = append(got, r.Key.Name)
		if !slices.ContainsFunc(p.Objects, func(o apply.ObjectPlan) bool { return o.Key == r.Key && o.ChangesField(".spec.template") }) {
			t.Errorf("%s has no change of its pod template", r.Key)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the plan restarts %q, want %q", got, want)
	}
}

func (w *world) expectSettled(b *render.Bundle) {
	w.t.Helper()

	if p := w.plan(b); !p.Empty() || p.Record != nil || len(p.Drift) > 0 {
		w.t.Errorf("the plan after the apply has %v, and the drift %v", actions(p), p.Drift)
	}
}

func (w *world) commitPlan(p *apply.Plan, b *render.Bundle) {
	w.t.Helper()

	if _, err := applyWithoutWait(w.t.Context(), w.user, p, apply.CommitOptions{Bundle: b}); err != nil {
		w.t.Fatal(err)
	}
}

func TestChangedSecretRestartsItsReaders(t *testing.T) {
	w := newWorld(t)
	w.apply(bundleTokenReaders(t, "first"))
	w.expectSettled(bundleTokenReaders(t, "first"))

	for _, value := range []string{"second", "third", "first"} {
		p := w.apply(bundleTokenReaders(t, value))

		expectRestarts(t, p, "web")
		if actions(p)["Job/once"] != apply.Unchanged || len(p.Warnings) > 0 {
			t.Errorf("the plan has %v, and the warnings %q", actions(p), p.Warnings)
		}
		w.expectSettled(bundleTokenReaders(t, value))
	}
}

func TestRestartDoesNotDependOnTheValue(t *testing.T) {
	w := newWorld(t)
	w.apply(bundleTokenReaders(t, "first"))

	planVersions := func(value string) (changes string) {
		for _, o := range w.plan(bundleTokenReaders(t, value)).Objects {
			if o.Action == apply.Update {
				template, _ := api.PodTemplate(o.Object)
				changes += fmt.Sprintln(o.Object.Meta().Annotations, template)
			}
		}
		return changes
	}

	one := planVersions("second")
	other := planVersions("third")
	if one != other || !strings.Contains(one, api.AnnotationSecretVersions) {
		t.Errorf("two values give\n%s\nand\n%s", one, other)
	}
}

func TestSavedPlanRestartsReaders(t *testing.T) {
	w := newWorld(t)
	w.apply(bundleTokenReaders(t, "first"))

	next := bundleTokenReaders(t, "second-value")
	text, _, err := w.plan(next).Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, form := range []string{"second-value", base64.StdEncoding.EncodeToString([]byte("second-value"))} {
		if strings.Contains(string(text), form) {
			t.Errorf("the plan file has %s", form)
		}
	}

	saved, _, err := apply.Decode(text)
	if err != nil {
		t.Fatal(err)
	}
	expectRestarts(t, saved, "web")

	w.commitPlan(saved, next)
	w.expectSettled(next)
}

func TestResumedApplyRestartsReaders(t *testing.T) {
	w := newWorld(t)
	w.apply(bundleTokenReaders(t, "first"))

	// The apply stops after it has written the Secret.
	next := bundleTokenReaders(t, "second")
	interrupted := w.plan(next)
	i := slices.IndexFunc(interrupted.Objects, func(o apply.ObjectPlan) bool { return o.Key == tokenKey })
	write := api.Operation{Action: api.ActionApply, FieldManager: api.ManagerApply, Object: interrupted.Objects[i].Object}
	if _, err := w.user.Transact(t.Context(), api.Transaction{Operations: []api.Operation{write}}); err != nil {
		t.Fatal(err)
	}

	resumed := w.apply(next)

	expectRestarts(t, resumed, "web")
	if action := actions(resumed)["Secret/token"]; action != apply.Unchanged {
		t.Errorf("the Secret has the action %s", action)
	}
	w.expectSettled(next)
}

func TestRecreatedSecretRestartsReaders(t *testing.T) {
	w := newWorld(t)
	w.apply(bundleTokenReaders(t, "first"))
	if err := w.user.Delete(t.Context(), tokenKey, ""); err != nil {
		t.Fatal(err)
	}

	next := bundleTokenReaders(t, "second")
	expectRestarts(t, w.apply(next), "api", "web")
	w.expectSettled(next)
}

func TestRestoredSecretAddsNoRevision(t *testing.T) {
	w := newWorld(t)
	b := bundleTokenReaders(t, "second")
	w.apply(bundleTokenReaders(t, "first"))
	w.apply(b)
	w.change(w.with("bob", "kubectl-edit"), tokenKey, func(tree map[string]any) { tree["data"].(map[string]any)["value"] = "ZWRpdA==" })

	p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", ForceFields: []string{"all"}})
	if err != nil {
		t.Fatal(err)
	}

	expectRestarts(t, p, "web")
	if p.Record == nil || !p.Record.Amends {
		t.Error("correcting drift adds a revision")
	}
}

func TestRollbackRestartsOnlyForRestoredValues(t *testing.T) {
	w := newWorld(t)
	release := func(token, setting string) *render.Bundle {
		return bundle(t, formatToken(token), configMap("settings", "k", setting),
			deployment("web", "web:1", readsToken), deployment("api", "api:1", readsSettings))
	}
	w.apply(release("first", "1"))
	expectRestarts(t, w.apply(release("second", "2")), "api", "web")

	p, err := apply.ComputeRollback(t.Context(), w.user, 1, apply.Options{Release: "app"})
	if err != nil {
		t.Fatal(err)
	}
	expectRestarts(t, p, "api")

	w.commitPlan(p, nil)
	w.expectSettled(release("second", "1"))
}

func TestRestartFollowsTheWriteOfTheValue(t *testing.T) {
	for name, c := range map[string]struct {
		image, wave string
		isCanary    bool
		want        string
	}{
		"value alone":     {"web:1", "0", false, "has no canary, because the pods of a canary would keep the old values of Secret default/token"},
		"value and image": {"web:2", "0", false, "its pods change together with their values"},
		"earlier wave":    {"web:2", "-1", true, ""},
		"later wave":      {"web:1", "1", false, "Secret default/token changes in a later wave than Deployment.apps default/web"},
	} {
		t.Run(name, func(t *testing.T) {
			release := func(value, image string) *render.Bundle {
				token := annotateDocument(formatToken(value), "argocd.argoproj.io/sync-wave", c.wave)
				web := annotateDocument(deployment("web", image, readsToken), api.AnnotationCanary, "{}")
				return bundle(t, token, web)
			}
			w := newWorld(t)
			w.apply(bundle(t, formatToken("first"), deployment("web", "web:1", readsToken)))

			p, err := apply.Compute(t.Context(), w.user, release("second", c.image), apply.Options{Release: "app"})

			got := fmt.Sprint(err)
			if err == nil {
				got = strings.Join(p.Warnings, "\n")
			}
			if isCanary := err == nil && p.HasCanaries(); isCanary != c.isCanary || !strings.Contains(got, c.want) || (c.want == "" && got != "") {
				t.Errorf("got the canary %t and %q, want %t and %q", isCanary, got, c.isCanary, c.want)
			}
		})
	}
}

func TestExportRestartsReaders(t *testing.T) {
	seed := strings.Repeat("s", 32)
	export := func(value, seed string) (template string, warnings []string) {
		b, warnings, err := apply.ExportForKubernetes(bundleTokenReaders(t, value), "app", seed)
		if err != nil {
			t.Fatal(err)
		}

		web, _ := b.Find(object.Key{Group: "apps", Kind: "Deployment", Namespace: "default", Name: "web"})
		return string(web.Object.JSON()), warnings
	}
	encrypt := func(data string) string { return "ENC[AES256_GCM,data:" + data + ",iv:YQ==,tag:YQ==,type:str]" }

	for name, c := range map[string]struct {
		value, seed, nextValue, nextSeed string
		changes                          bool
	}{
		"same value":     {"first", seed, "first", seed, false},
		"new value":      {"first", seed, "second", seed, true},
		"new seed":       {"first", seed, "first", seed + "2", true},
		"no seed":        {"first", "", "second", "", false},
		"new ciphertext": {encrypt("YQ=="), "", encrypt("Yg=="), "", true},
	} {
		before, _ := export(c.value, c.seed)
		after, _ := export(c.nextValue, c.nextSeed)

		if changes := before != after; changes != c.changes {
			t.Errorf("%s: the template changes: %t, want %t", name, changes, c.changes)
		}
	}

	if _, warnings := export("first", ""); len(warnings) != 1 || !strings.Contains(warnings[0], "--seed-file") {
		t.Errorf("without a seed, the warnings are %q", warnings)
	}
}
