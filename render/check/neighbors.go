package check

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/resolve"
)

// Neighbors are documents that may be deployed with a bundle. They satisfy its references,
// but are not checked and cause no finding. Neighbors are not safe for concurrent use.
type Neighbors struct {
	Documents []render.Document

	facts []*resolve.Facts // filled on demand
}

// buildIndex indexes documents, followed by the neighbors.
func (n *Neighbors) buildIndex(documents []render.Document, facts []*resolve.Facts) *resolve.Index {
	if len(n.facts) != len(n.Documents) {
		n.facts = make([]*resolve.Facts, len(n.Documents))
		each(len(n.facts), func(i int) { n.facts[i], _ = inspectContent(n.Documents[i].Object) })
	}
	return resolve.NewIndex(slices.Concat(documents, n.Documents), slices.Concat(facts, n.facts))
}

// dropResolved keeps the warnings about references only at the unresolved paths.
func dropResolved(problems []api.Problem, unresolved []string) []api.Problem {
	return slices.DeleteFunc(problems, func(p api.Problem) bool {
		return p.Code == CodeReference && !slices.Contains(unresolved, p.Path)
	})
}
