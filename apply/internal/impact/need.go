package impact

import (
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/need"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/lang/diag"
)

// buildNeedInput also tells the facts what the plan does to the cluster.
func (p *assessor) buildNeedInput() need.Input {
	in := need.Input{Facts: p.Facts, Namespace: p.Namespace}
	for _, it := range p.Items {
		outcome := it.FindOutcome()
		if it.Action == plan.Delete || !outcome.IsZero() {
			p.Facts.SetOutcome(it.Key, outcome)
		}

		isLeft := it.Action == plan.Orphan || it.Action == plan.Keep
		if !outcome.IsZero() && !isLeft {
			in.Objects = append(in.Objects, need.Object{Object: outcome, Live: it.Live})
		}
	}
	return in
}

// checkNeeds refuses a plan whose protections would not be enforced, and warns of its other unmet needs.
func (p *assessor) checkNeeds() error {
	in := p.buildNeedInput()
	in.Settings = p.Given.Kubernetes
	in.Charts = p.Given.Charts

	var refusals diag.List
	for _, f := range need.Check(in, false) {
		if p.refuses(f) {
			refusals = append(refusals, p.describeUnmetNeed(f))
		} else {
			p.result.Warnings.Add(f.String())
		}

		if f.Need == need.PodSecurity && !f.IsUnknown {
			p.result.Superseded = append(p.result.Superseded, f.Key.String()+": would violate PodSecurity")
		}
	}

	if err := p.Facts.Err(); err != nil {
		return err
	}
	return refusals.Err()
}

// refuses reports whether a finding stops the plan. What restores a revision may leave an
// existing problem as it is, since the release may be broken until then.
func (p *assessor) refuses(f need.Finding) bool {
	if f.Severity == need.Wanted || (f.IsUnknown && f.Severity != need.Protective) {
		return false
	}

	return !p.IsFromHistory() || slices.ContainsFunc(p.Items, func(it *change.Item) bool { return it.Key == f.Key && it.Action != plan.Unchanged })
}

func (p *assessor) describeUnmetNeed(f need.Finding) diag.Diagnostic {
	d := diag.Diagnostic{Code: lower.CodeUnenforced, Object: f.Key.String(), Message: f.Problem, Hint: f.Fix}
	if i := slices.IndexFunc(p.Items, func(it *change.Item) bool { return it.Key == f.Key }); i >= 0 {
		d.Pos = p.Items[i].Origin.Field(f.Path)
	}
	return d
}
