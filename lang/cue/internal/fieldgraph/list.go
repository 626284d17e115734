package fieldgraph

import (
	"slices"
	"strconv"

	"cuelang.org/go/cue/ast"
)

// listLiteral is a conjunct of a field that is written as a list.
type listLiteral struct {
	site
	syntax *ast.ListLit
}

// isSchema reports whether the list only constrains the items of another, as [...T] does.
func (l listLiteral) isSchema() bool {
	if len(l.syntax.Elts) != 1 {
		return false
	}

	_, ok := l.syntax.Elts[0].(*ast.Ellipsis)
	return ok
}

// openItems returns the items of an opened field, if one literal lists all of them. No
// reference descends into a list, so only a loop can depend on a single item.
func (g *Graph) openItems(f *field) ([]*field, bool) {
	if f.list != nil {
		return f.declared, true
	}

	literals := slices.DeleteFunc(slices.Clone(f.lists), listLiteral.isSchema)
	if !f.isOnlyList || len(literals) != 1 || literals[0].parent.isGuarded() {
		return nil, false
	}

	items := literals[0]
	if slices.ContainsFunc(items.syntax.Elts, func(e ast.Expr) bool { return !items.isSingleItem(e) }) {
		return nil, false
	}

	for _, l := range f.lists {
		if l.isSchema() {
			f.addMixin(l.site, l.syntax)
		}
	}

	f.list = items.syntax
	items.parent.list = items.syntax
	for i := range items.syntax.Elts {
		item := f.ensureMember(label{name: "[" + strconv.Itoa(i) + "]"})
		item.declarations = []*declaration{items.newItem(i, item)}
		f.declared = append(f.declared, item)
	}
	return f.declared, true
}

func (l listLiteral) isSingleItem(e ast.Expr) bool {
	switch e.(type) {
	case *ast.Comprehension, *ast.Ellipsis:
		return false
	}
	return l.isData || l.file.contains(e)
}

func (l listLiteral) newItem(index int, item *field) *declaration {
	all := l.syntax.Elts
	if l.isData {
		d := newDataDeclaration(l.site, all[index], index)
		d.field = item
		return d
	}

	start := all[index].Pos().Offset()
	end := l.syntax.Rbrack.Offset()
	if index+1 < len(all) {
		end = all[index+1].Pos().Offset()
	}

	end = start + len(trimComments(l.file.text[start:end]))
	return &declaration{site: l.site, node: all[index], start: start, end: end, field: item}
}
