package cue

import (
	"slices"
	"strings"

	"cuelang.org/go/cue"
	cueerrors "cuelang.org/go/cue/errors"

	"github.com/writ-dev/writ/lang/diag"
)

// This file replaces the errors of a failed disjunction with those of the alternative
// that the user meant.

// maxExpansions bounds how deeply references and nested disjunctions are followed.
const maxExpansions = 16

// located is an error of CUE and the place in the program's value that it is about.
type located struct {
	cueError
	path []string
	// value is the value at path[:depth]. Below a disjunction it is the selected alternative.
	value vertex
	depth int
	// given is where the field is written that a selected alternative rejects.
	given diag.Position
}

type cueError = cueerrors.Error

// Path satisfies cueerrors.Error.
func (e located) Path() []string { return e.path }

func (e located) Unwrap() error { return cueerrors.Unwrap(e.cueError) }

// findVertex returns the value that the error is about, or the one up levels around it.
func (e located) findVertex(up int) (vertex, bool) {
	if e.value.node == nil || len(e.path)-up < e.depth {
		return vertex{}, false
	}
	return e.value.findPath(e.path[e.depth : len(e.path)-up])
}

// locateErrors lists the errors in v, which may be the zero value.
func (l *loader) locateErrors(err error, v cue.Value) (all []located) {
	var root vertex
	if findNode(v) != nil {
		root = newVertex(v)
	}

	for _, e := range cueerrors.Errors(err) {
		all = append(all, located{cueError: e, path: e.Path(), value: root})
	}
	return l.narrowDisjunctions(all, maxExpansions)
}

func (l *loader) narrowDisjunctions(all []located, limit int) []located {
	if limit == 0 {
		return all
	}

	var narrowed []located
	for _, e := range slices.Clone(all) {
		isInside := func(other located) bool { return hasPrefix(other.path, e.path) }
		if !l.isFailedDisjunction(e) || !slices.ContainsFunc(all, isInside) {
			continue
		}
		if intended := listIntendedErrors(e); len(intended) > 0 {
			all = slices.DeleteFunc(all, isInside)
			narrowed = append(narrowed, l.narrowDisjunctions(intended, limit-1)...)
		}
	}
	return append(narrowed, all...)
}

func hasPrefix(path, prefix []string) bool {
	return len(path) >= len(prefix) && slices.Equal(path[:len(prefix)], prefix)
}

func (l *loader) isFailedDisjunction(e located) bool {
	if format, _ := e.Msg(); strings.Contains(format, "empty disjunction") {
		return true
	}
	_, isAlternative := l.findRaise(e)
	return isAlternative
}

// listIntendedErrors returns nothing unless one alternative fits better than all others.
func listIntendedErrors(e located) (intended []located) {
	failed, ok := e.findVertex(0)
	if !ok {
		return nil
	}

	var data cue.Value
	var disjunctions [][]cue.Value
	for _, conjunct := range splitOperands(failed.toValue(), cue.AndOp, maxExpansions) {
		if alternatives := splitOperands(conjunct, cue.OrOp, maxExpansions); len(alternatives) > 1 {
			disjunctions = append(disjunctions, alternatives)
		} else {
			data = data.Unify(conjunct)
		}
	}
	if len(disjunctions) == 0 || data.IncompleteKind() != cue.StructKind && data.IncompleteKind() != cue.ListKind {
		return nil
	}

	selected := data
	for _, alternatives := range disjunctions {
		best, ok := selectAlternative(alternatives, data)
		if !ok {
			return nil
		}
		selected = selected.Unify(best)
	}

	own := measureDepth(selected)
	for _, inner := range cueerrors.Errors(selected.Validate()) {
		if len(inner.Path()) < own {
			return nil
		}

		relative := inner.Path()[own:]
		next := located{cueError: inner, path: slices.Concat(e.path, relative), value: newVertex(selected), depth: len(e.path)}
		if field, ok := newVertex(data).findPath(relative); ok {
			next.given = field.findUserPosition()
		}
		intended = append(intended, next)
	}
	return intended
}

// splitOperands flattens the uses of an operator in v, also behind references.
func splitOperands(v cue.Value, operator cue.Op, limit int) (operands []cue.Value) {
	op, args := v.Expr()
	if op != operator {
		op, args = cue.Dereference(v).Expr()
	}
	if op != operator || limit == 0 {
		return []cue.Value{v}
	}

	for _, arg := range args {
		operands = append(operands, splitOperands(arg, operator, limit-1)...)
	}
	return operands
}

// selectAlternative returns the alternative of data's kind with the only highest score.
func selectAlternative(alternatives []cue.Value, data cue.Value) (best cue.Value, isUnique bool) {
	bestScore := 0
	for _, alternative := range alternatives {
		if alternative.IncompleteKind()&data.IncompleteKind() == 0 {
			continue
		}

		switch score := scoreAlternative(alternative, data); {
		case !best.Exists() || score > bestScore:
			best = alternative
			bestScore = score
			isUnique = true
		case score == bestScore:
			isUnique = false
		}
	}
	return best, isUnique
}

// The evidence that a field gives for an alternative. A constant, such as type: "link",
// outweighs the names of the other fields.
const (
	scoreSimilarName = 1
	scoreName        = 2
	scoreConstant    = 1000
)

func scoreAlternative(alternative, data cue.Value) (score int) {
	schema := newVertex(alternative)
	for field := range newVertex(data).children() {
		if !field.isData() {
			continue
		}

		declared, ok := schema.findChild(field.name())
		if !ok {
			if findNearestField(schema, field.name()) != "" {
				score += scoreSimilarName
			}
			continue
		}

		switch want := declared.toValue(); {
		case want.Kind()&scalarKinds == 0:
			score += scoreName
		case want.Unify(field.toValue()).Err() == nil:
			score += scoreConstant
		default:
			score -= scoreConstant
		}
	}
	return score
}

const scalarKinds = cue.NullKind | cue.BoolKind | cue.NumberKind | cue.StringKind | cue.BytesKind
