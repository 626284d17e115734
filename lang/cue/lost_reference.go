package cue

import (
	"fmt"
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// referenceIndex tells from the syntax whether a program reads a field. It is built on
// first use.
type referenceIndex struct {
	loader *loader
	// targets has the position of each value that an identifier resolves to, and aliased that
	// of each such field. A struct without braces has the position of its first field.
	targets, aliased map[diag.Position]bool
	// unresolved has the identifiers that are declared in another file.
	unresolved map[string]bool
	// selections are by the name of the selected field.
	selections map[string][]selection
	digests    map[string]string
	// values has the expressions of all fields and let clauses, by name.
	values map[string][]ast.Expr
	// origins and mentions cache listOrigins and listMentions.
	origins, mentions map[string][]string
	// consulted, if it is not nil, gets the digests of the selections that isRead looks at.
	consulted map[string]string
}

// selection is an expression such as web.team or apps[n]["team"].
type selection struct {
	// base is the name of the field that is selected from, or "" if it may be any.
	base string
	// root is the name that the expression starts with, or "" if it is a variable.
	root string
	// isAlias means that the base is an alias, as in S={a: S.b}.
	isAlias bool
	// field is the name of the innermost field around the expression.
	field string
	pos   diag.Position // of that field
}

// isRead reports whether an expression outside of the library may read o.
func (x *referenceIndex) isRead(o option) bool {
	x.indexFiles()

	var declared []diag.Position
	for field := range o.declarations() {
		pos := position(field.Pos())
		if x.aliased[pos] || x.targets[position(field.Value.Pos())] {
			return true
		}
		declared = append(declared, pos)
	}

	name := o.name()
	if o.parent.isRoot() && x.unresolved[name] {
		return true
	}

	if x.consulted != nil {
		x.consulted[name] = x.digestSelections(name)
	}

	// The app may be selected from under another name. That is not assumed for a likely
	// typo, as in timezone: settings.timezone.
	isLikelyTypo := o.findNearest() != ""
	var indirect []selection
	for _, s := range x.selections[name] {
		switch {
		case slices.Contains(declared, s.pos):
		case s.base == o.parent.name() || s.isAlias:
			return true
		case !isLikelyTypo || s.base == "" && s.field != name:
			if x.listOrigins(s.root) == nil {
				return true
			}
			indirect = append(indirect, s)
		}
	}
	if len(indirect) == 0 {
		return false
	}

	holders := x.listHolders(o, declared)
	return slices.ContainsFunc(indirect, func(s selection) bool { return x.maySelectFrom(s, holders) })
}

// listFacts returns digestSelections for all names. Whether a field is read depends on other
// fields than those that its value depends on.
func (x *referenceIndex) listFacts() map[string]string {
	x.indexFiles()

	facts := map[string]string{}
	for name := range x.selections {
		facts[name] = x.digestSelections(name)
	}
	return facts
}

// digestSelections covers what isRead uses of the selections of a name. It is "" for none.
func (x *referenceIndex) digestSelections(name string) string {
	if digest, ok := x.digests[name]; ok || len(x.selections[name]) == 0 {
		return digest
	}

	var text []byte
	for _, s := range x.selections[name] {
		text = fmt.Appendf(text, "%q %t %t %q,", s.base, s.isAlias, s.field == name, x.listOrigins(s.root))
	}

	x.digests[name] = lang.Digest(text)
	return x.digests[name]
}

func (x *referenceIndex) indexFiles() {
	if x.targets != nil {
		return
	}
	x.targets = map[diag.Position]bool{}
	x.aliased = map[diag.Position]bool{}
	x.digests = map[string]string{}
	x.values = map[string][]ast.Expr{}
	x.origins = map[string][]string{}
	x.mentions = map[string][]string{}
	x.unresolved = map[string]bool{}
	x.selections = map[string][]selection{}

	for _, name := range lang.FilesOf(x.loader.reader.Reads()) {
		isGenerated := strings.Contains(name, "cue.mod/gen/")
		if !lang.IsLibrary(name) && !isGenerated && strings.HasSuffix(name, ".cue") {
			x.indexNode(x.loader.loadSyntax(name), selection{})
		}
	}
}

// indexNode records the references in root, which is in the field that around describes.
func (x *referenceIndex) indexNode(root ast.Node, around selection) {
	ast.Walk(root, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Package, *ast.ImportDecl:
			return false
		case *ast.Field:
			name, _, err := ast.LabelName(n.Label)
			if err != nil {
				x.indexNode(n.Label, around)
			}
			x.values[name] = append(x.values[name], n.Value)
			x.indexNode(n.Value, selection{field: name, pos: position(n.Pos())})
			return false
		case *ast.LetClause:
			x.values[n.Ident.Name] = append(x.values[n.Ident.Name], n.Expr)
		case *ast.SelectorExpr:
			x.addSelection(n.X, n.Sel, around)
			x.indexNode(n.X, around)
			return false
		case *ast.IndexExpr:
			if label, ok := n.Index.(*ast.BasicLit); ok {
				x.addSelection(n.X, label, around)
			}
		case *ast.Ident:
			switch n.Node.(type) {
			case nil:
				x.unresolved[n.Name] = true
			case *ast.Field:
				x.aliased[position(n.Node.Pos())] = true
			default:
				x.targets[position(n.Node.Pos())] = true
			}
		}
		return true
	}, nil)
}

func (x *referenceIndex) addSelection(base ast.Expr, label ast.Label, s selection) {
	s.root = findRootName(base)

	switch base := base.(type) {
	case *ast.SelectorExpr:
		s.base, _, _ = ast.LabelName(base.Sel)
	case *ast.Ident:
		switch base.Node.(type) {
		case *ast.Alias, *ast.Field:
			s.isAlias = true
		case *ast.Ident, *ast.LetClause: // a variable
		default:
			s.base = base.Name
		}
	}

	name, _, _ := ast.LabelName(label)
	x.selections[name] = append(x.selections[name], s)
}
