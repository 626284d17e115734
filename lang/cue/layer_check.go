package cue

import (
	"slices"

	"cuelang.org/go/cue"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file finds conflicting defaults in a value that CUE accepts. CUE chooses between the
// defaults of unrelated packages by their order, and the library omits an ambiguous option of
// a hidden app.

// checkDefaults returns the conflicts in the exported value v, which is at path. Warnings are
// the lost fields of v.
func (l *loader) checkDefaults(v cue.Value, path string, warnings diag.List) diag.List {
	isDropped := func(d diag.Diagnostic) bool { return d.Code == lang.CodeDropped }
	if !l.layers.needsCheck() && !slices.ContainsFunc(warnings, isDropped) {
		return nil
	}

	c := defaultChecker{loader: l, visited: map[coreNode]bool{}}
	c.visit(newVertex(v), path)
	return dropRepeatedConflicts(c.conflicts)
}

// checkTestDefaults returns a fault for each of the exported tests that has a conflict.
func (l *loader) checkTestDefaults(root cue.Value, tests lang.Value, known []lang.Fault) (faults []lang.Fault) {
	if len(known) > 0 {
		return nil
	}

	for _, test := range tests.Fields {
		v := root.LookupPath(cue.MakePath(cue.Str(lang.TestsField), cue.Str(test.Name)))
		path := lang.JoinField("", test.Name)
		if conflicts := l.checkDefaults(v, lang.JoinField("", lang.TestsField)+path, nil); len(conflicts) > 0 {
			faults = append(faults, lang.Fault{Path: path, Diagnostics: conflicts})
		}
	}
	return faults
}

type defaultChecker struct {
	*loader
	// visited has the apps that were checked.
	visited   map[coreNode]bool
	conflicts diag.List
}

func (c *defaultChecker) visit(v vertex, path string) {
	if v.isApp() {
		c.checkApp(v, path)
		return
	}
	if app, ok := v.findOwner(); ok {
		c.checkApp(newVertex(app.toValue()), app.formatPath())
		return
	}

	c.checkField(v, path)
	for child := range v.children() {
		if child.isData() {
			c.visit(child, child.joinPath(path))
		}
	}
}

func (c *defaultChecker) checkApp(app vertex, path string) {
	if c.visited[app.node] {
		return
	}
	c.visited[app.node] = true

	walkOptions(app, func(o option, steps []vertex) {
		if o.isSet() {
			c.checkField(o.vertex, joinVertices(path, steps))
		}
	})
}

func (c *defaultChecker) checkField(field vertex, path string) {
	if !field.isUnresolved() && !c.mayHaveWrongDefault(field) {
		return
	}

	if d, ok := c.describeConflictingDefaults(field, field.listOperands()); ok {
		d.Path = path
		c.conflicts = append(c.conflicts, d)
	}
}

// mayHaveWrongDefault excludes the library's defaults, and the defaults of the entry package
// if they are certain to override all others.
func (c *defaultChecker) mayHaveWrongDefault(field vertex) bool {
	if !c.layers.needsCheck() || !field.hasAlternatives() {
		return false
	}

	chosen, _ := field.toValue().Default()
	file := findLiteralPosition(chosen).File
	isOwn := c.layers.byFile[file] == c.layers.byInstance[c.entryPackage]
	return !lang.IsLibrary(file) && (!isOwn || c.layers.hasUnraised)
}
