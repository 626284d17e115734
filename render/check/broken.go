package check

import (
	"bytes"
	"slices"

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
	// IsNew reports whether the field had no target before the change either, because the
	// reference is new. Its target may exist outside of the documents.
	IsNew bool
	// LostTarget reports whether the change has removed or altered the target, and not the reference.
	LostTarget bool
}

// FindBrokenReferences returns the references that resolved before a change and do not
// after it, in the order of after. Each list should have all documents of one cluster.
func FindBrokenReferences(before, after []render.Document) []BrokenReference {
	return slices.DeleteFunc(FindUnresolvedReferences(before, after), func(b BrokenReference) bool { return b.IsNew })
}

// FindUnresolvedReferences is like [FindBrokenReferences], but also returns the new references
// that have no target.
func FindUnresolvedReferences(before, after []render.Document) (unresolved []BrokenReference) {
	known := map[object.Key]indexed{}
	old := indexReferences(before, known)

	for i, changes := range resolve.Compare(old, indexReferences(after, known)) {
		d := after[i]
		for _, c := range changes {
			unresolved = append(unresolved, BrokenReference{
				Referrer: d.Object.Key(), Path: c.Path, Pos: d.Origin.Field(c.Path), Message: c.Message, Hint: c.Hint,
				IsNew: !c.IsBroken, LostTarget: c.LostTarget,
			})
		}
	}
	return unresolved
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
