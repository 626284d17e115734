package render

import (
	"strings"

	"github.com/writ-dev/writ/internal/pathexpr"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Field returns the position of the field at path, or of the nearest thing
// around it that has one in the user's own files: a place in the library helps
// nobody. A path is like
//
//	.spec.template.spec.containers[0].image
//	.metadata.labels["app.kubernetes.io/name"]
//	.spec.ports[port=80,protocol=TCP].name
//
// where a selector finds the first element whose fields have those values; a
// field that the element lacks is taken to match.
//
// Where a chart's template has a field's name and its values have the value, the
// position is the value's.
func (o Origin) Field(path string) diag.Position { return o.locateField(path, false) }

// FieldName is Field for what concerns only the name of the field.
func (o Origin) FieldName(path string) diag.Position { return o.locateField(path, true) }

func (o Origin) locateField(path string, isAboutName bool) diag.Position {
	pos := o.Pos
	v := o.Value()
	path = lang.WrittenPath(path)
	for path != "" {
		next, i, rest := v.Descend(path)
		if i < 0 {
			break
		}

		var keyPos diag.Position
		if v.Kind == lang.Object {
			keyPos = v.Fields[i].Pos
		}
		isInTemplate := keyPos.Column == 0 && next.Pos.Column > 0 // templates have only lines
		pos = own(pos, next.Pos)
		if isAboutName || !isInTemplate {
			pos = own(pos, keyPos)
		}

		v = next
		path = rest
	}
	return pos
}

// Lookup returns the value at a path in v, which is written as for Origin.Field,
// and whether there is one.
func Lookup(v lang.Value, path string) (lang.Value, bool) {
	_, found, ok := v.Resolve(lang.WrittenPath(path))
	if !ok {
		return lang.Value{}, false
	}
	return found, true
}

// Concrete returns the path that a path names when its selectors are replaced by
// what they select, and the value there. Without one it is false, with the path
// and value of the nearest thing around it.
func (o Origin) Concrete(path string) (concrete string, v lang.Value, ok bool) {
	return o.Value().Resolve(lang.WrittenPath(path))
}

// own is pos when it is in the user's own files, else near.
func own(near, pos diag.Position) diag.Position {
	if pos.IsValid() && !lang.IsLibrary(pos.File) {
		return pos
	}
	return near
}

// SplitPath returns the steps of a path that is written as for Origin.Field, such as
// ".spec" and "[name=web]".
func SplitPath(path string) (steps []string) {
	for rest := lang.WrittenPath(path); rest != ""; path = rest {
		_, rest = pathexpr.Cut(rest)
		steps = append(steps, strings.TrimSuffix(path, rest))
	}
	return steps
}

// splitPath splits an object error ".metadata.labels: must be ..." in two.
func splitPath(message string) (path, rest string) {
	if p, r, ok := strings.Cut(message, ": "); ok && strings.HasPrefix(p, ".") {
		return p, r
	}
	return "", message
}
