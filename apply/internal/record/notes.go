package record

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// These annotations of a Release hold what the next plan needs besides the documents. They have
// no prefix, because a server refuses the annotations of writ.dev that it does not know.
const (
	// AnnotationFacts has the facts that the project stated, as JSON.
	AnnotationFacts = "writ-facts"
	// AnnotationUnprotected has the protections that the project turned off, as JSON.
	AnnotationUnprotected = "writ-unprotected"
	// AnnotationOrigin has the repository that the release belongs to, as JSON.
	AnnotationOrigin = "writ-origin"
)

// ReadFacts returns the facts that are stated in a Release, which may be zero.
func ReadFacts(release object.Object) (stated render.Facts) {
	if !release.IsZero() {
		_ = json.Unmarshal([]byte(release.Meta().Annotations[AnnotationFacts]), &stated) // damaged text states nothing
	}
	return stated
}

// ReadUnprotected returns the protections that are off in a Release, which may be zero.
func ReadUnprotected(release object.Object) (off render.Unprotected) {
	if !release.IsZero() {
		_ = json.Unmarshal([]byte(release.Meta().Annotations[AnnotationUnprotected]), &off) // damaged text turns nothing off
	}
	return off
}

// ReadOrigin returns the repository of a Release, which may be zero.
func ReadOrigin(release object.Object) (origin git.Origin) {
	if !release.IsZero() {
		_ = json.Unmarshal([]byte(release.Meta().Annotations[AnnotationOrigin]), &origin) // damaged text names none
	}
	return origin
}

// AddNotes returns a Release with the stated facts, the protections and the origin of an apply.
func AddNotes(release object.Object, stated render.Facts, off render.Unprotected, origin git.Origin) (object.Object, error) {
	decoded, err := api.Decode[api.Release](release)
	if err != nil {
		return release, err
	}

	typed := *decoded
	typed.Annotations = map[string]string{}
	maps.Copy(typed.Annotations, decoded.Annotations)
	typed.Annotations[AnnotationFacts] = formatNote(stated)
	typed.Annotations[AnnotationUnprotected] = formatNote(off)
	typed.Annotations[AnnotationOrigin] = formatNote(origin)
	maps.DeleteFunc(typed.Annotations, func(name, value string) bool {
		return value == "" && slices.Contains([]string{AnnotationFacts, AnnotationUnprotected, AnnotationOrigin}, name)
	})
	return api.Encode(api.ReleaseKind, &typed)
}

// HasFacts reports whether a Release has recorded exactly these statements.
func HasFacts(release object.Object, stated render.Facts) bool {
	return formatNote(ReadFacts(release)) == formatNote(stated)
}

func formatNote[T render.Facts | render.Unprotected | git.Origin](note T) string {
	text, _ := json.Marshal(note) // strings and Booleans always encode
	if string(text) == "{}" {
		return ""
	}
	return string(text)
}
