package cue

import (
	"fmt"
	"slices"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/internal/spelling"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// maxSketchDepth bounds the comparison of a value with the one that replaces it.
const maxSketchDepth = 12

// findLostFields warns of the fields of library values in v that reach no document.
//
// A warning has the path of the value through which it was found, and depends only on
// that value and on references. So a mistake that several apps share is returned
// for each of them.
//
// An unknown field that the library copies to a document is left to the document's
// schema. Its copy in exported, the export of v, gets the position of the user's field.
func (l *loader) findLostFields(v cue.Value, exported lang.Value, references *referenceIndex) diag.List {
	if !l.importsLibrary() {
		return nil
	}

	f := lostFinder{layers: &l.layers, exported: exported, references: references, replaced: map[vertex]diag.List{}, validDefaults: map[defaultKey]bool{}}
	f.visitExported(newVertex(v), "")
	return lang.SortWarnings(f.found)
}

func (l *loader) importsLibrary() bool {
	for importPath := range l.imported {
		if strings.HasPrefix(importPath, "writ.dev/") {
			return true
		}
	}
	return false
}

type lostFinder struct {
	layers     *layers
	exported   lang.Value
	references *referenceIndex
	// replaced caches listReplacedSettings.
	replaced map[vertex]diag.List
	// validDefaults caches the verdicts of hasOnlyValidDefaults.
	validDefaults map[defaultKey]bool
	found         diag.List
}

func (f *lostFinder) addAt(path string, warnings diag.List) {
	for _, d := range warnings {
		if d.Pos.IsValid() {
			d.Path = path
			f.found = append(f.found, d)
		}
	}
}

func (f *lostFinder) visitExported(v vertex, path string) {
	isApp := v.isApp()
	switch {
	case isApp:
		f.checkApp(v, path, true)
	case v.isEnvironment():
		f.checkEnvironment(v, path)
		return
	case v.isDocument():
		if app, ok := v.findOwner(); ok {
			f.checkApp(app, path, false)
		} else if items, ok := v.findChild("items"); ok {
			f.visitExported(items, items.joinPath(path))
		}
		return
	default:
		f.checkSelectedSettings(v, path)
	}

	for child := range v.children() {
		switch {
		case !child.isSet() || child.isDefinition() || isApp && child.isDeclaredByLibrary():
		case child.isRegular():
			f.visitExported(child, child.joinPath(path))
		case strings.HasPrefix(child.name(), "_"):
			f.checkSelectedSettings(child, child.joinPath(path))
		}
	}
}

// checkSelectedSettings checks the #Environment that v is, or is the value of.
func (f *lostFinder) checkSelectedSettings(v vertex, path string) {
	if v.isEnvironment() {
		f.checkEnvironment(v, path)
		return
	}

	for child := range v.children() {
		if !child.isDeclaredByLibrary() {
			continue
		}
		for scope := range child.scopes() {
			if scope.isEnvironment() {
				f.checkEnvironment(scope, path)
				break
			}
		}
		return
	}
}

func (f *lostFinder) checkEnvironment(environment vertex, path string) {
	f.addAt(path, f.listReplacedSettings(environment))

	for child := range environment.children() {
		o := option{child, environment, environment}
		if o.isRegular() && o.isUnknown() && !f.references.isRead(o) && !o.containsData(vertex.isDocument) {
			f.addAt(path, diag.List{f.describeUnknown(o, []vertex{child})})
		}
	}
}

func (f *lostFinder) listReplacedSettings(environment vertex) diag.List {
	found, ok := f.replaced[environment]
	if !ok {
		settings := newVertex(environment.toValue()).sketch(maxSketchDepth)
		found = lang.FindReplacedSettings(settings.Get("all"), settings.Get("of"))
		f.replaced[environment] = found
	}
	return found
}

// checkApp checks an app. Unless it is exported, path is that of one of its documents.
func (f *lostFinder) checkApp(app vertex, path string, isExported bool) {
	if !isExported {
		app = newVertex(app.toValue())
	}

	visited := map[vertex]bool{}
	var overridden []vertex // the app or its steps, if they use pod or container
	walkOptions(app, func(o option, steps []vertex) {
		if !o.isSet() {
			return
		}

		switch {
		case !o.isUnknown():
			warnings := f.checkDefault(o, steps)
			if len(warnings) == 0 {
				warnings = f.layers.checkLayeredDefault(o, steps)
			}
			if len(warnings) == 0 {
				warnings = f.layers.checkFixedValue(o, steps)
			}
			if len(warnings) == 0 && !isExported {
				warnings = checkResolved(o, steps)
			}
			f.addAt(path, warnings)
		case isCopied(o):
			exported, _ := f.exported.At(path)
			placeCopies(exported, o.name(), o.findUserPosition())
		case !f.isUsed(o, isExported):
			f.addAt(path, diag.List{f.describeUnknown(o, steps)})
		}

		if o.name() == "container" && o.isDeclaredByLibrary() {
			f.addAt(path, findReplacedResources(o))
		}
		isOverride := o.name() == "container" || o.name() == "pod"
		if isOverride && !slices.Contains(overridden, o.app) {
			overridden = append(overridden, o.app)
		}
		if isOverride && o.isDeclaredByLibrary() {
			exported, _ := f.exported.At(path)
			placeOverrides(exported, o.vertex)
		}

		f.addAt(path, f.checkPrerequisite(o))
		if len(steps) > 1 {
			f.checkSourceEnvironments(o, path, visited)
		}
	})

	for _, workload := range overridden {
		f.addAt(path, findReplacedOptions(workload))
	}
}

// checkSourceEnvironments checks each #Environment in which o is written. It may be in a
// let clause or in another package.
func (f *lostFinder) checkSourceEnvironments(o option, path string, visited map[vertex]bool) {
	for scope := range o.scopes() {
		for outer := range scope.ancestors() {
			if visited[outer] {
				break
			}
			visited[outer] = true
			if outer.isEnvironment() {
				f.checkEnvironment(outer, path)
			}
		}
	}
}

func findReplacedResources(container option) diag.List {
	resources, ok := container.parent.findChild("resources")
	if !ok || !resources.isSet() {
		return nil
	}

	var options lang.Value
	options = options.With("resources", resources.sketch(maxSketchDepth))
	options = options.With("container", container.sketch(maxSketchDepth))
	return lang.FindReplacedResources(options, "")
}

// isUsed reports whether a field that the library does not declare has an effect.
func (f *lostFinder) isUsed(o option, isExported bool) bool {
	if isExported && o.containsData(vertex.isDocument) {
		return true
	}
	return f.references.isRead(o)
}

// isCopied reports whether o is in a document because the library copies its parent,
// as it does with securityContext. The document's schema then decides if it is valid.
func isCopied(o option) bool {
	documents, ok := o.app.findChild("documents")
	if !ok || o.parent == o.app {
		return false
	}

	name := o.name()
	return documents.containsData(func(field vertex) bool {
		if field.name() != name {
			return false
		}
		for d := range field.declarations() {
			if _, _, err := ast.LabelName(d.Label); err != nil || position(d.Pos()) == o.findUserPosition() {
				return true // the label is computed, or is the user's
			}
		}
		return false
	})
}

// placeCopies gives pos to the fields of a name that only have their parent's position.
func placeCopies(v lang.Value, name string, pos diag.Position) {
	for _, item := range v.Items {
		placeCopies(item, name, pos)
	}

	for i := range v.Fields {
		field := &v.Fields[i]
		if field.Name == name && field.Pos == v.Pos && pos.IsValid() {
			field.Pos = pos
			field.Value.Pos = pos
		}
		placeCopies(field.Value, name, pos)
	}
}

func (f *lostFinder) describeUnknown(o option, steps []vertex) diag.Diagnostic {
	d := diag.Diagnostic{
		Code:    lang.CodeDropped,
		Cause:   diag.NoEffect,
		Pos:     o.findUserPosition(),
		Message: fmt.Sprintf("%s is not an option of the library, and reaches no document", formatOption(steps)),
		Hint:    "remove the field, or hide it with a leading underscore",
	}

	var names []string
	for sibling := range o.parent.children() {
		other := option{sibling, o.parent, o.app}
		if sibling.isRegular() && sibling != o.vertex && (!other.isUnknown() || f.references.isRead(other)) {
			names = append(names, sibling.name())
		}
	}
	slices.Sort(names)
	if near := spelling.Nearest(o.name(), names); near != "" {
		d.Hint = suggestName(near)
	}
	return d
}

func suggestName(near string) string { return fmt.Sprintf("did you mean %q?", near) }
