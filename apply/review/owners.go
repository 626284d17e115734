package review

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/internal/phrase"
)

// NewOwnerChange returns the risk that the controller of from deletes an object before the
// controller of to takes it over. advice says how to avoid that. cascades means that the object
// is an entry point whose own objects are deleted with it.
func NewOwnerChange(o Object, from, to, advice string, cascades bool) Risk {
	text := fmt.Sprintf("moves from %s to %s, and may be deleted and created again", from, to)
	if cascades {
		text += " with everything that it deploys"
	}
	return Risk{Category: NewOwner, Object: o, Text: appendDataLoss(text, o.Key), Gate: "to avoid that, " + advice}
}

// formatOwnerChanges gives each object that holds data a line, and joins the other objects that
// move in the same way.
func (r *Review) formatOwnerChanges() []string {
	type move struct{ environment, text, gate string }

	var moves []move
	risks := map[move][]Risk{}
	var stateful, stateless []string
	for _, x := range r.Risks {
		switch m := (move{x.Environment, x.Text, x.Gate}); {
		case x.Category != NewOwner:
		case protect.DescribeDataLoss(x.Key) != "":
			stateful = append(stateful, "! "+x.name()+" "+x.Text+"; "+x.Gate)
		default:
			if !slices.Contains(moves, m) {
				moves = append(moves, m)
			}
			risks[m] = append(risks[m], x)
		}
	}

	for _, m := range moves {
		line := "! " + risks[m][0].name() + " " + m.text
		if others := risks[m][1:]; len(others) > 0 {
			var names []string
			for _, x := range others {
				names = append(names, x.Key.String())
			}
			line += "; the same holds for " + phrase.JoinFirst(names, 5)
		}
		stateless = append(stateless, line+"; "+m.gate)
	}
	return append(stateful, stateless...)
}
