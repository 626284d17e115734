package jsonnet

import (
	"errors"
	"slices"
	"strings"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// importCycle makes more of d, what err says of calls that nest too deep, when
// that is because files import each other: which they may, as long as none needs
// the other's value for its own.
func (e *evaluation) importCycle(d *diag.Diagnostic, err error) {
	next := e.importsOnTheWay(err)
	first := d.Pos.File
	chain, notes := []string{first}, []diag.Note(nil)
	for file := first; len(chain) <= len(next); {
		step, ok := next[file]
		if !ok {
			return
		}
		file = step.to
		chain = append(chain, file)
		notes = append(notes, diag.Note{Pos: step.at, Text: "imports " + file})
		if file == first {
			break
		}
	}
	if len(chain) == 1 || chain[len(chain)-1] != first {
		return
	}
	d.Code, d.Path, d.Pos, d.Notes = "JSONNET010", "", notes[0].Pos, notes[1:]
	d.Message = "import cycle: " + strings.Join(chain, " -> ")
	d.Hint = "move the shared part to a separate file"
	if len(chain) == 2 {
		d.Message, d.Hint = "the file imports itself", "refer to its fields with self or $"
	}
}

// imported is an import of the file to.
type imported struct {
	at diag.Position
	to string
}

// importsOnTheWay are the imports in the expressions that were being evaluated,
// by the file that they are in.
func (e *evaluation) importsOnTheWay(err error) map[string]imported {
	var runtime jsonnet.RuntimeError
	if !errors.As(err, &runtime) {
		return nil
	}
	on := map[string][]ast.LocationRange{}
	for _, frame := range runtime.StackTrace {
		if file := frame.Loc.FileName; e.kept.surveys[file] != nil && !slices.Contains(on[file], frame.Loc) {
			on[file] = append(on[file], frame.Loc)
		}
	}
	next := map[string]imported{}
	for file, ranges := range on {
		node, _, err := e.vm.ImportAST("", file)
		if err != nil {
			continue
		}
		for _, i := range said(node).imports {
			at := ast.Location{Line: i.pos.Line, Column: i.pos.Column}
			within := func(l ast.LocationRange) bool { return !before(at, l.Begin) && before(at, l.End) }
			to, err := e.vm.ResolveImport(file, i.name)
			if err == nil && slices.ContainsFunc(ranges, within) {
				next[file] = imported{i.pos, to}
			}
		}
	}
	return next
}

func before(a, b ast.Location) bool {
	return a.Line < b.Line || a.Line == b.Line && a.Column < b.Column
}

// nesting makes more of d when it is about a value in a value in a value.
func nesting(d *diag.Diagnostic) {
	elements, ok := lang.SplitPath(d.Path)
	if !ok || len(elements) < 10 {
		return
	}
	d.Path = lang.JoinPath(elements[:3]) + "..."
	d.Message = "the value is infinitely recursive"
	d.Hint = "a field contains its parent: refer to a part of the parent, or hide the field with ::"
}
