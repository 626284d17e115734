package report

import (
	"slices"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/risk"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// printAccess shows new RBAC rights, and the network access that opens or closes.
func (p report) printAccess(out *printer) {
	rights, opened := p.listRisks(risk.DescribeNewRights), p.listRisks(risk.DescribeOpenedAccess)
	var generated lower.PolicySummary
	for o, next := range p.listOutcomes {
		generated.Add(o.GetBase(), next)
	}
	summary := generated.String()
	if len(rights) > 0 {
		out.beginSection("", "new RBAC rights")
	}
	for _, text := range rights {
		out.line(yellow, "  ! %s", text)
	}
	if len(opened)+len(p.Opened)+len(p.Closed) > 0 || summary != "" {
		out.beginSection("", "access")
	}
	for _, a := range p.Opened {
		if a.IsAnyPublicHost() {
			out.line(yellow, "  + %s%s", a.DescribeOpened(), display.FormatPosition(a.Pos))
		}
	}
	for _, text := range opened {
		out.line(yellow, "  ! %s", text)
	}
	for _, a := range p.Opened {
		if a.IsAnyPublicHost() {
			continue
		}
		if a.Blocked != "" {
			out.line(yellow, "  ! %s%s", a.DescribeOpened(), display.FormatPosition(a.Pos))
		} else {
			out.line(green, "  + %s%s", a.DescribeOpened(), display.FormatPosition(a.Pos))
		}
	}
	for _, a := range p.Closed {
		out.line(red, "  - %s may no longer reach %s%s", a.FormatConsumer(), a.FormatTarget(), display.FormatPosition(a.Pos))
	}
	if summary != "" {
		out.line("", "    %s", summary)
	}
	if n := len(p.ListRolloutPolicies()); n > 0 {
		out.line("", "    until the release is ready, rollout policies (%d) keep open what its old pods can use", n)
	} else if len(p.Closed) > 0 && slices.ContainsFunc(p.ListDeferred(), isNetworkPolicy) {
		out.line("", "    the old access lasts until the release is ready")
	}
}

func isNetworkPolicy(k object.Key) bool { return manifest.HasKind(k, api.NetworkPolicy) }

// listOutcomes yields the objects that the plan writes or deletes and its new or changed hooks, with what they become.
func (p report) listOutcomes(yield func(plan.ObjectPlan, object.Object) bool) {
	for _, o := range p.Objects {
		var next object.Object
		switch o.Action {
		case plan.Create, plan.Update, plan.Replace:
			next = o.Object
		case plan.Delete:
		default:
			continue
		}
		if !yield(o, next) {
			return
		}
	}

	isListed := map[object.Key]bool{} // a hook may run in two phases
	for _, s := range p.Steps {
		for _, h := range s.Hooks {
			if !h.IsUnchanged && !isListed[h.Key] && !yield(plan.ObjectPlan{Key: h.Key, Pos: h.Pos}, h.Object) {
				return
			}
			isListed[h.Key] = true
		}
	}
}

func (p report) listRisks(describe func(old, new object.Object) []string) []string {
	var lines []string
	for o, next := range p.listOutcomes {
		if lower.IsGenerated(o.GetBase(), next) {
			continue
		}
		for _, text := range describe(o.GetBase(), next) {
			lines = append(lines, o.Key.String()+" "+text+display.FormatPosition(o.Pos))
		}
	}
	return lines
}
