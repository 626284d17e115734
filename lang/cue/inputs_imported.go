package cue

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// recordImported makes parse add the files of a package to l.importedSyntax.
func (l *loader) recordImported(pkg string, parse parseFunc) parseFunc {
	return func(name string) (*ast.File, error) {
		f, err := parse(name)
		if err == nil && packageName(f) == pkg && !lang.IsLibrary(name) {
			l.importedSyntax[name] = f
		}
		return f, err
	}
}

// findImportedCondition reports an imported file whose @if the inputs would reverse.
func (l *loader) findImportedCondition(f *ast.File) (missed []lang.MissedInput) {
	given := newInputs(l.inputs.values, nil)
	withInputs, _ := given.included(f) // the loader reports errors
	withoutInputs, _ := newInputs(nil, nil).included(f)
	if withInputs == withoutInputs {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(given.known)) {
		if given.values[name] != "true" {
			continue
		}

		warning := diag.Diagnostic{
			Code: lang.CodeMissedInput, Cause: diag.NoEffect, Pos: given.known[name],
			Message: fmt.Sprintf("the input %q does not reach @if in the imported package %s", name, packageName(f)),
			Hint:    "inputs apply only to the entry package: move the condition there",
		}
		missed = append(missed, lang.MissedInput{Input: name, IsUnused: foreign(f.Filename), Warning: warning})
	}
	return missed
}

// findImportedTags reports the tags of an imported file that name a given input.
func (l *loader) findImportedTags(f *ast.File) (missed []lang.MissedInput) {
	data, _ := l.reader.ReadFile(f.Filename) // the reader keeps what was parsed
	if !bytes.Contains(lang.DecodeText(data), []byte("@tag")) {
		return nil
	}

	ast.Walk(f, nil, func(n ast.Node) {
		field, ok := n.(*ast.Field)
		if !ok {
			return
		}

		for _, t := range listTags(field) {
			if input := l.inputs.findGiven(t); input != "" {
				missed = append(missed, l.describeImportedTag(f, field, input))
			}
		}
	})
	return missed
}

func (l *loader) describeImportedTag(f *ast.File, field *ast.Field, input string) lang.MissedInput {
	warning := diag.Diagnostic{
		Code: lang.CodeMissedInput, Cause: diag.NoEffect, Pos: position(field.Attrs[0].Pos()),
		Message: fmt.Sprintf("the input %q does not reach @tag in the imported package %s", input, packageName(f)),
		Hint:    "inputs apply only to the entry package: declare the tag there, and pass its value to " + packageName(f),
	}

	search := useSearch{loader: l, target: field, visited: map[packageMember]bool{}}
	search.visitMember(l.entryPackage, "", token.NoPos)
	if search.use.IsValid() && foreign(f.Filename) {
		warning.Notes = []diag.Note{{Pos: warning.Pos, Text: "the tag"}}
		warning.Pos = position(search.use)
		warning.Cause = "" // another module's input may have the same name by chance
	}
	return lang.MissedInput{Input: input, IsUnused: !search.use.IsValid(), Warning: warning}
}

// useSearch finds out whether a program may depend on a field of an imported package
// without setting it. It follows the names of top-level fields.
type useSearch struct {
	loader  *loader
	target  *ast.Field
	visited map[packageMember]bool
	// use is the last of the user's references on the way to target, once that is found.
	use token.Pos
}

// packageMember is a top-level field, or the whole package if name is "".
type packageMember struct {
	inst *build.Instance
	name string
}

func (s *useSearch) visitMember(inst *build.Instance, name string, from token.Pos) {
	if inst == nil || s.visited[packageMember{inst, ""}] || s.visited[packageMember{inst, name}] {
		return
	}
	s.visited[packageMember{inst, name}] = true

	for _, f := range inst.Files {
		if lang.IsLibrary(f.Filename) {
			continue
		}

		for _, d := range f.Decls[len(f.Preamble()):] {
			field, isField := d.(*ast.Field)
			if name == "" || !isField || readLabel(field) == name || readLabel(field) == "" {
				s.visitNode(inst, d, from)
			}
		}
	}
}

func (s *useSearch) visitNode(inst *build.Instance, node ast.Node, from token.Pos) {
	isOwn := !foreign(node.Pos().Filename())
	follow := func(pkg *build.Instance, name string, reference ast.Node) {
		if isOwn {
			from = reference.Pos()
		}
		s.visitMember(pkg, name, from)
	}

	skipped := map[ast.Node]bool{}
	ast.Walk(node, func(n ast.Node) bool {
		if s.use.IsValid() || skipped[n] {
			return false
		}

		switch x := n.(type) {
		case *ast.Field:
			if label, ok := x.Label.(*ast.Ident); ok {
				skipped[label] = true
			}
			if x.Pos().Offset() == s.target.Pos().Offset() && x.Pos().Filename() == s.target.Pos().Filename() {
				s.use = from
			}
		case *ast.BinaryExpr, *ast.StructLit:
			for _, reference := range s.listOverridden(n) {
				skipped[reference] = true
			}
		case *ast.SelectorExpr:
			skipped[x.Sel] = true
			if imported := s.findImport(x.X); imported != nil {
				name, _, _ := ast.LabelName(x.Sel)
				follow(imported, name, x)
				return false
			}
		case *ast.Ident:
			if imported := s.findImport(x); imported != nil {
				follow(imported, "", x)
			} else if aliased, ok := x.Node.(*ast.Field); ok {
				follow(inst, readLabel(aliased), x)
			} else if isPackageScope(x) {
				follow(inst, x.Name, x)
			}
		}
		return true
	}, nil)
}

// listOverridden returns the references that n unifies with a value for the target, such
// as settings.#Config in settings.#Config & {stage: _stage}.
func (s *useSearch) listOverridden(n ast.Node) (references []ast.Node) {
	label := readLabel(s.target)
	conjuncts := splitConjuncts(n)
	if !slices.ContainsFunc(conjuncts, func(c ast.Node) bool { return isFieldNamed(c, label) }) {
		return nil
	}

	for _, c := range conjuncts {
		var imported *build.Instance
		isWholePackage := false
		switch x := c.(type) {
		case *ast.Ident:
			imported = s.findImport(x)
			isWholePackage = true
		case *ast.SelectorExpr:
			imported = s.findImport(x.X)
		}

		// A member keeps referring to the top-level fields of its own package.
		if imported != nil && isWholePackage == s.isTargetTopLevel() {
			references = append(references, c)
		}
	}
	return references
}

func (s *useSearch) isTargetTopLevel() bool {
	f := s.loader.importedSyntax[s.target.Pos().Filename()]
	return f != nil && slices.Contains(f.Decls, ast.Decl(s.target))
}

// findImport returns the package that an expression names, or nil.
func (s *useSearch) findImport(e ast.Expr) *build.Instance {
	ident, ok := e.(*ast.Ident)
	if !ok {
		return nil
	}
	spec, ok := ident.Node.(*ast.ImportSpec)
	if !ok {
		return nil
	}

	importPath, _ := strconv.Unquote(spec.Path.Value) // an invalid path names no package
	return s.loader.imported[s.loader.dependencies.canonical(importPath)]
}

func isFieldNamed(n ast.Node, name string) bool {
	field, ok := n.(*ast.Field)
	return ok && readLabel(field) == name
}
