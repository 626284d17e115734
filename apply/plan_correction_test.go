package apply_test

import (
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// rewrite returns a live object with a part of its JSON replaced.
func (w *world) rewrite(k object.Key, old, new string) object.Object {
	w.t.Helper()
	text := string(w.get(k).JSON())
	o, err := object.Parse([]byte(strings.Replace(text, old, new, 1)))
	if err != nil || !strings.Contains(text, old) {
		w.t.Fatalf("replace %s in %s: %v", old, text, err)
	}
	return o
}

func TestRevertAdditions(t *testing.T) {
	w, ctx, web := newWorld(t), t.Context(), api.Deployment.Key("default", "web")
	b := bundle(t, deployment("web", "web:1", ""))
	w.apply(b)
	for _, edit := range [][3]string{
		{"kubectl-set", `"image":`, `"env":[{"name":"DEBUG","value":"1"}],"image":`},
		{"kubectl-rollout", `"template":{"metadata":{`, `"template":{"metadata":{"annotations":{"kubectl.kubernetes.io/restartedAt":"now"},`},
		{"mesh-operator", `"env":[`, `"env":[{"name":"MESH","value":"1"},`},
		{"kubectl-edit", `"containers":[`, `"containers":[{"name":"extra","image":"x:1"},`},
		{"kubectl-label", `"metadata":{`, `"metadata":{"labels":{"DEBUG":"1","team":"ignored"},`},
	} {
		if _, err := w.with("bob", edit[0]).Update(ctx, w.rewrite(web, edit[1], edit[2])); err != nil {
			t.Fatal(err)
		}
	}
	o := apply.Options{Release: "app", RevertAdditions: true, IgnoreFields: []apply.IgnoreRule{{Kind: "Deployment", Paths: []string{".metadata.labels.team"}}}}
	p, err := apply.Compute(ctx, w.user, b, o)
	if err != nil {
		t.Fatal(err)
	}
	if r, err := applyWithoutWait(ctx, w.user, p, apply.CommitOptions{}); err != nil || r.Release != 1 {
		t.Fatalf("got %+v, %v; want revision 1", r, err)
	}
	live := string(w.get(web).JSON())
	for text, want := range map[string]bool{"DEBUG": false, "extra": false, `"MESH"`: true, `"now"`: true, `"ignored"`: true} {
		if strings.Contains(live, text) != want {
			t.Errorf("has %s: want %t in %s", text, want, live)
		}
	}
	if p, err = apply.Compute(ctx, w.user, b, o); err != nil || p.Record != nil {
		t.Errorf("the next plan is %+v, %v", p, err)
	}
}

func TestNewSecretValueIsNoCorrection(t *testing.T) {
	w := newWorld(t)
	for _, value := range []string{"one", "two"} {
		if w.apply(bundle(t, `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"s"},"stringData":{"a":"`+value+`"}}`)).Record.Amends {
			t.Errorf("value %s added no revision", value)
		}
	}
}

func TestFailedHookIsRetriedOnRequest(t *testing.T) {
	w, ctx, key := newWorld(t), t.Context(), api.Pod.Key("default", "check")
	b := bundle(t, configMap("app", "a", "1"),
		`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"check","annotations":{"helm.sh/hook":"post-install"}},"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"c:1"}]}}`)
	run := func(noRetry bool, phase string) error {
		o := apply.CommitOptions{Timeout: time.Minute, Progress: func(apply.Progress) {
			if o, err := w.user.Get(ctx, key); err == nil && strings.Contains(string(o.JSON()), `"Pending"`) {
				if _, err := w.system.UpdateStatus(ctx, w.rewrite(key, "Pending", phase)); err != nil {
					t.Fatal(err)
				}
			}
		}}
		if noRetry {
			o.Deadline = time.Now()
		}
		return execute(ctx, w.user, w.plan(b), o)
	}
	for _, phase := range []string{"Failed", "Succeeded"} {
		if err := run(true, phase); findResult(err).Hook.Name == "" || findStatus(err) == apply.Pending {
			t.Fatalf("got %v, want the first failure", err)
		}
	}
	if err := run(false, "Succeeded"); err != nil {
		t.Fatal(err)
	}
	if history, err := apply.History(ctx, w.user, "default", "app"); err != nil || len(history) != 1 || w.plan(b).Record != nil {
		t.Errorf("got %d revisions, %v; want one and nothing pending", len(history), err)
	}
}
