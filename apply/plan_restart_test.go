package apply_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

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
				encoded, _ := json.Marshal(template)
				changes += fmt.Sprintln(o.Object.Meta().Annotations, string(encoded))
			}
		}
		return changes
	}

	one := planVersions("second")
	other := planVersions("third")
	if one != other || !strings.Contains(one, "token-writ-") {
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

// oneWriteClient commits only one transaction.
type oneWriteClient struct {
	api.Client
	hasWritten bool
}

func (c *oneWriteClient) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	if c.hasWritten {
		return nil, errors.New("the client has stopped")
	}
	c.hasWritten = !t.DryRun
	return c.Client.Transact(ctx, t)
}

func TestResumedApplyRestartsReaders(t *testing.T) {
	w := newWorld(t)
	w.apply(bundle(t, formatToken("first"), deployment("web", "web:1", readsToken), deployment("api", "api:1", readsOtherKey)))

	// The apply stops after it has written the Secret.
	early := annotateDocument(formatToken("second"), "argocd.argoproj.io/sync-wave", "-1")
	next := bundle(t, early, deployment("web", "web:1", readsToken), deployment("api", "api:1", readsOtherKey))
	if _, err := applyWithoutWait(t.Context(), &oneWriteClient{Client: w.user}, w.plan(next), apply.CommitOptions{}); err == nil {
		t.Fatal("the apply has not stopped")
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

	expectRestarts(t, p) // its reader has a copy
	if p.Record == nil || !p.Record.Amends {
		t.Error("correcting drift adds a revision")
	}
}

// readToken returns the value that the pods of web start with.
func (w *world) readToken() string {
	w.t.Helper()

	template, _ := api.PodTemplate(w.get(api.Deployment.Key("default", "web")))
	key := template.Spec.Containers[0].Env[0].ValueFrom.SecretKeyRef
	secret, err := api.Decode[corev1.Secret](w.get(api.Secret.Key("default", key.Name)))
	w.check(err)
	return string(secret.Data[key.Key])
}

func TestRollbackGivesPodsTheValuesOfTheirVersion(t *testing.T) {
	w := newWorld(t)
	for _, key := range []string{"one", "two", "three"} {
		rename := strings.NewReplacer(`"value":`, `"`+key+`":`, `"key":"value"`, `"key":"`+key+`"`).Replace
		w.apply(bundle(t, rename(formatToken(key)), deployment("web", "web:1", rename(readsToken)), deployment("api", "api:1", readsOtherKey)))
	}

	for i, want := range []string{"one", "two", "three"} {
		p, err := apply.ComputeRollback(t.Context(), w.user, int64(i+1), apply.Options{Release: "app"})
		w.check(err)
		expectRestarts(t, p, "web")

		w.commitPlan(p, nil)
		if got := w.readToken(); got != want || strings.Contains(fmt.Sprint(p.Warnings), "will not start") {
			t.Errorf("revision %d has the token %q and the warnings %q, want %q", i+1, got, p.Warnings, want)
		}
		if warnings := fmt.Sprint(p.Warnings); strings.Contains(warnings, "keeps its current values: ") {
			t.Errorf("the warnings deny that the pods get their former values: %s", warnings)
		}
	}
}

func TestCopiesExpireWithTheHistory(t *testing.T) {
	w := newWorld(t)
	for i := range 14 {
		w.apply(bundleTokenReaders(t, fmt.Sprint("value-", i)))
	}

	secrets, err := w.user.List(t.Context(), api.Secret, api.ListOptions{Namespace: "default"})
	w.check(err)
	if got := len(secrets.Items); got != 11 {
		t.Errorf("got %d Secrets, want the original and a copy for each of 10 revisions", got)
	}

	var out strings.Builder
	w.check(w.plan(bundleTokenReaders(t, "last")).Print(&out, false))
	if summary, _, _ := strings.Cut(out.String(), "\n"); strings.Contains(summary, "kept") {
		t.Errorf("the summary counts copies that the plan does not list: %s", summary)
	}
}

func TestCanaryTestsNewValues(t *testing.T) {
	for _, wave := range []string{"-1", "0", "1"} {
		w := newWorld(t)
		w.apply(bundle(t, formatToken("first"), deployment("web", "web:1", readsToken)))

		token := annotateDocument(formatToken("second"), "argocd.argoproj.io/sync-wave", wave)
		p := w.plan(bundle(t, token, annotateDocument(deployment("web", "web:2", readsToken), api.AnnotationCanary, "{}")))

		if !p.HasCanaries() || len(p.Warnings) > 0 {
			t.Errorf("wave %s: got the canary %t and the warnings %q", wave, p.HasCanaries(), p.Warnings)
		}
	}
}

func TestWhatRestartsAReader(t *testing.T) {
	const mount = `,"volumeMounts":[{"name":"m","mountPath":"/m"}]}],"volumes":[{"name":"m","configMap":{"name":"NAME"}`
	mounts := func(name string) string { return deployment("web", "web:1", strings.Replace(mount, "NAME", name, 1)) }
	readsLive := deployment("web", "web:1", strings.Replace(readsSettings, "settings", "live", 1))

	for name, c := range map[string]struct {
		reader string
		want   []string
	}{
		"variable":      {deployment("web", "web:1", readsToken), []string{"web"}},
		"other key":     {deployment("web", "web:1", readsOtherKey), nil},
		"envFrom":       {deployment("web", "web:1", readsSettings), []string{"web"}},
		"mount":         {mounts("settings"), []string{"web"}},
		"live mount":    {mounts("live"), nil},
		"live variable": {readsLive, []string{"web"}},
		"skipped":       {annotateDocument(mounts("settings"), api.AnnotationSkipDefaults, "restart"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			release := func(value string) *render.Bundle {
				live := annotateDocument(configMap("live", "k", value), api.AnnotationConfigUpdate, api.ConfigUpdateLive)
				return bundle(t, formatToken(value), configMap("settings", "k", value), live, c.reader)
			}

			w := newWorld(t)
			w.apply(release("first"))
			expectRestarts(t, w.plan(release("second")), c.want...)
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

	if _, warnings := export("first", ""); !strings.Contains(fmt.Sprint(warnings), "--seed-file") {
		t.Errorf("without a seed, the warnings are %q", warnings)
	}
}

func TestEditThatNoPodSeesIsReported(t *testing.T) {
	w := newWorld(t)
	release := func(color string) *render.Bundle {
		return bundle(t, configMap("settings", "color", color), deployment("web", "web:1", readsSettings))
	}
	w.apply(release("blue"))
	w.apply(release("red"))

	w.change(w.with("ann", "kubectl-edit"), api.ConfigMap.Key("default", "settings"), func(tree map[string]any) {
		tree["data"] = map[string]any{"color": "pink"}
	})
	const want = "the edit of ConfigMap default/settings does not reach Deployment.apps default/web"
	if p := w.plan(release("red")); !strings.Contains(fmt.Sprint(p.Warnings), want) {
		t.Errorf("got the warnings %q, want %q", p.Warnings, want)
	}

	p := w.plan(release("pink"))
	expectRestarts(t, p, "web")
	if len(p.Warnings) > 0 {
		t.Errorf("the committed edit has the warnings %q", p.Warnings)
	}
}
