package change

import (
	"context"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/state"
)

// SurveyPolicyEnds reads all that decides about the connections of the release's generated
// policies. Each call returns its own copy of one reading.
func (p *Set) SurveyPolicyEnds(ctx context.Context) (*state.Survey, error) {
	if p.survey == nil {
		survey := state.NewSurvey(p.Cluster.Client)
		if err := survey.ReadEnds(ctx, p.ListPolicyEnds()); err != nil {
			return nil, err
		}
		p.survey = survey
	}
	return p.survey.Clone(), nil
}

// ClassifyOperation says what the plan does, for package hook.
func (p *Set) ClassifyOperation() hook.Operation {
	switch {
	case p.Forget && p.options.Orphan:
		return hook.Orphan
	case p.Forget:
		return hook.Delete
	case p.Repairs > 0 || p.Completes:
		return hook.Repair
	case p.Rollback > 0:
		return hook.Rollback
	}
	return hook.Apply
}
