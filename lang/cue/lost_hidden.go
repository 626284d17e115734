package cue

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// findLostHiddenFields warns of the hidden fields that seem meant for an imported package. Each
// package has its own hidden fields, so the imported package never sees such a value.
//
// It reads only syntax, so it serves both a whole evaluation and an evaluation in parts.
func (l *loader) findLostHiddenFields() (found diag.List) {
	if l.entryPackage == nil {
		return nil
	}

	packages := []*build.Instance{l.entryPackage}
	for _, importPath := range slices.Sorted(maps.Keys(l.imported)) {
		packages = append(packages, l.imported[importPath])
	}

	for _, inst := range packages {
		if inst == nil || len(inst.Files) == 0 || foreign(inst.Files[0].Filename) {
			continue
		}

		imported := map[string]*ast.Ident{}
		indexImportedHiddenFields(inst, imported, map[*build.Instance]bool{})
		if len(imported) == 0 {
			continue
		}

		for _, label := range listUnreadHiddenFields(inst.Files) {
			if other := imported[label.Name]; other != nil {
				found = append(found, describeLostHiddenField(label, other))
			}
		}
	}
	return found
}

// indexImportedHiddenFields records the first declaration of each hidden field in the packages
// that inst imports, directly or not. The library has no hidden options.
func indexImportedHiddenFields(inst *build.Instance, index map[string]*ast.Ident, visited map[*build.Instance]bool) {
	for _, imported := range inst.Imports {
		if visited[imported] || len(imported.Files) == 0 || lang.IsLibrary(imported.Files[0].Filename) {
			continue
		}
		visited[imported] = true

		for _, f := range imported.Files {
			ast.Walk(f, nil, func(n ast.Node) {
				if label := readHiddenLabel(n); label != nil && index[label.Name] == nil {
					index[label.Name] = label
				}
			})
		}
		indexImportedHiddenFields(imported, index, visited)
	}
}

// readHiddenLabel returns the label of a hidden field, or nil for any other node.
func readHiddenLabel(n ast.Node) *ast.Ident {
	field, isField := n.(*ast.Field)
	if !isField || field.Alias != nil {
		return nil
	}

	label, isIdent := field.Label.(*ast.Ident)
	if !isIdent || label.Name == "_" || !strings.HasPrefix(label.Name, "_") || !label.Pos().IsValid() {
		return nil
	}
	return label
}

// listUnreadHiddenFields returns the hidden fields in the structs of a package that the package
// cannot read. A reference to a top-level field does not read a nested field of the same name.
func listUnreadHiddenFields(files []*ast.File) []*ast.Ident {
	var nested []*ast.Ident
	isRead := map[string]bool{}
	isSkipped := map[ast.Node]bool{}

	visit := func(n ast.Node) bool {
		switch x := n.(type) {
		case *ast.File:
			for _, d := range x.Decls {
				isSkipped[d] = true
			}
		case *ast.Field:
			label := readHiddenLabel(x)
			if label == nil {
				break
			}

			isSkipped[label] = true
			if value, isIdent := x.Value.(*ast.Ident); isIdent && value.Name == label.Name {
				isSkipped[value] = true // the field refers to itself
			}
			if !isSkipped[x] && !asserts(x.Value) {
				nested = append(nested, label)
			}
		case *ast.SelectorExpr:
			name, _, _ := ast.LabelName(x.Sel)
			isRead[name] = true
		case *ast.Ident:
			if !isSkipped[x] && !isPackageScope(x) {
				isRead[x.Name] = true
			}
		}
		return true
	}
	for _, f := range files {
		ast.Walk(f, visit, nil)
	}

	return slices.DeleteFunc(nested, func(label *ast.Ident) bool { return isRead[label.Name] })
}

func describeLostHiddenField(label, other *ast.Ident) diag.Diagnostic {
	return diag.Diagnostic{
		Code:    lang.CodeDropped,
		Cause:   diag.NoEffect,
		Pos:     position(label.Pos()),
		Message: fmt.Sprintf("%s has no effect: each package has its own hidden fields, so the imported package does not see this value", label.Name),
		Notes:   []diag.Note{{Pos: position(other.Pos()), Text: "the imported package's " + label.Name}},
		Hint:    fmt.Sprintf("make it a regular field or a definition (#%s) in both packages, or remove it", strings.TrimLeft(label.Name, "_#")),
	}
}
