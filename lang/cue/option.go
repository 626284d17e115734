package cue

import (
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/internal/spelling"
)

// This file recognizes the values of the standard library and their options.

// resultFields are the fields that the library computes from the options.
var resultFields = []string{"documents", "address", "ref", "value"}

// isApp reports whether the library renders documents or references for v.
func (v vertex) isApp() bool {
	for range v.libraryLiterals() {
		return v.hasLibraryField("documents") || v.hasLibraryField("keys") && v.hasLibraryField("ref")
	}
	return false
}

// isEnvironment reports whether v is an app.#Environment.
func (v vertex) isEnvironment() bool {
	for literal := range v.libraryLiterals() {
		if strings.HasSuffix(literal.Pos().Filename(), "/app/environment.cue") {
			return v.hasLibraryField("of") && v.hasLibraryField("all")
		}
	}
	return false
}

// hasLibraryField reports whether the library declares a field of v by name.
func (v vertex) hasLibraryField(name string) bool {
	child, ok := v.findChild(name)
	if !ok {
		return false
	}

	for field := range child.declarations() {
		if label, ok := field.Label.(*ast.Ident); ok && isInLibrary(label) {
			return true
		}
	}
	return false
}

func (v vertex) isDocument() bool {
	_, hasVersion := v.findChild("apiVersion")
	_, hasKind := v.findChild("kind")
	return hasVersion && hasKind
}

// containsData reports whether v or an exported value in it matches.
func (v vertex) containsData(matches func(vertex) bool) bool {
	if matches(v) {
		return true
	}

	for child := range v.children() {
		if child.isData() && child.containsData(matches) {
			return true
		}
	}
	return false
}

// findOwner returns the app that renders a document, even if it is hidden or has no name.
func (v vertex) findOwner() (vertex, bool) {
	field, ok := v.findChild("apiVersion")
	if !ok || !field.isDeclaredByLibrary() {
		return vertex{}, false
	}

	scopes := slices.Collect(field.scopes())
	if i := slices.IndexFunc(scopes, vertex.isApp); i >= 0 {
		return scopes[i], true
	}

	// A helper such as _#Services made the document, and the app called the helper.
	for _, helper := range slices.Backward(scopes) {
		for caller := range helper.scopes() {
			if caller.isApp() {
				return caller, true
			}
		}
	}
	return vertex{}, false
}

// option is a field or item, at any depth, of a value of the library.
type option struct {
	vertex
	parent vertex
	// app is the innermost value of the library around the option.
	app vertex
}

// walkOptions visits the options of app, set or not, with the names that lead to them.
// It does not descend into results and unknown fields. The path is only valid during a visit.
func walkOptions(app vertex, visit func(o option, path []vertex)) {
	var walk func(parent, app vertex, path []vertex)
	walk = func(parent, app vertex, path []vertex) {
		for child := range parent.children() {
			if !child.isRegular() || parent == app && child.isResult() {
				continue
			}

			o := option{child, parent, app}
			at := append(path, child)
			visit(o, at)

			switch {
			case !child.isSet() || o.isUnknown():
			case child.isApp():
				walk(child, child, at)
			default:
				walk(child, app, at)
			}
		}
	}
	walk(app, app, make([]vertex, 0, 8))
}

func joinVertices(path string, steps []vertex) string {
	for _, step := range steps {
		path = step.joinPath(path)
	}
	return path
}

// formatOption returns the path of an option within its app, such as ports.http.port.
func formatOption(steps []vertex) string { return strings.TrimPrefix(joinVertices("", steps), ".") }

func (v vertex) isResult() bool {
	return slices.Contains(resultFields, v.name()) && v.isDeclaredByLibrary()
}

// isUnknown reports whether the library lists the fields of o's parent, and o is not among them.
func (o option) isUnknown() bool {
	if !o.isSet() || o.isItem() || o.isDeclaredByLibrary() {
		return false
	}

	isListed := false
	for literal := range o.parent.libraryLiterals() {
		if slices.ContainsFunc(literal.Elts, allowsAnyName) {
			return false
		}
		isListed = true
	}
	return isListed
}

func allowsAnyName(d ast.Decl) bool {
	if field, ok := d.(*ast.Field); ok {
		_, isPattern := field.Label.(*ast.ListLit)
		return isPattern
	}
	_, isEllipsis := d.(*ast.Ellipsis)
	return isEllipsis
}

// findNearest returns the library's option that o is probably a misspelling of, or "".
func (o option) findNearest() string {
	var names []string
	for sibling := range o.parent.children() {
		if sibling.isRegular() && sibling.isDeclaredByLibrary() {
			names = append(names, sibling.name())
		}
	}
	slices.Sort(names)
	return spelling.Nearest(o.name(), names)
}
