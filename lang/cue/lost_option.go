package cue

import (
	"cmp"
	"slices"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file finds the library's own options that have no effect in an app.

// findReplacedOptions reports the options of app that pod or container replace.
func findReplacedOptions(app vertex) diag.List {
	options := lang.Value{Kind: lang.Object}
	for child := range app.children() {
		if child.isData() && child.isDeclaredByLibrary() && !child.isResult() {
			field := lang.Field{Name: child.name(), Pos: child.findUserPosition(), Value: child.sketch(maxSketchDepth)}
			options.Fields = append(options.Fields, field)
		}
	}
	return append(lang.FindReplacedOptions(options), checkReplacedAccount(app, options)...)
}

// checkReplacedAccount reports rbac if the pods do not use the ServiceAccount that it binds.
func checkReplacedAccount(app vertex, options lang.Value) diag.List {
	rbac, hasRBAC := app.findChild("rbac")
	if !hasRBAC || !rbac.isSet() {
		return nil
	}

	used := options.Get("pod").Get("serviceAccountName").Text
	bound := cmp.Or(options.Get("compat").Get("serviceAccount").Text, options.Get("name").Text)
	if used == "" || used == bound {
		return nil
	}

	d := lang.DescribeReplacedAccount(rbac.findUserPosition())
	d.Hint += "; to rename the ServiceAccount, set compat.serviceAccount"
	return diag.List{d}
}

// checkPrerequisite reports o if it is written for its app alone, and needs an option
// that the app lacks.
func (f *lostFinder) checkPrerequisite(o option) diag.List {
	needed := lang.FindPrerequisite(o.name())
	if needed == "" || o.parent != o.app || !o.isDeclaredByLibrary() {
		return nil
	}

	for field := range o.declarations() {
		if foreign(field.Pos().Filename()) || mayHaveEntries(o.app, needed) {
			continue
		}

		pos := position(field.Pos())
		around := listNodesAroundField(f.references.loader.loadSyntax(pos.File), pos)
		if isDeclarationOf(o.app, around) && !setsConditionally(around[len(around)-1], needed) && !f.references.isRead(o) {
			return diag.List{lang.DescribeMissingPrerequisite(o.name(), pos)}
		}
	}
	return nil
}

// mayHaveEntries reports whether an option of app has entries, or is misspelt, which has
// its own warning.
func mayHaveEntries(app vertex, name string) bool {
	for child := range app.children() {
		if child.name() == name && len(child.sketch(1).Fields) > 0 {
			return true
		}

		o := option{child, app, app}
		if o.isRegular() && o.isUnknown() && o.findNearest() == name {
			return true
		}
	}
	return false
}

// listNodesAroundField returns the ancestors of the field at pos, outermost first.
func listNodesAroundField(root ast.Node, pos diag.Position) (found []ast.Node) {
	var stack []ast.Node
	enter := func(n ast.Node) bool {
		if field, ok := n.(*ast.Field); ok {
			start := position(field.Pos())
			if start == pos {
				found = slices.Clone(stack)
			}
			if found != nil || field.End().Line() < pos.Line {
				return false
			}
		}

		stack = append(stack, n)
		return true
	}

	ast.Walk(root, enter, func(ast.Node) { stack = stack[:len(stack)-1] })
	return found
}

// isDeclarationOf reports whether nested nodes spell the path of app. Otherwise they
// are a definition, a pattern or a template that other apps may share.
func isDeclarationOf(app vertex, nodes []ast.Node) bool {
	var written []string
	for _, n := range nodes {
		switch n := n.(type) {
		case *ast.LetClause, *ast.Ellipsis:
			return false
		case *ast.Comprehension:
			if _, isLoop := n.Clauses[0].(*ast.ForClause); isLoop {
				return false
			}
		case *ast.Field:
			name, _, _ := ast.LabelName(n.Label)
			written = append(written, name)
		}
	}

	var actual []string
	for outer := range app.ancestors() {
		if outer.isDefinition() {
			return false
		}
		if outer.hasLabel() && !outer.isItem() {
			actual = append(actual, outer.name())
		}
	}
	slices.Reverse(actual)

	return len(nodes) > 0 && slices.Equal(written, actual)
}

// setsConditionally reports whether a struct literal has a field that is not plainly
// empty, so that it may have entries in another environment.
func setsConditionally(literal ast.Node, name string) (found bool) {
	ast.Walk(literal, func(n ast.Node) bool {
		field, ok := n.(*ast.Field)
		if !ok {
			return true
		}

		label, _, _ := ast.LabelName(field.Label)
		value, isLiteral := field.Value.(*ast.StructLit)
		if label == name && (!isLiteral || len(value.Elts) > 0) {
			found = true
		}
		return false
	}, nil)
	return found
}
