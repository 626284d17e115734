package review

import (
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/impact"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/protect"
)

// predictRisks returns the risks that a plan would list, as far as the documents show them.
// changes and interruptions are the results of predictOrder.
func predictRisks(p Pair, changes []order.Change, interruptions []apply.Interruption, closures []Closure) []apply.Risk {
	plan := apply.Plan{
		Namespace: p.Namespace, Held: len(p.Old.Documents), Interruptions: interruptions, LeftData: impact.CompareData(p.Old, p.New),
		ProtectsData:         !p.Old.Unprotected.Data || !p.New.Unprotected.Data,
		ProtectsAvailability: !p.Old.Unprotected.Availability || !p.New.Unprotected.Availability,
	}
	for _, c := range closures {
		plan.Closures = append(plan.Closures, c.Closure)
	}

	for _, c := range changes {
		o := apply.ObjectPlan{Key: c.Key, Action: apply.Update, Object: c.Desired, Base: &apply.Base{Object: c.Recorded}}
		switch {
		case c.Desired.IsZero() && (protect.OutlivesDocument(c.Recorded) || lower.IsRetained(c.Recorded)):
			o.Action = apply.Keep
		case c.Desired.IsZero():
			o.Action = apply.Delete
		case c.IsReplaced:
			o.Action = apply.Replace
		}
		plan.Objects = append(plan.Objects, o)
	}
	return plan.ListRisks()
}

// formatConsents has a line for each environment whose plan will need consent.
func (r *Review) formatConsents() (lines []string) {
	for _, e := range r.Environments {
		var open []apply.Risk
		for _, risk := range e.Risks {
			if risk.AcceptedBy == "" {
				open = append(open, risk)
			}
		}

		if len(open) > 0 {
			lines = append(lines, "! "+strings.TrimPrefix(e.Name+": ", ": ")+apply.FormatAcceptFlags(open)+", or an approval in sync")
		}
	}
	return lines
}
