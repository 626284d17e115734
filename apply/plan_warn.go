package apply

import (
	"context"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/warning"
)

// recordNotes records the stated facts, the protections and the origin for the next plan. A plan that
// restores documents keeps the notes of the last apply.
func (p *planner) recordNotes(plan *Plan) (err error) {
	if plan.Record != nil && !p.options.restores() {
		plan.Record.Object, err = record.AddNotes(plan.Record.Object, p.facts.Stated, p.findUnprotected(), p.findOrigin())
	}
	return err
}

func (p *planner) buildWarningInput() warning.Input {
	in := warning.Input{Client: p.client, Facts: p.facts, Provisioned: p.provisioned, Observe: p.options.Observe}
	actions := map[Action]warning.Action{Create: warning.Create, Replace: warning.Create, Update: warning.Update, Delete: warning.Delete}

	for _, it := range p.items {
		in.Changes = append(in.Changes, warning.Change{Key: it.Key, Action: actions[it.Action], Live: it.live, Result: it.result})
	}
	return in
}

// warnAboutUnsatisfied warns of the objects that Writ's cluster will accept but not run.
func (p *planner) warnAboutUnsatisfied() error {
	warnings, err := warning.CheckRunnable(p.buildWarningInput())
	p.warnings = append(p.warnings, warnings...)
	return err
}

// warnAboutQuotas checks the quotas of the namespaces in which the rollouts start pods.
func (p *planner) warnAboutQuotas(ctx context.Context, rollouts []Rollout) error {
	var namespaces []string
	for _, r := range rollouts {
		if r.Starts > 0 {
			namespaces = append(namespaces, r.Key.Namespace)
		}
	}

	warnings, err := warning.CheckQuotas(ctx, p.buildWarningInput(), namespaces)
	p.warnings = append(p.warnings, warnings...)
	return err
}

// warnAboutRouting warns of the routes and the Services that do less than their documents suggest.
func (p *planner) warnAboutRouting() {
	changes := p.buildWarningInput().Changes
	for _, text := range append(warning.CheckIssuers(changes, p.backend.servesWritKinds()), warning.CheckHeadlessPorts(changes)...) {
		p.warnOnce(text)
	}
}
