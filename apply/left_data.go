package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// LeftData is data that the application no longer sees after a change, because a consumer moves
// to another instance or provider, or because an instance is removed and its claims stay.
// It needs the same consent as the deletion of a claim.
type LeftData struct {
	// Store describes the instance or the existing service that has the data.
	Store string `json:"store"`
	// Source is the object that declared or used the store.
	Source object.Key `json:"source"`
	// Why says what the change does.
	Why string `json:"why"`
	// Hint says how to keep the data in use.
	Hint string `json:"hint"`
}

// Describe returns a phrase that follows a subject such as "the plan".
func (d LeftData) Describe() string { return "leaves the data of " + d.Store + " behind" }

// CompareData returns the data that a change of documents leaves behind. There is none if either
// bundle is nil. It does not contact a cluster.
func CompareData(before, after *render.Bundle) []LeftData {
	if before == nil || after == nil {
		return nil
	}
	return describeDepartures(custody.Compare(slices.Collect(documentsOf(before)), slices.Collect(documentsOf(after))), after)
}

// describeDepartures takes its advice from the next version, as it is before compiling.
func describeDepartures(departures []custody.Departure, next *render.Bundle) (left []LeftData) {
	for _, d := range departures {
		data := LeftData{Store: d.Store.String(), Source: d.Store.Source}
		if len(d.Successors) == 0 {
			data.Why = "the instance is removed, and its data stays in the cluster"
			data.Hint = "declare an instance with that name and class, now or later"
			left = append(left, data)
			continue
		}

		var moves []string
		for _, use := range d.Successors {
			moves = append(moves, fmt.Sprintf("Dependency %s uses %s", use.Dependency.Name, use.Store))
		}
		data.Why = some(moves) + " instead"
		data.Hint = adviseOnMove(d, next)
		left = append(left, data)
	}
	return left
}

// adviseOnMove returns the line that keeps an instance, if only its name is to change.
func adviseOnMove(d custody.Departure, next *render.Bundle) string {
	old, successor := d.Store.Instance, d.Successors[0].Store.Instance
	dependency, isDeclared := next.Find(d.Successors[0].Dependency)
	if !d.IsRenamed || !isDeclared {
		return "copy the data first; for a database, use 'writ dump' and 'writ load' (docs/databases.md)"
	}
	if _, isNamed := next.Find(successor.Key()); isNamed {
		return fmt.Sprintf("name the instance %q instead of %q", old.Name, successor.Name)
	}

	kept := *old
	if declared := access.ReadDeclaration(dependency.Object); declared != nil {
		kept.Spec.Params = declared.Spec.Params
		kept.Spec.DeletionPolicy = declared.Spec.DeletionPolicy
	}
	return fmt.Sprintf("write use: %q in the dependency, in place of its class and the instance's settings, and add %s", old.Name, render.FormatInstance(&kept, dependency.Origin.Pos.File))
}

func (p *Plan) printLeftData(out *printer) {
	if len(p.LeftData) > 0 {
		out.line("", "data left behind:")
	}
	for _, d := range p.LeftData {
		out.line(red, "  ! %s: %s", d.Store, d.Why)
		out.line("", "      to keep using it: %s", d.Hint)
	}
}
