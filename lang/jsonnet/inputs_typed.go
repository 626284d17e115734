package jsonnet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// Bounds on following an input into the functions that it is passed to.
const (
	maxCallDepth    = 4
	maxCallsPerFile = 200
)

// The types that a use of an input can need.
const (
	booleanType = "boolean"
	numberType  = "number"
	// anyType marks a use that shows that the program expects a string too.
	anyType = "any"
)

// typeTests are the functions of std with which a program accepts several types.
var typeTests = []string{"type", "isString", "isBoolean", "isNumber"}

// findMistypedInputs reports the string inputs that the program takes for booleans or numbers.
func (e *evaluation) findMistypedInputs() (missed []lang.MissedInput) {
	for _, use := range e.listMistypedUses() {
		value := e.inputs.text[use.Input]
		if spellsType(value, use.needs) && (!use.mayBeSentinel || value == use.constant) {
			missed = append(missed, lang.DescribeMistypedInput(use.Input, use.Pos, use.describe(), use.suggestFix(value)))
		}
	}
	return missed
}

// spellsType reports whether a string looks like a boolean or a number.
func spellsType(value, typeName string) bool {
	if typeName == booleanType {
		return strings.EqualFold(value, "true") || strings.EqualFold(value, "false")
	}

	_, err := strconv.ParseFloat(value, 64)
	return err == nil
}

// explainMistypedInput gives a type error the fix, if a string input is used on its line.
func (e *evaluation) explainMistypedInput(d *diag.Diagnostic) {
	if d.Hint != "" || !strings.Contains(d.Message, "type string") {
		return
	}

	for _, use := range e.listMistypedUses() {
		if use.constant == "" && use.Pos.File == d.Pos.File && use.Pos.Line == d.Pos.Line {
			d.Hint = "the input " + strconv.Quote(use.Input) + " is a string: " + use.suggestFix(e.inputs.text[use.Input])
		}
	}
}

func (e *evaluation) listMistypedUses() []comparison {
	uses := e.listInputUses()
	acceptsString := map[string]bool{}
	for _, use := range uses {
		if use.needs == anyType || use.needs == "" {
			acceptsString[use.Input] = true
		}
	}

	return slices.DeleteFunc(uses, func(use comparison) bool {
		_, isGiven := e.inputs.text[use.Input]
		_, isCode := e.inputs.code[use.Input]
		return !isGiven || isCode || acceptsString[use.Input]
	})
}

func (c comparison) describe() string {
	if c.constant != "" {
		return "so it never equals " + c.constant
	}
	return "but is used as a " + c.needs
}

// suggestFix repeats the input's value only if it is a boolean. Any other value may be secret.
func (c comparison) suggestFix(value string) string {
	if c.needs != booleanType {
		return "write " + c.Input + `: {code: "NUMBER"} in writ.yaml, or convert it with std.parseInt`
	}

	code := "BOOLEAN"
	if spellsType(value, booleanType) {
		code = strings.ToLower(value)
	}
	return fmt.Sprintf("write %s: {code: %q} in writ.yaml, or compare with the string %q", c.Input, code, cmp.Or(c.constant, "true"))
}

// visitOperands records the types that the operands of a binary operator need.
func (f *comparisonFinder) visitOperands(n *ast.Binary, scope *env) {
	for _, pair := range [][2]ast.Node{{n.Left, n.Right}, {n.Right, n.Left}} {
		operand, other := pair[0], pair[1]
		_, otherIsNumber := other.(*ast.LiteralNumber)

		switch n.Op {
		case ast.BopManifestEqual, ast.BopManifestUnequal:
			f.compare(operand, other, scope)
		case ast.BopAnd, ast.BopOr:
			f.require(operand, booleanType, scope)
		case ast.BopMinus, ast.BopMult, ast.BopDiv:
			f.require(operand, numberType, scope)
		case ast.BopPlus, ast.BopGreater, ast.BopGreaterEq, ast.BopLess, ast.BopLessEq:
			if otherIsNumber {
				f.require(operand, numberType, scope)
			}
		}
	}
}

// require records that an operand needs a type, if the operand is an input.
func (f *comparisonFinder) require(operand ast.Node, needs string, scope *env) {
	if c, _ := f.findInput(operand, scope); c.Input != "" {
		c.Pos = syntax.Position(operand.Loc())
		c.needs = needs
		f.found = append(f.found, c)
	}
}

// followCall visits the body of a function that gets an input, alone or in an object.
func (f *comparisonFinder) followCall(call *ast.Apply, scope *env) {
	if f.calls == 0 || f.depth >= maxCallDepth || !f.passesInput(call, scope) {
		return
	}

	target := f.resolve(call.Target, scope)
	function, ok := target.node.(*ast.Function)
	if !ok || !lang.CoverFile(function.Body.Loc().FileName) {
		return
	}

	f.calls--
	f.depth++
	f.visit(function.Body, arguments(function, target.env, call.Arguments, scope))
	f.depth--
}

func (f *comparisonFinder) passesInput(call *ast.Apply, scope *env) bool {
	var values []ast.Node
	for _, a := range call.Arguments.Positional {
		values = append(values, a.Expr)
	}
	for _, a := range call.Arguments.Named {
		values = append(values, a.Arg)
	}

	isInput := func(value ast.Node, scope *env) bool {
		c, _ := f.findInput(value, scope)
		return c.Input != ""
	}
	return slices.ContainsFunc(values, func(value ast.Node) bool {
		source := f.resolve(value, scope)
		object, ok := source.node.(*ast.DesugaredObject)
		if !ok {
			return isInput(value, scope)
		}

		inner := f.resolver.objectEnv(source, object)
		return slices.ContainsFunc(object.Fields, func(field ast.DesugaredObjectField) bool { return isInput(field.Body, inner) })
	})
}

// readConstant returns the text and the type of a boolean or a number.
func readConstant(node ast.Node) (text, typeName string) {
	switch n := node.(type) {
	case *ast.LiteralBoolean:
		return strconv.FormatBool(n.Value), booleanType
	case *ast.LiteralNumber:
		return n.OriginalString, numberType
	}
	return "", ""
}

// listUnusedParameters returns the parameters of a program to which nothing refers, not even
// as external variables.
func (s *surveyor) listUnusedParameters(node ast.Node) []string {
	if local, ok := node.(*ast.Local); ok {
		return s.listUnusedParameters(local.Body)
	}

	function, ok := node.(*ast.Function)
	if !ok || s.any {
		return nil
	}

	used := slices.Clone(function.Body.FreeVariables())
	for _, p := range function.Parameters {
		if p.DefaultArg != nil {
			used = append(used, p.DefaultArg.FreeVariables()...)
		}
	}

	unused := map[string]bool{}
	for _, p := range function.Parameters {
		if _, isExternal := s.external[string(p.Name)]; !isExternal && !slices.Contains(used, p.Name) {
			unused[string(p.Name)] = true
		}
	}
	return slices.Sorted(maps.Keys(unused))
}
