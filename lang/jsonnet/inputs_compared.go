package jsonnet

import (
	"bytes"
	"maps"
	"slices"

	"github.com/google/go-jsonnet/ast"
	"github.com/google/go-jsonnet/toolutils"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// maxOperandSteps bounds the search for the input behind one operand.
const maxOperandSteps = 200

// comparison tests an external variable or a function's parameter against a string.
type comparison struct {
	lang.InputComparison
	// parameter is the position of the parameter, if it is one.
	parameter diag.Position
}

// parameterNode stands for the unknown argument of a function.
type parameterNode struct {
	ast.LiteralNull
	parameter ast.Parameter
}

// findComparisons lists where the user's files compare an input with a constant string.
func (e *evaluation) findComparisons() (found []lang.InputComparison) {
	if len(e.inputs.text) == 0 || e.program.Tests {
		return nil
	}

	for _, file := range slices.Sorted(maps.Keys(e.files)) {
		for _, c := range e.kept.listComparisons(file) {
			isArgument := slices.ContainsFunc(e.parameters, func(p ast.Parameter) bool { return syntax.Position(&p.LocRange) == c.parameter })
			if isArgument || !c.parameter.IsValid() {
				found = append(found, c.InputComparison)
			}
		}
	}
	return found
}

// listComparisons searches each file once.
func (k *kept) listComparisons(file string) []comparison {
	if found, ok := k.comparisons[file]; ok || !lang.CoverFile(file) {
		return found
	}

	finder := comparisonFinder{resolver: newResolver(k.vm)}
	if mayCompare(k.importer.contents[file].data) {
		if node, _, err := k.vm.ImportAST("", file); err == nil {
			finder.visit(node, nil)
		}
	}

	k.comparisons[file] = finder.found
	return finder.found
}

// mayCompare saves parsing the files that have no comparison.
func mayCompare(source []byte) bool {
	words := []string{"==", "!=", "std.member", "std.contains"}
	return slices.ContainsFunc(words, func(word string) bool { return bytes.Contains(source, []byte(word)) })
}

type comparisonFinder struct {
	resolver *resolver
	found    []comparison
}

func (f *comparisonFinder) visit(node ast.Node, scope *env) {
	switch n := node.(type) {
	case nil:
		return
	case *ast.DesugaredObject:
		f.visitObject(n, scope)
		return
	case *ast.Local:
		scope = bindLocals(n.Binds, scope)
	case *ast.Function:
		scope = &env{outer: scope, vars: map[ast.Identifier]thunk{}}
		for _, p := range n.Parameters {
			scope.vars[p.Name] = thunk{&parameterNode{parameter: p}, scope}
		}
	case *ast.Binary:
		if n.Op == ast.BopManifestEqual || n.Op == ast.BopManifestUnequal {
			f.compare(n.Left, n.Right, scope)
			f.compare(n.Right, n.Left, scope)
		}
	case *ast.Apply:
		f.visitCall(n, scope)
	}

	for _, child := range toolutils.Children(node) {
		f.visit(child, scope)
	}
}

func (f *comparisonFinder) visitObject(object *ast.DesugaredObject, outer *env) {
	inner := f.resolver.objectEnv(thunk{object, outer}, object)
	for _, field := range object.Fields {
		f.visit(field.Name, outer)
		f.visit(field.Body, inner)
	}
	for _, local := range object.Locals {
		f.visit(local.Body, inner)
	}
	for _, assertion := range object.Asserts {
		f.visit(assertion, inner)
	}
}

// visitCall takes std.member([a, b], x) as comparisons of x with a and b.
func (f *comparisonFinder) visitCall(call *ast.Apply, scope *env) {
	args := call.Arguments.Positional
	isSearch := standard(call) == "member" || standard(call) == "contains"
	if !isSearch || len(args) != 2 {
		return
	}

	if list, ok := args[0].Expr.(*ast.Array); ok {
		for _, item := range list.Elements {
			f.compare(args[1].Expr, item.Expr, scope)
		}
	}
}

func (f *comparisonFinder) compare(operand, constant ast.Node, scope *env) {
	if _, isField := constant.(*ast.Index); isField { // it may be overridden
		return
	}

	var c comparison
	c.Pos = syntax.Position(constant.Loc())
	c.Text = syntax.ReadString(f.resolve(constant, scope).node)
	if c.Text == "" {
		return
	}

	source := f.resolve(operand, scope)
	switch n := source.node.(type) {
	case *ast.Apply:
		if standard(n) == "extVar" && len(n.Arguments.Positional) == 1 {
			c.Input = syntax.ReadString(n.Arguments.Positional[0].Expr)
		}
	case *parameterNode:
		c.parameter = syntax.Position(&n.parameter.LocRange)
		isDefault := c.Text == syntax.ReadString(f.resolve(n.parameter.DefaultArg, source.env).node)
		if c.parameter.IsValid() && !isDefault {
			c.Input = string(n.parameter.Name)
		}
	}

	if c.Input != "" {
		f.found = append(f.found, c)
	}
}

// resolve returns the only expression that node can stand for, or the zero thunk.
func (f *comparisonFinder) resolve(node ast.Node, scope *env) thunk {
	f.resolver.steps = maxSteps - maxOperandSteps
	candidates := f.resolver.follow(thunk{node, scope}, 0)
	if f.resolver.steps >= maxSteps {
		clear(f.resolver.known) // it has partial answers
		return thunk{}
	}

	if len(candidates) != 1 {
		return thunk{}
	}
	return candidates[0]
}
