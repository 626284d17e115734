package cue

import (
	"maps"
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
)

// listUnusedInputs returns the inputs whose tagged fields are in no document, and have a
// name to which nothing in the package refers.
func (l *loader) listUnusedInputs() []string {
	files := l.entryPackage.Files
	isUsed := map[string]bool{}
	var referenced map[string]bool
	var outside map[*ast.Field]bool

	for _, a := range l.inputs.attributes {
		for _, t := range listTags(a.field) {
			if referenced == nil {
				referenced = indexReferencedNames(files)
				outside = indexFieldsOutsideDocuments(files)
			}

			label, isPlain := a.field.Label.(*ast.Ident)
			isUnused := isPlain && a.field.Alias == nil && !referenced[label.Name] && (strings.HasPrefix(label.Name, "_") || outside[a.field])
			for _, name := range append(t.shorts, t.name) {
				isUsed[name] = isUsed[name] || !isUnused
			}
		}
	}

	maps.DeleteFunc(isUsed, func(name string, used bool) bool { return used || l.inputs.conditions[name] })
	return slices.Sorted(maps.Keys(isUsed))
}

// indexReferencedNames returns the identifiers that are not labels. It also counts a name
// that is declared again with an alias, through which the field can be reached.
func indexReferencedNames(files []*ast.File) map[string]bool {
	names := map[string]bool{}
	labels := map[ast.Node]bool{}
	for _, f := range files {
		ast.Walk(f, func(n ast.Node) bool {
			switch x := n.(type) {
			case *ast.Field:
				labels[x.Label] = x.Alias == nil
			case *ast.Ident:
				if !labels[x] {
					names[x.Name] = true
				}
			}
			return true
		}, nil)
	}
	return names
}

// indexFieldsOutsideDocuments returns the top-level fields of a package, unless the package
// may itself be a document, or may be referred to as a whole.
func indexFieldsOutsideDocuments(files []*ast.File) map[*ast.Field]bool {
	fields := map[*ast.Field]bool{}
	for _, f := range files {
		for _, d := range f.Decls {
			switch x := d.(type) {
			case *ast.EmbedDecl, *ast.Comprehension:
				return nil
			case *ast.LetClause:
				if ident, ok := x.Expr.(*ast.Ident); ok && ident.Name == "self" {
					return nil
				}
			case *ast.Field:
				if label := readLabel(x); label == "kind" || label == "" {
					return nil
				}
				fields[x] = x.Constraint == token.ILLEGAL
			}
		}
	}
	return fields
}
