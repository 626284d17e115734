package cue

import (
	"io/fs"
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/literal"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Definition is a definition at the top of a file. Attributes are those of its
// attribute @policy(name=value, ...), or nil without one.
type Definition struct {
	Name       string
	Pos        diag.Position
	Attributes map[string]string
	// IsReferenced means that the file uses the definition elsewhere.
	IsReferenced bool
	// Fields are the regular fields that it declares, including those of the file's
	// definitions that it uses.
	Fields []FieldPath
}

// FieldPath is a field of a Definition. The step "[]" is any item of a list, or a
// pattern constraint.
type FieldPath struct {
	Path []string
	Pos  diag.Position
	// Compared are the string literals that conditions compare the field with.
	Compared []string
}

// Definitions lists the definitions at the top of a source file and tells its
// package, without evaluating anything. Errors are diag.List.
func Definitions(fsys fs.FS, name string) (pkg string, list []Definition, err error) {
	f, err := newLoader(lang.Program{FS: fsys, Entry: name}, nil).parse(name)
	if err != nil {
		return "", nil, err
	}
	values, uses, compared := map[string][]ast.Expr{}, countIdents(f), listComparisons(f)
	var fields []*ast.Field
	for _, d := range f.Decls {
		field, ok := d.(*ast.Field)
		if !ok {
			continue
		}
		label, _, err := ast.LabelName(field.Label)
		if err != nil || !strings.HasPrefix(label, "#") {
			continue
		}
		list = append(list, Definition{Name: label, Pos: position(field.Pos()), Attributes: policyAttribute(field)})
		fields, values[label] = append(fields, field), append(values[label], field.Value)
	}
	for i := range list {
		lister := fieldLister{definitions: values, compared: compared, open: map[string]bool{list[i].Name: true}}
		lister.visit(fields[i].Value, nil)
		list[i].Fields, list[i].IsReferenced = lister.found, uses[list[i].Name] > len(values[list[i].Name])
	}
	return packageName(f), list, nil
}

// ListUnusedFields returns the regular fields at the top of a source file that nothing
// in the file refers to. Errors are diag.List.
func ListUnusedFields(fsys fs.FS, name string) (unused []FieldPath, err error) {
	f, err := newLoader(lang.Program{FS: fsys, Entry: name}, nil).parse(name)
	if err != nil {
		return nil, err
	}
	uses := countIdents(f)
	for _, d := range f.Decls {
		if field, ok := d.(*ast.Field); ok {
			if label, _, err := ast.LabelName(field.Label); err == nil && !strings.HasPrefix(label, "#") && uses[label] <= 1 {
				unused = append(unused, FieldPath{Path: []string{label}, Pos: position(field.Pos())})
			}
		}
	}
	return unused, nil
}

func countIdents(f *ast.File) map[string]int {
	counts := map[string]int{}
	ast.Walk(f, func(n ast.Node) bool {
		if ident, ok := n.(*ast.Ident); ok {
			counts[ident.Name]++
		}
		return true
	}, nil)
	return counts
}

// listComparisons returns the strings that fields are compared with, by the field's value.
func listComparisons(f *ast.File) map[ast.Node][]string {
	compared := map[ast.Node][]string{}
	record := func(x, y ast.Expr) {
		ident, isIdent := x.(*ast.Ident)
		if lit, ok := y.(*ast.BasicLit); ok && isIdent && ident.Node != nil {
			if text, err := literal.Unquote(lit.Value); err == nil {
				compared[ident.Node] = append(compared[ident.Node], text)
			}
		}
	}
	ast.Walk(f, func(n ast.Node) bool {
		if b, ok := n.(*ast.BinaryExpr); ok && (b.Op == token.EQL || b.Op == token.NEQ) {
			record(b.X, b.Y)
			record(b.Y, b.X)
		}
		return true
	}, nil)
	return compared
}

// maxFieldVisits bounds a fieldLister: definitions that use others can grow exponentially.
const maxFieldVisits = 100_000

type fieldLister struct {
	definitions map[string][]ast.Expr
	open        map[string]bool // the definitions being visited
	compared    map[ast.Node][]string
	visits      int
	found       []FieldPath
}

func (l *fieldLister) visit(n ast.Node, path []string) {
	if l.visits++; l.visits > maxFieldVisits {
		return
	}
	path = slices.Clip(path)
	switch n := n.(type) {
	case *ast.StructLit:
		for _, d := range n.Elts {
			l.visit(d, path)
		}
	case *ast.Field:
		name, isIdent, err := ast.LabelName(n.Label)
		if _, isPattern := n.Label.(*ast.ListLit); isPattern {
			l.visit(n.Value, append(path, "[]"))
		} else if err == nil && !(isIdent && strings.ContainsAny(name[:1], "#_")) {
			path = append(path, name)
			l.found = append(l.found, FieldPath{path, position(n.Pos()), l.compared[n.Value]})
			l.visit(n.Value, path)
		}
	case *ast.ListLit:
		for _, item := range n.Elts {
			if rest, ok := item.(*ast.Ellipsis); ok {
				item = rest.Type
			}
			l.visit(item, append(path, "[]"))
		}
	case *ast.Ident:
		if !l.open[n.Name] {
			l.open[n.Name] = true
			for _, value := range l.definitions[n.Name] {
				l.visit(value, path)
			}
			delete(l.open, n.Name)
		}
	case *ast.BinaryExpr:
		l.visit(n.X, path)
		l.visit(n.Y, path)
	case *ast.ParenExpr:
		l.visit(n.X, path)
	case *ast.EmbedDecl:
		l.visit(n.Expr, path)
	case *ast.Comprehension:
		l.visit(n.Value, path)
	}
}

// policyAttribute is the attribute @policy of a field or of the struct that is
// its value.
func policyAttribute(f *ast.Field) map[string]string {
	all := f.Attrs
	if s, ok := f.Value.(*ast.StructLit); ok {
		for _, d := range s.Elts {
			if a, ok := d.(*ast.Attribute); ok {
				all = append(all, a)
			}
		}
	}
	for _, a := range all {
		key, body := a.Split()
		if key != "policy" {
			continue
		}
		out := map[string]string{}
		for _, kv := range splitArguments(body) {
			k, v, _ := strings.Cut(kv, "=")
			out[strings.TrimSpace(k)] = strings.Trim(strings.TrimSpace(v), `"`)
		}
		return out
	}
	return nil
}

// splitArguments cuts at the commas that are not in quotes.
func splitArguments(s string) []string {
	var out []string
	start, quoted := 0, false
	for i := range len(s) {
		switch {
		case s[i] == '"':
			quoted = !quoted
		case s[i] == ',' && !quoted:
			out = append(out, s[start:i])
			start = i + 1
		}
	}
	return append(out, s[start:])
}
