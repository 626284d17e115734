package review

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/diagram"
)

// The limits of a drawing. Mermaid itself refuses 500 edges or 50,000 characters.
const maxArrows, maxDrawing = 40, 8000

// changedEdge is a connection that opens or closes in some environments.
type changedEdge struct {
	from, to, verb string
	style          diagram.Style
}

// drawAccess returns a Mermaid block of the changed connections in at most room
// characters, or nothing if none fits.
func (r *Review) drawAccess(room int) string {
	var edges []changedEdge
	environments := map[changedEdge][]string{}
	for i, a := range slices.Concat(r.Opened, r.Closed) {
		e := changedEdge{a.FormatConsumer(), a.FormatTarget(), "opened", diagram.Added}
		if a.Blocked != "" {
			e.verb, e.style = "blocked", diagram.Blocked
		}
		if i >= len(r.Opened) {
			e.verb, e.style = "closed", diagram.Blocked
		}
		if environments[e] == nil {
			edges = append(edges, e)
		}
		environments[e] = append(environments[e], a.Environment)
	}
	var d diagram.Diagram
	block := ""
	for i, e := range edges[:min(len(edges), maxArrows)] {
		d.AddArrow(e.from, e.to, strings.TrimSuffix(e.verb+" in "+strings.Join(environments[e], ", "), " in "), e.style)
		next := "```mermaid\n" + d.Mermaid() + "```\n\n"
		if i+1 < len(edges) {
			next += fmt.Sprintf("The diagram shows %d of %d changed connections.\n\n", i+1, len(edges))
		}
		if len(next) > min(room, maxDrawing) {
			break
		}
		block = next
	}
	return block
}
