package jsonnet

import (
	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// meter lists the expressions that coverage counts. The engine sets their flags.
type meter struct {
	points  []point
	files   []string
	machine *engine.Machine
}

type point struct {
	lang.Point
	file string
	node ast.Node
}

// newMeter lists the points of those files that count.
func newMeter(vm *jsonnet.VM, files map[string]bool) *meter {
	m := &meter{}
	for name := range files {
		if !lang.CoverFile(name) {
			continue
		}
		if node, _, err := vm.ImportAST("", name); err == nil {
			m.files = append(m.files, name)
			m.walk(node)
		}
	}
	return m
}

// Points are the parts of a file that coverage counts, none of them used.
func Points(file string, src []byte) ([]lang.Point, error) {
	node, err := parseAlone(file, src)
	if err != nil {
		return nil, err
	}
	var m meter
	m.walk(node)
	var all []lang.Point
	for _, p := range m.points {
		all = append(all, p.Point)
	}
	return all, nil
}

// flags is engine.Options.Covered.
func (m *meter) flags() map[ast.Node]*bool {
	all := make(map[ast.Node]*bool, len(m.points))
	for i := range m.points {
		all[m.points[i].node] = &m.points[i].Hit
	}
	return all
}

// coverage is what was evaluated so far.
func (m *meter) coverage() lang.Coverage {
	var all lang.Coverage
	byFile := map[string][]lang.Point{}
	for _, name := range m.files {
		byFile[name] = nil
	}
	for _, p := range m.points {
		byFile[p.file] = append(byFile[p.file], p.Point)
	}
	for name, points := range byFile {
		all = append(all, lang.FileCoverage{File: name, Points: points})
	}
	return lang.Coverage(nil).Merge(all)
}

// watch counts an expression that is written at loc.
func (m *meter) watch(kind lang.PointKind, node ast.Node, loc ast.LocationRange) {
	if !loc.IsSet() || node == nil {
		return
	}
	m.points = append(m.points, point{
		Kind: kind,
		Line: loc.Begin.Line, Column: max(loc.Begin.Column, 1),
		EndLine: loc.End.Line, EndColumn: max(loc.End.Column, 1),
		file: loc.FileName, node: node,
	})
}

// operands are the operators that may not evaluate their right side.
var operands = map[ast.BinaryOp]lang.PointKind{ast.BopAnd: lang.PointAnd, ast.BopOr: lang.PointOr}

// walk watches the parts inside of a desugared expression, inner ones first.
func (m *meter) walk(node ast.Node) {
	switch n := node.(type) {
	case *ast.Apply:
		m.call(n)
	case *ast.Array:
		for i := range n.Elements {
			m.walk(n.Elements[i].Expr)
		}
	case *ast.Binary:
		m.walk(n.Left)
		m.walk(n.Right)
		if kind := operands[n.Op]; kind != "" && n.Loc().IsSet() {
			m.watch(kind, n.Right, syntax.Locate(n.Right))
		}
	case *ast.Conditional:
		m.conditional(n)
	case *ast.DesugaredObject:
		m.object(n, lang.PointField)
	case *ast.Error:
		m.walk(n.Expr)
	case *ast.Function:
		m.function(n)
	case *ast.Index:
		m.walk(n.Target)
		m.walk(n.Index)
	case *ast.InSuper:
		m.walk(n.Index)
	case *ast.Local:
		m.binds(n.Binds)
		m.walk(n.Body)
	case *ast.SuperIndex:
		m.walk(n.Index)
	case *ast.Unary:
		m.walk(n.Expr)
	}
}

func (m *meter) binds(binds ast.LocalBinds) {
	for i := range binds {
		m.walk(binds[i].Body)
	}
}

func (m *meter) function(n *ast.Function) {
	for i := range n.Parameters {
		if n.Parameters[i].DefaultArg != nil {
			m.walk(n.Parameters[i].DefaultArg)
		}
	}
	m.walk(n.Body)
	m.watch(lang.PointFunction, n.Body, syntax.Locate(n.Body))
}

// conditional watches the branches of an "if". Conditionals without a place
// are asserts, whose message is not a branch.
func (m *meter) conditional(n *ast.Conditional) {
	m.walk(n.Cond)
	m.walk(n.BranchTrue)
	m.walk(n.BranchFalse)
	if !n.Loc().IsSet() {
		return
	}
	m.watch(lang.PointThen, n.BranchTrue, syntax.Locate(n.BranchTrue))
	otherwise := syntax.Locate(n.BranchFalse)
	if !otherwise.IsSet() {
		// There is no "else"; the "if" stands for it.
		otherwise = *n.Loc()
		otherwise.End = ast.Location{Line: otherwise.Begin.Line, Column: otherwise.Begin.Column + len("if")}
	}
	m.watch(lang.PointElse, n.BranchFalse, otherwise)
}

// object watches the fields of an object. Its asserts look like conditionals.
func (m *meter) object(n *ast.DesugaredObject, kind lang.PointKind) {
	for i := range n.Asserts {
		if assert, ok := n.Asserts[i].(*ast.Conditional); ok {
			m.walk(assert.Cond)
			m.walk(assert.BranchFalse)
		}
	}
	m.binds(n.Locals)
	for i := range n.Fields {
		f := &n.Fields[i]
		m.walk(f.Name)
		m.walk(f.Body)
		m.watch(kind, f.Body, f.LocRange)
	}
}

// call watches a call, or the comprehension that it stands for.
func (m *meter) call(n *ast.Apply) {
	arguments := n.Arguments.Positional
	switch name := standard(n); {
	case name == "$flatMapArray" && len(arguments) == 2:
		m.comprehension(n, false)
		return
	case name == "$objectFlatMerge" && len(arguments) == 1:
		if list, ok := arguments[0].Expr.(*ast.Apply); ok && standard(list) == "$flatMapArray" {
			m.comprehension(list, true)
			return
		}
	}
	m.walk(n.Target)
	for i := range arguments {
		m.walk(arguments[i].Expr)
	}
	for i := range n.Arguments.Named {
		m.walk(n.Arguments.Named[i].Arg)
	}
}

// comprehension watches one "for" of a comprehension of a list or an object. It
// is a function of the variable, which gives a list of one body, or another
// "for", behind the conditions if there are any; and the list to go through.
func (m *meter) comprehension(n *ast.Apply, object bool) {
	arguments := n.Arguments.Positional
	m.walk(arguments[1].Expr)
	f, ok := arguments[0].Expr.(*ast.Function)
	if !ok {
		m.walk(arguments[0].Expr)
		return
	}
	inside := f.Body
	if c, ok := inside.(*ast.Conditional); ok && !c.Loc().IsSet() {
		m.walk(c.Cond)
		inside = c.BranchTrue
	}
	switch x := inside.(type) {
	case *ast.Apply:
		m.comprehension(x, object)
	case *ast.Array:
		body := x.Elements[0].Expr
		if o, ok := body.(*ast.DesugaredObject); ok && object {
			m.object(o, lang.PointBody)
			return
		}
		m.walk(body)
		m.watch(lang.PointBody, body, syntax.Locate(body))
	}
}
