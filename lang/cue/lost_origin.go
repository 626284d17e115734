package cue

import (
	"slices"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang/diag"
)

// This file tells from names alone which fields a value may come from. It separates
// _defaults.team, which does not read an app's team, from _copyOfApp.team, which does.

// maxOrigins bounds the names that are followed from one name.
const maxOrigins = 32

// listOrigins returns name and the names that its declarations refer to, transitively.
// It returns nil if the value may come from anywhere.
func (x *referenceIndex) listOrigins(name string) []string {
	origins, ok := x.origins[name]
	if ok || name == "" {
		return origins
	}

	origins = []string{name}
	for i := 0; i < len(origins); i++ {
		for _, mentioned := range x.listMentions(origins[i]) {
			if !slices.Contains(origins, mentioned) {
				origins = append(origins, mentioned)
			}
		}
		if len(origins) > maxOrigins || slices.Contains(origins, "") {
			origins = nil
		}
	}

	x.origins[name] = origins
	return origins
}

// listMentions returns the names in all declarations of name, with "" for a variable.
// It stops once there are more than maxOrigins.
func (x *referenceIndex) listMentions(name string) []string {
	names, ok := x.mentions[name]
	if ok {
		return names
	}

	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		if len(names) > maxOrigins {
			return false
		}

		switch n := n.(type) {
		case *ast.Field:
			ast.Walk(n.Value, visit, nil)
			return false
		case *ast.Ident:
			if mentioned := findRootName(n); !slices.Contains(names, mentioned) {
				names = append(names, mentioned)
			}
		}
		return true
	}
	for _, value := range x.values[name] {
		ast.Walk(value, visit, nil)
	}

	x.mentions[name] = names
	return names
}

// findRootName returns the field or let clause that a reference starts at, or "".
func findRootName(reference ast.Expr) string {
	switch reference := reference.(type) {
	case *ast.IndexExpr:
		return findRootName(reference.X)
	case *ast.SelectorExpr:
		if isImport(reference.X) {
			name, _, _ := ast.LabelName(reference.Sel)
			return name
		}
		return findRootName(reference.X)
	case *ast.Ident:
		if !isVariable(reference) {
			return reference.Name
		}
	}
	return ""
}

func isImport(x ast.Expr) bool {
	name, ok := x.(*ast.Ident)
	if ok {
		_, ok = name.Node.(*ast.ImportSpec)
	}
	return ok
}

// isVariable reports whether an alias or a for clause declares name.
func isVariable(name *ast.Ident) bool {
	switch name.Node.(type) {
	case *ast.Alias, *ast.Field:
		return true
	}
	_, isInLoop := name.Scope.(*ast.ForClause)
	return isInLoop
}

// listHolders returns the names around o and around its declarations. It returns nil if
// a declaration can be reached without a name.
func (x *referenceIndex) listHolders(o option, declared []diag.Position) (names []string) {
	for _, pos := range declared {
		if foreign(pos.File) {
			continue
		}

		before := len(names)
		for _, n := range listNodesAroundField(x.loader.loadSyntax(pos.File), pos) {
			switch n := n.(type) {
			case *ast.LetClause:
				names = append(names, n.Ident.Name)
			case *ast.Field:
				name, _, _ := ast.LabelName(n.Label)
				names = append(names, name)
			}
		}
		if len(names) == before {
			return nil
		}
	}

	for outer := range o.parent.ancestors() {
		if outer.hasLabel() {
			names = append(names, outer.name())
		}
	}
	return names
}

// maySelectFrom reports whether the base of s may get its value from one of holders.
func (x *referenceIndex) maySelectFrom(s selection, holders []string) bool {
	origins := x.listOrigins(s.root)
	if origins == nil || holders == nil {
		return true
	}
	return slices.ContainsFunc(origins, func(name string) bool { return slices.Contains(holders, name) })
}
