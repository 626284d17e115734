package jsonnet

import (
	"bytes"
	"maps"
	"path"
	"slices"

	"github.com/google/go-jsonnet/ast"
	"github.com/google/go-jsonnet/toolutils"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// maxOperandSteps bounds the search for the input behind one operand.
const maxOperandSteps = 200

// comparison tests an external variable or a function's parameter against a constant, or uses
// it in a way that needs a type.
type comparison struct {
	lang.InputComparison
	// parameter is the position of the parameter, if it is one.
	parameter diag.Position
	// needs is the type that the input must have. It is "" for a comparison with a string.
	needs string
	// constant is the boolean or number that the input is compared with, if any.
	constant string
	// mayBeSentinel means that the constant may stand for an input that is not given.
	mayBeSentinel bool
}

// parameterNode stands for the unknown argument of a function.
type parameterNode struct {
	ast.LiteralNull
	parameter ast.Parameter
}

// findComparisons lists where the user's files compare an input with a constant string.
func (e *evaluation) findComparisons() (found []lang.InputComparison) {
	for _, use := range e.listInputUses() {
		if use.needs == "" {
			found = append(found, use.InputComparison)
		}
	}
	return found
}

// listInputUses returns the comparisons in the user's files that are about inputs.
func (e *evaluation) listInputUses() (found []comparison) {
	if len(e.inputs.text) == 0 || e.program.Tests {
		return nil
	}

	for _, file := range slices.Sorted(maps.Keys(e.files)) {
		for _, c := range e.kept.listComparisons(file) {
			isArgument := slices.ContainsFunc(e.parameters, func(p ast.Parameter) bool { return syntax.Position(&p.LocRange) == c.parameter })
			if isArgument || !c.parameter.IsValid() {
				found = append(found, c)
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
	source := k.importer.contents[file].data
	if mayReceiveInputs(file, source) {
		finder.calls = maxCallsPerFile
	}
	if finder.calls > 0 || mayCompare(source) {
		if node, _, err := k.vm.ImportAST("", file); err == nil {
			finder.visit(node, nil)
		}
	}

	k.comparisons[file] = finder.found
	return finder.found
}

// mayReceiveInputs reports whether a file may be a program with parameters, or may read
// external variables.
func mayReceiveInputs(file string, source []byte) bool {
	isFunction := path.Ext(file) == ".jsonnet" && bytes.Contains(source, []byte("function"))
	return isFunction || bytes.Contains(source, []byte("extVar"))
}

// mayCompare saves parsing the files that have no comparison.
func mayCompare(source []byte) bool {
	words := []string{"==", "!=", "std.member", "std.contains"}
	return slices.ContainsFunc(words, func(word string) bool { return bytes.Contains(source, []byte(word)) })
}

type comparisonFinder struct {
	resolver *resolver
	found    []comparison
	// calls is how many more calls may be followed, and depth how many are being followed.
	calls, depth int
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
		f.visitOperands(n, scope)
	case *ast.Conditional:
		f.require(n.Cond, booleanType, scope)
	case *ast.Unary:
		if n.Op == ast.UopNot {
			f.require(n.Expr, booleanType, scope)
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
	if standard(call) == "" {
		f.followCall(call, scope)
	}
	if slices.Contains(typeTests, standard(call)) && len(args) == 1 {
		f.require(args[0].Expr, anyType, scope)
	}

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

	value := f.resolve(constant, scope).node
	text := syntax.ReadString(value)
	literal, typeName := readConstant(value)
	if text == "" && literal == "" {
		return
	}

	c, defaultValue := f.findInput(operand, scope)
	if c.Input == "" {
		return
	}

	defaultLiteral, _ := readConstant(defaultValue)
	c.Pos = syntax.Position(constant.Loc())
	c.Text = text
	c.constant = literal
	c.needs = typeName
	c.mayBeSentinel = literal == defaultLiteral || (f.depth > 0 && (literal == "false" || literal == "0"))

	// A function may serve other callers too, so its strings say nothing about environments.
	if text != "" && (f.depth > 0 || text == syntax.ReadString(defaultValue)) {
		c.needs = anyType
	}
	f.found = append(f.found, c)
}

// findInput returns the input that an operand stands for, if any, and its default.
func (f *comparisonFinder) findInput(operand ast.Node, scope *env) (c comparison, defaultValue ast.Node) {
	source := f.resolve(operand, scope)
	switch n := source.node.(type) {
	case *ast.Apply:
		if standard(n) == "extVar" && len(n.Arguments.Positional) == 1 {
			c.Input = syntax.ReadString(n.Arguments.Positional[0].Expr)
		}
	case *parameterNode:
		c.parameter = syntax.Position(&n.parameter.LocRange)
		if c.parameter.IsValid() {
			c.Input = string(n.parameter.Name)
			defaultValue = f.resolve(n.parameter.DefaultArg, source.env).node
		}
	}
	return c, defaultValue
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
