package expression

import (
	"maps"
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
)

// The steps of a Reference that are not field names.
const (
	// Each selects any item of a list or value of a map.
	Each = "[]"
	// Member precedes the left side of "in", which is a field name unless the right
	// side is a list.
	Member = "[in]"
)

// Reference is a field of a variable that an expression reads or tests for.
type Reference struct {
	Path         []string
	Line, Column int
	// Compared are the string literals that the field is compared with, if any.
	Compared []string
	// Kinds, if any, are the only values of the variable's field kind for which the
	// reference matters, as in: object.kind != "Pod" || has(object.spec.hostPID).
	Kinds []string
}

// ListReferences returns the fields of a variable that an expression names, also
// through optional selection and the variables of macros such as all and exists.
func ListReferences(text, variable string) ([]Reference, error) {
	env, err := base()
	if err != nil {
		return nil, err
	}
	parsed, issues := env.Parse(text)
	if err := problems(issues); err != nil {
		return nil, err
	}
	w := referenceWalker{source: parsed.NativeRep().SourceInfo()}
	w.visit(parsed.NativeRep().Expr(), bindings{variable: {{}}})
	return w.found, nil
}

// bindings has the paths that each variable may stand for.
type bindings map[string][][]string

type referenceWalker struct {
	source *ast.SourceInfo
	found  []Reference
	kinds  []string // for Reference.Kinds
}

// visit returns the paths that an expression may evaluate to.
func (w *referenceWalker) visit(e ast.Expr, scope bindings) [][]string {
	switch e.Kind() {
	case ast.IdentKind:
		return scope[e.AsIdent()]
	case ast.SelectKind:
		return w.record(e, w.visit(e.AsSelect().Operand(), scope), e.AsSelect().FieldName())
	case ast.CallKind:
		return w.visitCall(e, scope)
	case ast.ComprehensionKind:
		return w.visitLoop(e.AsComprehension(), scope)
	case ast.ListKind:
		for _, item := range e.AsList().Elements() {
			w.visit(item, scope)
		}
	case ast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			w.visit(entry.AsMapEntry().Value(), scope)
		}
	}
	return nil
}

func (w *referenceWalker) visitCall(e ast.Expr, scope bindings) [][]string {
	call := e.AsCall()
	args := call.Args()
	if call.IsMemberFunction() {
		args = append([]ast.Expr{call.Target()}, args...)
	}
	paths := make([][][]string, len(args))
	outer := w.kinds
	for i, arg := range args {
		if kinds := findOperandKinds(call.FunctionName(), args, i, scope); kinds != nil {
			w.kinds = kinds
		}
		paths[i], w.kinds = w.visit(arg, scope), outer
	}
	switch call.FunctionName() {
	case operators.Index, operators.OptIndex, operators.OptSelect:
		if name, ok := readString(args[1]); ok {
			return w.record(e, paths[0], name)
		}
		return extend(paths[0], Each)
	case operators.In, operators.Equals, operators.NotEquals:
		w.recordComparison(args[0], args[1], paths[0])
		if call.FunctionName() != operators.In {
			w.recordComparison(args[1], args[0], paths[1])
		} else if name, ok := readString(args[0]); ok {
			w.record(args[0], extend(paths[1], Member), name)
		}
	case operators.Conditional:
		return unite(paths[1:])
	case operators.Add, "orValue", "or", "value", "dyn":
		return unite(paths)
	}
	return nil
}

func (w *referenceWalker) visitLoop(loop ast.ComprehensionExpr, scope bindings) [][]string {
	over := w.visit(loop.IterRange(), scope)
	inner := maps.Clone(scope)
	inner[loop.AccuVar()], inner[loop.IterVar()] = w.visit(loop.AccuInit(), scope), extend(over, Each)
	if loop.HasIterVar2() {
		inner[loop.IterVar()], inner[loop.IterVar2()] = nil, extend(over, Each)
	}
	w.visit(loop.LoopStep(), inner)
	result := w.visit(loop.Result(), inner)
	if isFilter(loop) {
		return over
	}
	return result
}

// isFilter recognizes the expansion of filter: condition ? result + [item] : result.
func isFilter(loop ast.ComprehensionExpr) bool {
	step := loop.LoopStep().AsCall()
	if step.FunctionName() != operators.Conditional {
		return false
	}
	sum := step.Args()[1].AsCall()
	if sum.FunctionName() != operators.Add {
		return false
	}
	items := sum.Args()[1].AsList().Elements()
	return len(items) == 1 && items[0].AsIdent() == loop.IterVar()
}

func (w *referenceWalker) record(e ast.Expr, parents [][]string, name string) [][]string {
	paths := extend(parents, name)
	for _, path := range paths {
		w.add(e, Reference{Path: path})
	}
	return paths
}

// recordComparison notes the string, or list of strings, in e that a field is compared with.
func (w *referenceWalker) recordComparison(field, e ast.Expr, paths [][]string) {
	if field.Kind() != ast.SelectKind {
		return
	}
	var compared []string
	for _, item := range append([]ast.Expr{e}, e.AsList().Elements()...) {
		if text, ok := readString(item); ok {
			compared = append(compared, text)
		}
	}
	for _, path := range paths {
		if len(compared) > 0 {
			w.add(e, Reference{Path: path, Compared: compared})
		}
	}
}

func (w *referenceWalker) add(e ast.Expr, r Reference) {
	at := w.source.GetStartLocation(e.ID())
	r.Line, r.Column = max(at.Line(), 1), max(at.Column(), 0)+1
	r.Kinds = w.kinds
	w.found = append(w.found, r)
}

func readString(e ast.Expr) (string, bool) {
	text, ok := e.AsLiteral().(types.String)
	return string(text), ok
}

// maxAlternatives bounds the paths of one expression, which nested macros can multiply.
const maxAlternatives = 16

func unite(groups [][][]string) [][]string {
	all := slices.Concat(groups...)
	return all[:min(len(all), maxAlternatives)]
}

func extend(parents [][]string, step string) (paths [][]string) {
	for _, parent := range parents {
		paths = append(paths, append(slices.Clip(parent), step))
	}
	return paths
}
