package apply

import (
	"strings"
	"testing"
)

func TestResumeHintNamesTarget(t *testing.T) {
	for target, want := range map[Target]string{
		Writ: "run 'writ rollback shop 4 -n team' to resume",
		Kube: "run 'writ rollback shop 4 -n team --target kube' to resume",
	} {
		p := &Plan{Release: "shop", Namespace: "team", Target: target, Rollback: 4}
		if got := p.formatResumeHint(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSavedPlanResumesWithNewPlan(t *testing.T) {
	if got := (&Plan{file: new(planFile)}).formatResumeHint(); !strings.Contains(got, "plan again") {
		t.Errorf("got %q", got)
	}
}
