package jsonnet

import (
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// locateSetting returns where the value at a path in spec is written, if it comes from
// writ.environment. The syntax does not tell which environment is selected, so the value
// must be the one that message rejects.
func (r *resolver) locateSetting(spec thunk, path, message string) diag.Position {
	fields := []field{{body: spec}}
	isSetting := false
	for {
		for _, f := range slices.Clone(fields) {
			if settings := r.listSettings(f.body); len(settings) > 0 {
				fields = settings
				isSetting = true
			}
		}
		if path == "" {
			break
		}
		fields, path = r.descendEach(fields, path)
	}

	_, rejected, hasValue := strings.Cut(message, ", not ")
	for _, f := range fields {
		isWrong := unknownField.MatchString(message) || hasValue && isLiteralOf(f.body.node, rejected)
		if isSetting && isWrong && own(f.loc) {
			return syntax.Position(&f.loc)
		}
	}
	return diag.Position{}
}

// descendEach is descend for alternatives, of which none overrides another.
func (r *resolver) descendEach(fields []field, path string) (found []field, rest string) {
	for _, f := range fields {
		if inner, after := r.descend(r.follow(f.body, 0), path); len(inner) > 0 {
			found = append(found, inner...)
			rest = after
		}
	}
	return found, rest
}

// listSettings returns the overrides and the default of the setting that t selects.
func (r *resolver) listSettings(t thunk) (settings []field) {
	index, ok := t.node.(*ast.Index)
	if !ok {
		return nil
	}
	name := syntax.ReadString(index.Index)
	target := r.follow(thunk{index.Target, t.env}, 0)

	for _, call := range slices.Clone(*r.calls) {
		all := r.follow(call.arguments.vars["all"], 0)
		if len(all) == 0 || !slices.Contains(target, all[0]) {
			continue
		}

		of := r.follow(call.arguments.vars["of"], 0)
		environments, _, _ := listDeclarations(of)
		for _, environment := range environments {
			settings = append(settings, r.fields(r.followField(of, environment), name)...)
		}
		settings = append(settings, r.fields(all, name)...)
	}
	return settings
}

// isLiteralOf reports whether node may have the JSON value that text starts with.
func isLiteralOf(node ast.Node, text string) bool {
	word, _, _ := strings.Cut(text, ";")
	switch n := node.(type) {
	case *ast.LiteralString:
		return strings.HasPrefix(text, strconv.Quote(n.Value))
	case *ast.LiteralNumber:
		return word == n.OriginalString
	case *ast.Unary:
		magnitude, isNegative := strings.CutPrefix(text, "-")
		return isNegative && isLiteralOf(n.Expr, magnitude)
	case *ast.LiteralBoolean:
		return word == strconv.FormatBool(n.Value)
	case *ast.LiteralNull:
		return word == "null"
	case *ast.Array:
		return strings.HasPrefix(text, "[")
	case *ast.DesugaredObject:
		return strings.HasPrefix(text, "{")
	}
	return false
}
