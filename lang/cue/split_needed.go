package cue

import (
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue/internal/fieldgraph"
)

// buildNeeded evaluates as little of a package as answers the program's question. v has all
// that was evaluated, and needed only the parts that the question is about.
func (l *loader) buildNeeded(c *cue.Context, inst *build.Instance) (v, needed cue.Value) {
	d, parts := l.findNeededParts(c, inst)
	if d == nil {
		v = l.build(c, inst)
		return v, v
	}

	// A test must fail if the application that it reads has an error in another field.
	if !l.program.Tests {
		if s := d.evaluate(parts, fieldgraph.Referenced); !hasConflict(s.value) {
			l.isPruned = s.indexPrunedFiles()
			return s.value, s.selectParts(parts...)
		}
	}

	s := d.evaluate(parts, fieldgraph.WholeParts)
	return s.value, s.selectParts(parts...)
}

func (s subset) indexPrunedFiles() map[*ast.File]bool {
	isPruned := map[*ast.File]bool{}
	for _, f := range s.instance.Files {
		isPruned[f] = true
	}
	for _, f := range s.pruned.Files {
		delete(isPruned, f)
	}
	return isPruned
}

// findNeededParts returns nil if the whole package must be evaluated.
func (l *loader) findNeededParts(c *cue.Context, inst *build.Instance) (*dividedPackage, []*fieldgraph.Part) {
	paths := listNeededPaths(l.program)
	if len(paths) == 0 || l.compile(c, inst) != nil {
		return nil, nil
	}
	d, _ := l.divide(c, inst)
	if d == nil {
		return nil, nil
	}

	var parts []*fieldgraph.Part
	for _, path := range paths {
		elements, ok := lang.SplitPath(path)
		if !ok || strings.Contains(path, "#") { // it may name a definition
			return nil, nil
		}

		var names []string
		for _, e := range elements {
			names = append(names, e.Name)
		}
		parts = append(parts, d.graph.FindParts(names)...)
	}
	return d, parts
}

// listNeededPaths returns nothing if the question is about the whole value.
func listNeededPaths(p lang.Program) []string {
	switch {
	case p.Settings.WholeCUE || p.Cover:
		return nil
	case p.Tests:
		return []string{lang.JoinField("", lang.TestsField)}
	case strings.HasPrefix(p.Expression, "."):
		return []string{lang.WrittenPath(p.Expression)}
	case p.OnlyExplained:
		return p.Explain
	}
	return nil
}
