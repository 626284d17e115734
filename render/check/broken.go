package check

import (
	"bytes"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/resolve"
)

// BrokenReference is a name, key, port or selector that a change leaves without a target.
type BrokenReference struct {
	// Referrer is the object that has the reference, in the field Path, written at Pos.
	Referrer object.Key
	Path     string
	Pos      diag.Position
	// Message says what is missing. Hint may be empty. Neither has a value of a Secret.
	Message, Hint string
}

// FindBrokenReferences returns the references that resolved before a change and do not
// after it, in the order of after. Each list should have all documents of one cluster.
func FindBrokenReferences(before, after []render.Document) (broken []BrokenReference) {
	known := map[object.Key]indexed{}
	old := indexReferences(before, known)
	for i, problems := range resolve.Compare(old, indexReferences(after, known)) {
		d := after[i]
		for _, p := range problems {
			broken = append(broken, BrokenReference{d.Object.Key(), p.Path, d.Origin.Field(p.Path), p.Message, p.Hint})
		}
	}
	return broken
}

type indexed struct {
	json  []byte
	facts *resolve.Facts
}

// indexReferences reuses the facts of unchanged documents in known, and adds the others.
func indexReferences(documents []render.Document, known map[object.Key]indexed) *resolve.Index {
	facts := make([]*resolve.Facts, len(documents))
	each(len(documents), func(i int) {
		o := documents[i].Object
		if old := known[o.Key()]; bytes.Equal(old.json, o.JSON()) {
			facts[i] = old.facts
		} else {
			facts[i], _ = inspectContent(o)
		}
	})

	for i, d := range documents {
		known[d.Object.Key()] = indexed{d.Object.JSON(), facts[i]}
	}
	return resolve.NewIndex(documents, facts)
}
