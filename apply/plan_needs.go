package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/need"
	"github.com/writ-dev/writ/apply/internal/promoperator"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// codeUnmetNeed is the code of a protection that the cluster would not enforce.
const codeUnmetNeed = "UNENFORCED"

// openFacts gives the planner its facts about the target, which are valid for as long as ctx.
func (p *planner) openFacts(ctx context.Context, stated render.Facts) {
	source := facts.Connect(ctx, p.client, p.kinds.live)
	source.IsWrit = p.backend.servesWritKinds()
	p.facts = facts.New(source, stated)
}

// findStatedFacts returns the project's statements. Documents from the history have no
// project, so the statements of the last apply count.
func (p *planner) findStatedFacts() render.Facts {
	if p.options.Rollback > 0 {
		return record.ReadFacts(p.release.Object)
	}
	if p.given.Kubernetes == nil || p.backend.servesWritKinds() {
		return render.Facts{}
	}
	return p.given.Kubernetes.Facts
}

// getPrometheus returns nil without the setting, as in a rollback.
func (p *planner) getPrometheus() *render.Prometheus {
	if p.given.Kubernetes == nil || p.backend.servesWritKinds() {
		return nil
	}
	return p.given.Kubernetes.Prometheus
}

// buildNeedInput also tells the facts what the plan does to the cluster.
func (p *planner) buildNeedInput() need.Input {
	in := need.Input{Facts: p.facts, Namespace: p.options.Namespace}
	for _, it := range p.items {
		outcome := it.findOutcome()
		if it.Action == Delete || !outcome.IsZero() {
			p.facts.SetOutcome(it.Key, outcome)
		}

		isLeft := it.Action == Orphan || it.Action == Keep
		if !outcome.IsZero() && !isLeft {
			in.Objects = append(in.Objects, need.Object{Object: outcome, Live: it.live})
		}
	}
	return in
}

// checkNeeds refuses a plan whose protections would not be enforced, and warns of its other unmet needs.
func (p *planner) checkNeeds() error {
	in := p.buildNeedInput()
	in.Settings = p.given.Kubernetes
	in.Charts = p.given.Charts

	var refusals diag.List
	for _, f := range need.Check(in, false) {
		if p.refuses(f) {
			refusals = append(refusals, p.describeUnmetNeed(f))
		} else {
			p.warnOnce(f.String())
		}

		if f.Need == need.PodSecurity {
			isServers := func(text string) bool { return strings.HasPrefix(text, f.Key.String()+": would violate PodSecurity") }
			p.warnings = slices.DeleteFunc(p.warnings, func(text string) bool { return !f.IsUnknown && isServers(text) })
		}
	}

	if err := p.facts.Err(); err != nil {
		return err
	}
	return refusals.Err()
}

// refuses reports whether a finding stops the plan. What restores a revision may leave an
// existing problem as it is, since the release may be broken until then.
func (p *planner) refuses(f need.Finding) bool {
	if f.Severity == need.Wanted || (f.IsUnknown && f.Severity != need.Protective) {
		return false
	}

	return !p.options.restores() || slices.ContainsFunc(p.items, func(it *item) bool { return it.Key == f.Key && it.Action != Unchanged })
}

func (p *planner) describeUnmetNeed(f need.Finding) diag.Diagnostic {
	d := diag.Diagnostic{Code: codeUnmetNeed, Object: f.Key.String(), Message: f.Problem, Hint: f.Fix}
	if i := slices.IndexFunc(p.items, func(it *item) bool { return it.Key == f.Key }); i >= 0 {
		d.Pos = p.items[i].origin.Field(f.Path)
	}
	return d
}

// verifyNeeds checks the protections of a saved plan against the cluster as it is now.
func (cm *commit) verifyNeeds(ctx context.Context) error {
	recorded := cm.release.Object
	if cm.plan.Record != nil {
		recorded = cm.plan.Record.Object
	}

	p := newPlanner(cm.client, cm.kinds, &render.Bundle{}, Options{Target: cm.plan.Target, Rollback: cm.plan.Rollback})
	p.given = p.bundle
	p.items = cm.proof
	p.openFacts(ctx, record.ReadFacts(recorded))

	var refusals diag.List
	for _, f := range need.Check(p.buildNeedInput(), true) {
		if p.refuses(f) {
			refusals = append(refusals, p.describeUnmetNeed(f))
		}
	}

	if err := p.facts.Err(); err != nil {
		return err
	}
	return refusals.Err()
}

// FindMonitorLabels returns the labels with which a server of the Prometheus Operator
// selects an object in a namespace. kind is one such as PodMonitor or PrometheusRule.
// The result is empty if no label is needed, or no server can be read; a plan warns if
// none selects the object.
func FindMonitorLabels(ctx context.Context, c api.Client, kind, namespace string) (map[string]string, error) {
	set := facts.New(facts.Connect(ctx, c, newKinds(c, nil).live), render.Facts{})
	monitor := object.Key{Group: promoperator.Group, Kind: kind, Namespace: namespace}

	selections, _ := set.CompareMonitor(monitor, nil, new(render.Prometheus).GetScraperNamespace(), namespace)
	if set.Err() != nil || len(selections) == 0 {
		return nil, set.Err()
	}
	return selections[0].Missing, nil
}
