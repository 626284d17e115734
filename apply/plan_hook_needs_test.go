package apply_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/plan"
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

	if got := fmt.Sprint(listWritten(p.FindStep(plan.StepWrite, apply.PhasePrepare))); got != "[ConfigMap default/own]" {
		t.Errorf("%s precedes the hook, want only its own ConfigMap", got)
	}
	if !strings.Contains(fmt.Sprint(p.Warnings), "runs with the old values of ConfigMap default/shared") {
		t.Errorf("the warnings are %q", p.Warnings)
	}
}
