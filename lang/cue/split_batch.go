package cue

import (
	"maps"
	"regexp"
	"slices"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	cueerrors "cuelang.org/go/cue/errors"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue/internal/fieldgraph"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
)

// minNodes keeps a batch of tiny parts from reporting a huge overhead.
const minNodes = 2000

// evaluateBatch returns the results of the parts that succeed. The parts that need a whole
// table are evaluated by themselves, so that its loops generate only the wanted members.
func (d *dividedPackage) evaluateBatch(parts []*fieldgraph.Part) (*split.Outcome, error) {
	groups := map[bool][]*fieldgraph.Part{}
	for _, p := range parts {
		needsTable := d.graph.RunsWholeLoop(p)
		groups[needsTable] = append(groups[needsTable], p)
	}
	if len(groups) < 2 {
		return d.evaluateValues(parts)
	}

	all := &split.Outcome{Results: map[int][]byte{}}
	for _, group := range [][]*fieldgraph.Part{groups[true], groups[false]} {
		outcome, err := d.evaluateValues(group)
		if err != nil || outcome.Obstacle.Text != "" {
			return outcome, err
		}

		maps.Copy(all.Results, outcome.Results)
		all.Overhead += outcome.Overhead * float64(len(group)) / float64(len(parts))
	}
	return all, nil
}

// evaluateValues evaluates parts together, and returns the results of those that succeed.
func (d *dividedPackage) evaluateValues(parts []*fieldgraph.Part) (*split.Outcome, error) {
	s := d.evaluate(parts, fieldgraph.Referenced)
	defer s.release()

	if !hasConflict(s.value) && valid(s.selectParts(s.covered...)) == nil {
		return s.exportParts(parts)
	}

	// Nothing is cached from an evaluation with an error.
	good := slices.DeleteFunc(slices.Clone(parts), func(p *fieldgraph.Part) bool { return valid(s.selectParts(p)) != nil })
	if len(good) == 0 || len(good) == len(parts) {
		return &split.Outcome{}, nil
	}
	return d.evaluateValues(good)
}

// evaluateErrors returns the errors of parts that have failed. If only the pruning made
// them fail, it returns all of their results.
func (d *dividedPackage) evaluateErrors(failed []*fieldgraph.Part, goal split.Goal) (*split.Outcome, error) {
	parts := slices.Clone(failed)
	extent := fieldgraph.Referenced
	if goal == split.AllErrors {
		parts = d.graph.AddDependents(parts)
		extent = fieldgraph.WholeParts
	}

	// A missing input is reported in place of the errors that it causes.
	for _, u := range d.loader.inputs.unset {
		parts = append(parts, d.graph.FindNamed(u.label)...)
	}

	s := d.evaluate(parts, extent)
	defer s.release()

	if hasConflict(s.omitParts(s.covered)) {
		if goal == split.FirstErrors {
			return d.evaluateErrors(failed, split.AllErrors)
		}
		return &split.Outcome{Obstacle: diag.Note{Text: "a field fails without the rest of the package"}}, nil
	}

	err := valid(s.selectParts(s.covered...))
	if err == nil {
		return s.exportParts(failed)
	}
	if slices.ContainsFunc(cueerrors.Errors(err), isOrderDependent) {
		return &split.Outcome{Obstacle: diag.Note{Text: "the order of evaluation decides whether it has a cycle"}}, nil
	}

	l := *d.loader // it records what it has diagnosed
	return nil, l.reader.NoteCRLFFiles(l.diagnoseIn(err, s.value))
}

// cycleMessage matches CUE's errors about a value that was read while it was unfinished.
var cycleMessage = regexp.MustCompile(`cycle error|cyclic reference|circular dependency|not properly initialized`)

func isOrderDependent(e cueerrors.Error) bool { return cycleMessage.MatchString(e.Error()) }

// exportParts encodes the results of valid parts.
func (s subset) exportParts(parts []*fieldgraph.Part) (*split.Outcome, error) {
	own := countNodes(s.selectParts(parts...))
	outcome := &split.Outcome{
		Results:  map[int][]byte{},
		Overhead: float64(countNodes(s.value)-own) / float64(max(own, minNodes)),
	}

	for _, p := range parts {
		v := s.selectParts(p)
		if pos, isFound := findLateConflict(v); isFound {
			return &split.Outcome{Obstacle: diag.Note{Pos: pos, Text: "the order of evaluation decides whether this missing field is an error"}}, nil
		}

		result, isCertain := s.exportPart(v, p)
		if conflicts := s.loader.checkDefaults(v, "", result.Warnings); len(conflicts) > 0 {
			return &split.Outcome{Obstacle: diag.Note{Pos: conflicts[0].Pos, Text: "a field has conflicting defaults"}}, nil
		}

		footprint := s.graph.Trace(p)
		spans := map[diag.Position]int{}
		data, err := result.Encode(footprint.ListLines(), func(pos diag.Position) int {
			span, isKnown := spans[pos]
			if !isKnown {
				span = footprint.FindSpan(pos.File, pos.Line, pos.Column)
				spans[pos] = span
				isCertain = isCertain && (span != split.Fixed || !s.hasFile(pos.File))
			}
			return span
		})
		if err != nil {
			return nil, err
		}

		if !isCertain {
			return &split.Outcome{Obstacle: diag.Note{Text: "the position of " + p.String() + " depends on other fields"}}, nil
		}
		outcome.Results[p.Index] = data
	}
	return outcome, nil
}

func (d *dividedPackage) hasFile(name string) bool {
	return slices.ContainsFunc(d.instance.Files, func(f *ast.File) bool { return f.Filename == name })
}

// exportPart also reports whether a whole evaluation is certain to give the same result.
func (s subset) exportPart(v cue.Value, p *fieldgraph.Part) (result split.Result, isCertain bool) {
	root, err := export(v, diag.Position{File: s.loader.program.Entry})
	if err != nil {
		return result, false // a whole evaluation reports only the first of these
	}

	result.Facts = map[string]string{}
	s.references.consulted = result.Facts
	result.Warnings = s.loader.findLostFields(v, root, s.references)
	if !p.IsExported() {
		return result, true
	}

	path := p.Path()
	if len(path) == 0 {
		root.Pos = diag.Position{} // the plan has it
		result.Fields = []lang.Field{{Value: root}}
		return result, true
	}

	// A value without a position takes that of its container, which pruning changes.
	container := root.Get(path[:len(path)-1]...)
	result.Fields = container.Fields
	return result, len(result.Fields) == 0 || result.Fields[0].Value.Pos != container.Pos
}
