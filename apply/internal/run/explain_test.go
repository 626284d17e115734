package run

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestExplainHook(t *testing.T) {
	policy, err := object.Parse([]byte(`{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy",
		"metadata":{"name":"writ-rollout-1","namespace":"shop","labels":{"writ.dev/release":"app"}}}`))
	if err != nil {
		t.Fatal(err)
	}

	hooks := plan.Step{Kind: plan.StepHooks, Phase: plan.PhasePre, Hooks: []plan.Hook{{Key: api.Job.Key("shop", "migrate")}}}
	widening := plan.Step{Kind: plan.StepWiden, Phase: plan.PhasePrepare, Writes: []plan.Write{{Action: plan.Create, Object: policy}}}
	for name, test := range map[string]struct {
		steps     []plan.Step
		halt      halt
		want      string
		isPartial bool
	}{
		"after rollout policies": {[]plan.Step{widening, hooks}, halt{status: fail(errors.New("exit 1"))}, "its rollout policies were applied", true},
		"interrupted":            {[]plan.Step{hooks}, halt{err: context.Canceled}, "hook: interrupted", false},
	} {
		t.Run(name, func(t *testing.T) {
			r := New(nil, &plan.Plan{Steps: test.steps}, Options{})
			r.result.Step = hooks
			r.result.Status = test.halt.classify()
			test.halt.action = r.buildHookSteps(plan.PhasePre)[0]

			err := explainer{session: r.session, halt: test.halt}.explain()
			if !strings.Contains(err.Error(), test.want) || r.isPartial(test.halt) != test.isPartial {
				t.Errorf("got %v, which is partial: %t", err, r.isPartial(test.halt))
			}
		})
	}
}
