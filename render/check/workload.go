package check

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/workload"
)

// checkWorkloads warns of workloads that cannot work.
func (c *checker) checkWorkloads(documents []render.Document) {
	index := indexWorkloads(documents)

	found := make([][]api.Problem, len(documents))
	each(len(documents), func(i int) {
		isFromPatch := func(path string) bool {
			_, isAdded := documents[i].Origin.FindAddedItem(path)
			return isAdded
		}

		found[i] = index.Check(documents[i].Object, isFromPatch)
	})

	for i, d := range documents {
		c.problems(d, Warning, found[i])
	}
}

// FindObjectTexts returns the warnings about objects that a program has converted to text. They
// are the only ones about workloads that prove a mistake.
func FindObjectTexts(documents []render.Document) (found diag.List) {
	for _, d := range documents {
		for _, p := range workload.FindObjectTexts(d.Object) {
			found = append(found, diagnostic(d.Object.Key(), d.Origin, p))
		}
	}
	return found
}

func indexWorkloads(documents []render.Document) *workload.Index {
	objects := make([]object.Object, len(documents))
	for i, d := range documents {
		objects[i] = d.Object
	}
	return workload.NewIndex(objects)
}
