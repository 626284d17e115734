package engine

import (
	"context"
	"errors"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Bounds on explaining, which also evaluates fields that the program overrides.
const (
	maxExplainFrames = 10_000
	maxExplainSteps  = 10_000_000
)

// Explain evaluates a program again, recording every step, and explains paths of its
// value v. An explanation counts only if it arrives at the same value.
func Explain(ctx context.Context, o Options, p Program, v lang.Value, paths []string) []lang.Explanation {
	paths = paths[:min(len(paths), lang.MaxExplain)]
	if len(paths) == 0 {
		return nil
	}
	m := New(o)
	m.explaining = true
	m.begin(ctx, p, max(maxExplainFrames, 2*p.Stack), maxExplainSteps)
	var root value
	err := m.try(func() { root = m.evaluateProgram() })
	var all []lang.Explanation
	for _, path := range paths {
		x, failed := lang.Explanation{}, err
		if err == nil {
			x, failed = m.explain(root, v, path)
		}
		if failed != nil {
			x = lang.Located(v, path, "cannot trace the value: "+failed.Error())
		}
		all = append(all, x)
	}
	return all
}

// replacement is a field around a value that another field replaced as a whole.
type replacement struct {
	field ownedField
	// rest is the path from the field to the value.
	rest []lang.Element
	by   diag.Position
}

// explain explains the part of root at a path, which must equal that of result.
func (m *Machine) explain(root value, result lang.Value, path string) (lang.Explanation, error) {
	elements, ok := lang.SplitPath(path)
	want, has := result.Inside(elements)
	if !ok || !has {
		return lang.Located(result, path, ""), nil
	}
	w := &explainer{Machine: m, want: want, calls: map[*callSite]bool{}, choices: map[*ast.Conditional]bool{}, seen: map[*origin]bool{}}
	err := m.try(func() {
		v, replaced := m.walk(root, elements)
		if got := m.export(v, diag.Position{}, 0); string(got.AppendJSON(nil)) != string(want.AppendJSON(nil)) {
			fail("the second evaluation computed a different value")
		}
		w.origin(v.from, 0, lang.Gives)
		for _, r := range replaced {
			before := len(w.steps)
			w.overridden(r.field, r.rest, 0, "all of "+r.field.name()+" is replaced; +: would merge the two")
			if len(w.steps) > before {
				w.add(lang.Step{Depth: 1, Kind: lang.StepField, Effect: lang.Decides, Pos: r.by, Name: r.field.name()})
			}
		}
	})
	if err == nil && len(w.steps) == 0 {
		err = errors.New("no source expression was found")
	}
	return lang.Explanation{Path: path, Steps: w.steps, Gap: w.gap}, err
}

// walk returns the value at a path, and the replaced fields on the way.
func (m *Machine) walk(v value, path []lang.Element) (_ value, replaced []replacement) {
	for i, e := range path {
		if e.Index >= 0 {
			items := as[*array](v).items
			v = m.force(items[checkIndex(newInteger(e.Index), len(items))])
			continue
		}
		o := as[*object](v)
		v = m.getField(o, o.top, e.Name)
		field := ownedField{o, o.top.find(e.Name)}
		for _, lost := range field.listOverridden() {
			if rest := path[i+1:]; len(rest) > 0 {
				replaced = append(replaced, replacement{lost, rest, field.member().key.positionOr(diag.Position{})})
			}
		}
	}
	return v, replaced
}

// listOverridden returns the members below f that no "+:" joins to the one above.
func (f ownedField) listOverridden() (all []ownedField) {
	for above := f.fieldRef; ; {
		below := above.layer.below.find(f.name())
		if below.layer == nil {
			return all
		}
		if field := above.member().field; field == nil || !field.node.PlusSuper {
			all = append(all, ownedField{f.object, below})
		}
		above = below
	}
}
