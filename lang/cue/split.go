package cue

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue/internal/fieldgraph"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
)

// maxSpans bounds the dependencies of all parts together. If every part depends on every
// other, they grow with the square of the package's size.
const maxSpans = 10_000_000

// Splitter evaluates the fields of CUE packages apart. The zero value is ready. It does one
// thing at a time, and keeps the last package loaded for the next batch.
type Splitter struct {
	// whole has the lock, and the imported packages that both kinds of evaluation share.
	whole  reusing
	syntax syntaxCache
	// current is the last package, if it has parts, and state is its Plan.State.
	current *dividedPackage
	state   string
}

var _ split.Backend = (*Splitter)(nil)

// Whole returns an evaluator like that of [Reusing]. A program that turns out to have no parts
// does not load its imports a second time there.
func (s *Splitter) Whole() lang.Evaluator { return &s.whole }

// Plan implements split.Backend.
func (s *Splitter) Plan(_ context.Context, p lang.Program) (plan *split.Plan, err error) {
	s.whole.mu.Lock()
	defer s.whole.mu.Unlock()
	defer s.recoverPanic(func(obstacle diag.Note) { plan = &split.Plan{Obstacle: obstacle} })

	obstacle, err := s.load(p)
	if err != nil {
		return nil, err
	}
	if s.current == nil {
		return &split.Plan{Obstacle: obstacle}, nil
	}

	plan = s.current.plan()
	plan.State = s.state
	return plan, nil
}

// Evaluate implements split.Backend.
func (s *Splitter) Evaluate(ctx context.Context, p lang.Program, b split.Batch) (outcome *split.Outcome, err error) {
	s.whole.mu.Lock()
	defer s.whole.mu.Unlock()
	defer s.recoverPanic(func(obstacle diag.Note) { outcome = &split.Outcome{Obstacle: obstacle} })

	if err := ctx.Err(); err != nil {
		return nil, err
	}

	// To diagnose a single file is to read others, and the last program's FS may be closed.
	needsFiles := b.Goal != split.Values && path.Ext(p.Entry) == ".cue"
	hasLostImports := s.current != nil && s.current.loader.kept != s.whole.kept
	if s.state != b.State || needsFiles || hasLostImports {
		if _, err := s.load(p); err != nil {
			return nil, err
		}
	}
	if s.state != b.State {
		return &split.Outcome{Obstacle: diag.Note{Text: "its files changed during the evaluation"}}, nil
	}

	var parts []*fieldgraph.Part
	for _, i := range b.Parts {
		parts = append(parts, s.current.graph.Parts()[i])
	}

	if b.Goal == split.Values {
		return s.current.evaluateBatch(parts)
	}
	return s.current.evaluateErrors(parts, b.Goal)
}

// recoverPanic leaves a program on which CUE panics to a whole evaluation.
func (s *Splitter) recoverPanic(report func(diag.Note)) {
	if r := recover(); r != nil {
		s.whole.kept = nil
		s.syntax = syntaxCache{}
		s.state = ""
		report(diag.Note{Text: fmt.Sprintf("the evaluation in parts failed: %v", r)})
	}
}

// load sets s.current, or returns the reason why the program has no parts.
func (s *Splitter) load(p lang.Program) (diag.Note, error) {
	s.current = nil
	s.state = ""

	k := s.whole.ensureKept()
	s.whole.last = nil
	s.whole.kept = nil // a failure may leave errors in the imported packages

	l := newLoader(p, k)
	l.syntax = &s.syntax
	inst, err := l.entry()
	if err != nil {
		return diag.Note{}, err
	}
	s.whole.kept = k

	d, obstacle := l.divide(k.context, inst)
	if d == nil {
		return obstacle, nil
	}
	if countFields(d.graph.Parts()) < 2 {
		return describeObstacle(d.graph.Unsplit()), nil
	}

	if l.compile(k.context, inst) != nil {
		s.whole.kept = nil
		v := l.build(k.context, inst)
		_, err := l.result(v, v)
		return diag.Note{}, l.reader.NoteCRLFFiles(err)
	}

	settings, err := json.Marshal(p.Settings)
	if err != nil {
		return diag.Note{}, err
	}

	s.current = d
	s.state = fmt.Sprintf("%q %s %s", p.Entry, settings, lang.DigestReads(l.reader.Reads(), l.inputs.used()))
	return diag.Note{}, nil
}

func (d *dividedPackage) plan() *split.Plan {
	pos := position(d.instance.Files[0].Pos())
	if !pos.IsValid() || foreign(pos.File) {
		return &split.Plan{Obstacle: diag.Note{Text: "its first file is empty or belongs to another module"}}
	}

	parts, unkeyed := d.describeParts()
	if parts == nil {
		return &split.Plan{Obstacle: diag.Note{Text: "too many of its fields depend on each other"}}
	}
	plan := &split.Plan{Parts: parts, Obstacle: describeObstacle(cmp.Or(d.graph.Unsplit(), unkeyed))}

	l := d.loader
	if l.importsLibrary() {
		plan.Facts = d.references.listFacts()
	}

	plan.Result = lang.Result{
		Value:     lang.Value{Kind: lang.Object, Pos: pos},
		Reads:     l.reader.Reads(),
		CRLFFiles: l.reader.ListCRLFFiles(),
		Inputs:    l.inputs.used(),

		InputUsage: l.describeInputUsage(),
		Warnings:   l.findLostHiddenFields(),
	}
	return plan
}

// countFields counts the exported parts other than containers.
func countFields(parts []*fieldgraph.Part) (n int) {
	for _, p := range parts {
		if p.IsExported() && !p.IsRest {
			n++
		}
	}
	return n
}

// describeParts returns nil if they exceed maxSpans. unkeyed is a lookup for which an exported
// field depends on a whole table, if there is one.
func (d *dividedPackage) describeParts() (parts []split.Part, unkeyed *fieldgraph.Obstacle) {
	parts = make([]split.Part, len(d.graph.Parts()))
	groupSizes := make([]int, len(parts))
	spans := 0
	layers := d.loader.layers.digest(d.instance)

	for i, p := range d.graph.Parts() {
		footprint := d.graph.Trace(p)
		parts[i].Key = extendKey(footprint.Key, layers)
		parts[i].Lines = footprint.ListLines()
		if container := p.Container(); container != nil {
			parts[i].Container = container.Index
		}

		if p.IsExported() && !p.IsRest {
			unkeyed = cmp.Or(unkeyed, footprint.Unkeyed)
		}

		spans += len(parts[i].Lines)
		if spans > maxSpans {
			return nil, nil
		}

		// Each part joins the largest evaluation that includes it.
		group := append(footprint.Covered, p)
		for _, member := range group {
			if len(group) > groupSizes[member.Index] {
				groupSizes[member.Index] = len(group)
				parts[member.Index].Group = i
			}
		}
	}
	return parts, unkeyed
}
