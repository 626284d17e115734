package engine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// maxExplainDepth bounds how far back a value is followed.
const maxExplainDepth = 60

// explainer writes the steps of an explanation.
type explainer struct {
	*Machine
	want  lang.Value
	steps []lang.Step
	gap   string
	// calls and choices are those that are told already, and seen the origins
	// whose own origin is.
	calls   map[*callSite]bool
	choices map[*ast.Conditional]bool
	seen    map[*origin]bool
}

func (w *explainer) add(s lang.Step) {
	if len(w.steps) >= lang.MaxExplainSteps {
		w.gap = "further steps are omitted"
		return
	}
	w.steps = append(w.steps, s)
}

// origin tells one step, and those that led to it.
func (w *explainer) origin(o *origin, depth int, effect lang.Effect) {
	switch {
	case o == nil:
		return
	case depth > maxExplainDepth:
		w.gap = "the trace depth limit was reached"
		return
	case o.choice != nil:
		w.choice(o, depth, effect)
		return
	case !o.pos.IsValid() && o.kind != lang.StepInput:
		w.behind(o, depth, effect)
		return
	}
	s := lang.Step{Depth: depth, Kind: o.kind, Effect: effect, Pos: o.pos, Name: o.name, Note: o.note}
	w.show(&s, o.value)
	w.add(s)
	if w.seen[o] {
		return
	}
	w.seen[o] = true
	w.inside(o.call, depth+1)
	w.named(o, depth+1)
	if o.key != nil && !lang.IsLibrary(o.pos.File) {
		w.origin(o.key, depth+1, lang.Decides)
	}
	w.sources(o, depth+1)
	if o.field != nil {
		for _, f := range o.field.listOverridden() {
			w.overridden(f, nil, depth, "")
		}
	}
}

// behind tells what is behind a step without a place.
func (w *explainer) behind(o *origin, depth int, effect lang.Effect) {
	if w.seen[o] {
		return
	}
	w.seen[o] = true
	if o.uses {
		effect = lang.Uses
	}
	for _, f := range o.from {
		if !o.uses || !writtenOut(f) {
			w.origin(f, depth, effect)
		}
	}
}

// writtenOut reports whether an origin is a plain value in the source.
func writtenOut(o *origin) bool {
	_, isList := o.value.data.(*array)
	return o.kind == lang.StepLiteral && !isList
}

// sources tells where the value of a step comes from.
func (w *explainer) sources(o *origin, depth int) {
	effect := lang.Gives
	if o.uses {
		effect = lang.Uses
	}
	for _, f := range o.from {
		switch {
		case f.pos == o.pos && f.kind == lang.StepLiteral || o.uses && inLine(f, o):
			// The step has said it.
		case f.pos == o.pos && f.kind == lang.StepObject && f.choice == nil:
			w.sources(f, depth)
		default:
			w.origin(f, depth, effect)
		}
	}
}

// inLine reports whether an operand is a plain value in the line of the step
// that uses it.
func inLine(f, of *origin) bool {
	if f.kind == lang.StepArgument || f.kind == lang.StepElement {
		if len(f.from) != 1 || f.from[0].pos != f.pos {
			return false
		}
		return writtenOut(f.from[0]) && f.pos.File == of.pos.File && f.pos.Line == of.pos.Line
	}
	return writtenOut(f)
}

// choice tells what an "if" let through, and after its first step the "if".
func (w *explainer) choice(o *origin, depth int, effect lang.Effect) {
	first := len(w.steps)
	for _, f := range o.from {
		w.origin(f, depth, effect)
	}
	if len(w.steps) == first || w.choices[o.choice.node] {
		return
	}
	w.choices[o.choice.node] = true
	rest := slices.Clone(w.steps[first+1:])
	w.steps = w.steps[:first+1]
	loc := syntax.Locate(o.choice.node.Cond)
	s := lang.Step{Depth: depth + 1, Kind: lang.StepCondition, Effect: lang.Decides, Pos: cmp.Or(syntax.Position(&loc), syntax.Position(o.choice.node.Loc()))}
	if !s.Pos.IsValid() {
		w.steps = append(w.steps, rest...)
		return // it is of std
	}
	s.ShowText("if " + syntax.Text(&loc))
	if !o.choice.holds {
		s.Note = "the condition is false"
	}
	w.add(s)
	// What a condition of the library looks at is the library's affair.
	if c := o.choice.cond; c != nil && !lang.IsLibrary(s.Pos.File) {
		if c.uses {
			w.sources(c, depth+2)
		} else {
			w.origin(c, depth+2, lang.Uses)
		}
	}
	w.steps = append(w.steps, rest...)
}

// inside tells the calls that a step is inside of, the innermost first.
func (w *explainer) inside(c *callSite, depth int) {
	for ; c != nil && !w.calls[c]; c = c.outer {
		w.calls[c] = true
		if pos := c.position(); pos.IsValid() {
			w.add(lang.Step{Depth: depth, Kind: c.kind, Effect: lang.Decides, Pos: pos, Name: c.name})
		}
	}
}

// named tells the expression that gave a field its name, or would have left it
// out.
func (w *explainer) named(o *origin, depth int) {
	if o.field == nil {
		return
	}
	name := o.field.member().field.node.Name
	if _, isLiteral := name.(*ast.LiteralString); isLiteral {
		return
	}
	loc := syntax.Locate(name)
	if pos := syntax.Position(&loc); pos.IsValid() {
		s := lang.Step{Depth: depth, Kind: lang.StepCondition, Effect: lang.Decides, Pos: pos, Note: "the name of the field"}
		s.ShowText(syntax.Text(&loc))
		w.add(s)
	}
}

// overridden tells a field that lost, or what it has at the path rest.
func (w *explainer) overridden(f ownedField, rest []lang.Element, depth int, note string) {
	s := lang.Step{Depth: depth, Kind: lang.StepField, Effect: lang.Overridden, Name: f.name(), Pos: f.member().position(), Note: note}
	var v value
	err := w.try(func() { v = w.readField(f.object, f.fieldRef) })
	if err == nil && len(rest) > 0 {
		if w.try(func() { v, _ = w.walk(v, rest) }) != nil {
			return // it has no such part, so nothing was lost
		}
		if last := rest[len(rest)-1]; last.Index < 0 {
			s.Name = last.Name
		}
		s.Pos = findWritten(v.from).positionOr(s.Pos)
	}
	if !s.Pos.IsValid() {
		return
	}
	if err != nil {
		s.ShowText("it fails: " + err.Error())
	} else {
		w.show(&s, v)
	}
	w.add(s)
}

// show puts a value into a step, without evaluating more of it.
func (w *explainer) show(s *lang.Step, v value) {
	switch x := v.data.(type) {
	case *array:
		s.Text = fmt.Sprintf("a list of %d", len(x.items))
	case *object:
		s.ShowText("an object with " + strings.Join(x.listNames(false), ", "))
	case *function:
		s.Text = "a function"
	default:
		s.Show(w.export(v, s.Pos, 0))
	}
	if s.Depth == 0 && s.Effect == lang.Gives && s.Text != "" {
		s.Show(w.want)
	}
}
