package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

func bundleWithStore(t *testing.T, docs ...string) *render.Bundle {
	return bundle(t, slices.Concat(buildInstanceClass(), docs, []string{deployment("web", "web:1", "")})...)
}

func formatNamedInstance(name, policy string) string {
	return fmt.Sprintf(`{"apiVersion":"writ.dev/v1alpha1","kind":"ServiceInstance","metadata":{"name":%q},"spec":{"class":"store","deletionPolicy":%q}}`, name, policy)
}

func formatUse(name, instance string) string {
	return fmt.Sprintf(`{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":%q},
		"spec":{"consumer":{"kind":"Deployment","name":"web"},"target":{"class":"store","use":%q}}}`, name, instance)
}

func (w *world) expectDataRefused(t *testing.T, p *apply.Plan, b *render.Bundle, want string) {
	t.Helper()
	err := execute(t.Context(), w.user, p, apply.CommitOptions{Bundle: b, NoWait: true})
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want the refusal %q", err, want)
	}
}

func TestSavedPlanCannotHideLeftData(t *testing.T) {
	w := newWorld(t)
	w.user = w.system
	w.apply(bundleWithStore(t, formatNamedInstance("a", "retain"), formatUse("db", "a")))

	moved := bundleWithStore(t, formatNamedInstance("b", "retain"), formatUse("db", "b"))
	saved := savePlan(t, w.plan(moved), func(p *apply.Plan) { p.LeftData = nil })
	w.expectDataRefused(t, saved, moved, "leaves the data of the store instance default/a behind")
}

func TestInstanceStaysForAnotherRelease(t *testing.T) {
	w := newWorld(t)
	w.user = w.system
	w.apply(bundleWithStore(t, formatNamedInstance("a", "delete")))
	w.create(formatUse("foreign", "a"))

	without := bundleWithStore(t)
	p := w.plan(without)
	if len(p.Closures)+len(p.LeftData) > 0 || !strings.Contains(fmt.Sprint(p.Warnings), "keeps running until") {
		t.Errorf("closures %v, left data %v, warnings %q", p.Closures, p.LeftData, p.Warnings)
	}

	// Without that consumer, the same plan would delete the data.
	if err := w.system.Delete(t.Context(), api.DependencyKind.Key("default", "foreign"), ""); err != nil {
		t.Fatal(err)
	}
	w.expectDataRefused(t, savePlan(t, p, func(*apply.Plan) {}), without, "nothing was applied")
}
