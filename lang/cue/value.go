package cue

import (
	"cmp"
	"encoding/base64"
	"errors"
	"math/big"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// export converts a valid, concrete value. Around is the position of what the
// value is in; a value that only the library wrote takes it, because that is
// where the user asked for it.
func export(v cue.Value, around diag.Position) (lang.Value, error) {
	v, _ = v.Default()
	e := exporter{}
	return e.value(v, around, 0)
}

// exporter converts the value of one program.
type exporter struct {
	// window shows what parts goes through. It has a vertex of its own.
	window cue.Value
}

// value converts a value that is its own default.
func (e *exporter) value(v cue.Value, around diag.Position, depth int) (lang.Value, error) {
	kind := v.Kind()
	out := lang.Value{Pos: place(v, around)}
	fail := func(message string) (lang.Value, error) {
		return lang.Value{}, diag.List{{Code: "CUE010", Pos: out.Pos, Message: message}}
	}
	if depth > lang.MaxDepth {
		return fail("lists and objects are nested too deeply")
	}
	var err error
	switch kind {
	case cue.NullKind:
	case cue.BoolKind:
		var b bool
		b, err = v.Bool()
		out.Kind, out.Text = lang.Bool, "false"
		if b {
			out.Text = "true"
		}
	case cue.IntKind, cue.FloatKind:
		out.Kind = lang.Number
		out.Text, err = number(v)
	case cue.StringKind:
		out.Kind = lang.String
		out.Text, err = v.String()
	case cue.BytesKind:
		// As JSON has it, and Kubernetes Secrets want it.
		var b []byte
		b, err = v.Bytes()
		out.Kind, out.Text = lang.String, base64.StdEncoding.EncodeToString(b)
		out.IsBytes = true
	case cue.ListKind:
		out.Kind = lang.List
		out.Items, err = e.items(v, out.Pos, depth)
	case cue.StructKind:
		out.Kind = lang.Object
		out.Fields, err = e.fields(v, out.Pos, depth)
	default:
		return fail("the value is not concrete: " + v.IncompleteKind().String())
	}
	if err == nil {
		return out, nil
	}
	if _, ok := err.(diag.List); ok {
		return lang.Value{}, err
	}
	return fail(err.Error())
}

func number(v cue.Value) (string, error) {
	var mantissa big.Int
	exponent, err := v.MantExp(&mantissa)
	if err != nil {
		return "", err
	}
	negative := mantissa.Sign() < 0
	return lang.FormatDecimal(negative, mantissa.Abs(&mantissa).String(), exponent)
}

func (e *exporter) items(v cue.Value, pos diag.Position, depth int) ([]lang.Value, error) {
	items := make([]lang.Value, 0, countArcs(v))
	for part, item := range e.parts(v) {
		if !part.item {
			continue
		}
		value, err := e.value(item, pos, depth+1)
		if err != nil {
			return nil, inside(lang.JoinIndex("", len(items)), err)
		}
		items = append(items, value)
	}
	return items, nil
}

func (e *exporter) fields(v cue.Value, pos diag.Position, depth int) ([]lang.Field, error) {
	fields := make([]lang.Field, 0, countArcs(v))
	for part, field := range e.parts(v) {
		if part.item {
			continue
		}
		value, err := e.value(field, cmp.Or(part.key, pos), depth+1)
		if err != nil {
			return nil, inside(lang.JoinField("", part.name), err)
		}
		fields = append(fields, lang.Field{Name: part.name, Pos: cmp.Or(part.key, value.Pos), Value: value})
	}
	lang.SortFields(fields)
	return fields, nil
}

// part is an element of a list, or a field and where its label is.
type part struct {
	item bool
	name string
	key  diag.Position
}

// inside puts the path of what a value is in before those of what is wrong with it.
func inside(path string, err error) error {
	if l, ok := errors.AsType[diag.List](err); ok {
		for i := range l {
			l[i].Path = path + l[i].Path
		}
	}
	return err
}

// place finds where a value was written: the literal or expression that made it,
// else where the field that holds it was declared.
func place(v cue.Value, around diag.Position) diag.Position {
	first := diag.Position{} // in somebody else's file
	own := func(p diag.Position) bool {
		if !first.IsValid() {
			first = p
		}
		return p.IsValid() && !foreign(p.File)
	}
	conjunct := func() diag.Position {
		for n := range listExpressions(v) {
			if own(position(n.Pos())) {
				return position(n.Pos())
			}
		}
		return diag.Position{}
	}
	if f, ok := v.Source().(*ast.Field); ok && f.Value != nil {
		if p := position(f.Value.Pos()); own(p) {
			return p
		}
	}
	// An object or list is of all places together. What is written out was unified
	// before what is referred to, so the first one is the nearest to the user.
	if v.IncompleteKind()&(cue.StructKind|cue.ListKind) != 0 {
		if p := conjunct(); p.IsValid() {
			return p
		}
	}
	if p := position(v.Pos()); own(p) {
		return p
	}
	// A constant of a schema, such as #PullAlways, is where it was asked for.
	if p := conjunct(); p.IsValid() {
		return p
	}

	// CUE shares or copies a scalar that the library refers to, depending on the order of
	// evaluation. A copy still knows its literal.
	if n := findScalarSource(v); n != nil && own(position(n.Pos())) {
		return position(n.Pos())
	}

	if around.Line > 0 || !first.IsValid() {
		return around
	}
	return first
}

// foreign reports whether a file is not the user's to change: one of the library, or
// of another module, generated or copied to where CUE looks for it.
func foreign(file string) bool {
	if lang.IsLibrary(file) {
		return true
	}
	file = "/" + file
	return strings.Contains(file, "/cue.mod/gen/") || strings.Contains(file, "/cue.mod/pkg/") || strings.Contains(file, "/mod/extract/")
}

// keyPlace is the position of the label that declares a field, where CUE knows
// a single one, else that of the value.
func keyPlace(v cue.Value, value diag.Position) diag.Position { return cmp.Or(labelPlace(v), value) }

func labelPlace(v cue.Value) diag.Position {
	if f, ok := v.Source().(*ast.Field); ok {
		if p := position(f.Label.Pos()); p.IsValid() && !foreign(p.File) {
			return p
		}
	}
	return diag.Position{}
}
