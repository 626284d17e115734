package apply_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/reference"
)

func TestHookGetsChangedConfiguration(t *testing.T) {
	const readsShared = `,"envFrom":[{"configMapRef":{"name":"shared"}}]`
	hook := strings.NewReplacer(
		`"name":"migrate"`, `"name":"migrate","annotations":{"helm.sh/hook":"pre-upgrade"}`,
		`"image"`, `"envFrom":[{"configMapRef":{"name":"own"}},{"configMapRef":{"name":"shared"}}],"image"`,
	).Replace(job("migrate", ""))
	listDocuments := func(value string) []string {
		return []string{hook, configMap("own", "k", value), configMap("shared", "k", value), deployment("web", "web:1", readsShared)}
	}

	w := newWorld(t)
	w.apply(bundle(t, listDocuments("1")...))
	p := w.plan(bundle(t, listDocuments("2")...))

	// The running pods keep the shared ConfigMap as it is.
	early := listWritten(p.FindStep(plan.StepWrite, apply.PhasePrepare))
	migrate := p.FindStep(plan.StepHooks, apply.PhasePre).Hooks[0].Object
	for _, r := range reference.ListDataSources(migrate) {
		i := slices.IndexFunc(p.Objects, func(o apply.ObjectPlan) bool { return o.Key == r.Target })
		if !slices.Contains(early, r.Target) || r.Target.Name == "shared" || !strings.Contains(string(p.Objects[i].Object.JSON()), `"k":"2"`) {
			t.Errorf("the hook reads %s, and %s precede it", r.Target, early)
		}
	}
}
