package apply_test

import (
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

func TestRepairKeepsUnfinishedApply(t *testing.T) {
	buildVersion := func(version string) *render.Bundle {
		const late = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"late","annotations":{WAVE}},"data":{"version":"VERSION"}}`
		wave := map[string]string{"2": `"argocd.argoproj.io/sync-wave":"1"`}[version]
		return bundle(t, deployment("web", "web:"+version, ""), strings.NewReplacer("WAVE", wave, "VERSION", version).Replace(late))
	}
	late := api.ConfigMap.Key("default", "late")

	for name, given := range map[string]*render.Bundle{"rendered": buildVersion("1"), "recorded": nil} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.apply(buildVersion("1"))
			err := execute(t.Context(), w.user, w.plan(buildVersion("2")), apply.CommitOptions{Deadline: time.Now()})
			if findStatus(err) != apply.Pending {
				t.Fatalf("got %v, want an unready wave", err)
			}
			if err := w.user.Delete(t.Context(), late, ""); err != nil {
				t.Fatal(err)
			}

			repair, err := apply.ComputeRepair(t.Context(), w.user, given, apply.Options{Release: "app"})
			if err != nil {
				t.Fatal(err)
			}
			result, err := applyWithoutWait(t.Context(), w.user, repair, apply.CommitOptions{})
			if err != nil {
				t.Fatal(err)
			}

			if result.Release != 1 || len(result.Objects) != 1 || !strings.Contains(string(w.get(late).JSON()), `"version":"1"`) {
				t.Errorf("the repair wrote %v as revision %d, want only version 1 of %s", result.Objects, result.Release, late)
			}
			if rest := w.plan(buildVersion("2")); rest.Counts().String() != "1 changed" || !rest.HasWaves() {
				t.Errorf("the resumed plan has %s in %v", rest.Counts(), rest.Steps)
			}
		})
	}
}

// An object that has only gained what a hook or a canary needs is still that of the live revision.
func TestRepairRecreatesExtendedObject(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const hook = `{"apiVersion":"batch/v1","kind":"Job","metadata":{"name":"migrate","annotations":{"helm.sh/hook":"pre-upgrade"}},"spec":{"template":{"spec":{
		"restartPolicy":"Never","containers":[{"name":"main","image":"job:1","envFrom":[{"configMapRef":{"name":"settings"}}]}]}}}}`
	web := deployment("web", "web:1", `,"envFrom":[{"configMapRef":{"name":"settings"}}]`)
	w.apply(bundle(t, web, configMap("settings", "old", "a")))

	next := w.plan(bundle(t, web, hook, configMap("settings", "new", "b")))
	_, err := applyWithoutWait(t.Context(), w.user, next, apply.CommitOptions{Timeout: time.Millisecond})
	if findStatus(err) != apply.Pending {
		t.Fatalf("got %v, want a running hook", err)
	}
	if err := w.user.Delete(t.Context(), api.ConfigMap.Key("default", "settings"), ""); err != nil {
		t.Fatal(err)
	}

	repair, err := apply.ComputeRepair(t.Context(), w.user, nil, apply.Options{Release: "app"})
	if err != nil || repair.Counts().String() != "1 created" {
		t.Errorf("got %v and %v, want the ConfigMap again", repair.Counts(), err)
	}
}
