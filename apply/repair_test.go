package apply_test

import (
	"context"
	"errors"
	"strings"
	"testing"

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
			err := apply.NewRun(w.user, w.plan(buildVersion("2")), apply.RunOptions{Poll: true}).Execute(t.Context())
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("got %v, want an unready wave", err)
			}
			if err := w.user.Delete(t.Context(), late, ""); err != nil {
				t.Fatal(err)
			}

			repair, err := apply.ComputeRepair(t.Context(), w.user, given, apply.Options{Release: "app"})
			if err != nil {
				t.Fatal(err)
			}
			result, err := apply.Apply(t.Context(), w.user, repair, apply.CommitOptions{})
			if err != nil {
				t.Fatal(err)
			}

			if result.Release != 1 || len(result.Objects) != 1 || !strings.Contains(string(w.get(late).JSON()), `"version":"1"`) {
				t.Errorf("the repair wrote %v as revision %d, want only version 1 of %s", result.Objects, result.Release, late)
			}
			if rest := w.plan(buildVersion("2")); rest.Counts().String() != "1 changed" || !rest.HasWaves() {
				t.Errorf("the resumed plan has %s in %v", rest.Counts(), rest.Stages)
			}
		})
	}
}
