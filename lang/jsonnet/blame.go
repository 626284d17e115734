package jsonnet

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// blame says which field of the result fails with err, and who wrote it. Jsonnet
// evaluates a field when it is printed, so the trace of an error in a function
// often does not show the call of it; but the field that holds the call is there.
func (e *evaluation) blame(d *diag.Diagnostic, err error) {
	if len(d.Notes) > 0 && d.Notes[0].Text == importedHere {
		return // a file is wrong, whoever needs it
	}
	way := printed(err)
	if f := e.failure; d.Code == missingCode && f != nil && len(f.Fields) > 0 && strings.HasSuffix(d.Message, ": "+f.Missing) {
		d.Hint = "use one of " + lang.Instead(f.Fields, f.Missing)
	}
	fields := e.resolver.way(e.node, way)
	d.Path = lang.JoinPath(way)
	if d.Pos.Line > 0 && !lang.IsLibrary(d.Pos.File) {
		d.Notes = append(d.Notes, callers(d, way, fields)...)
		return
	}
	if d.Pos.Line > 0 {
		d.Notes = append([]diag.Note{{Pos: d.Pos, Text: "raised by the library here"}}, d.Notes...)
	}
	d.Pos = diag.Position{File: e.entry}
	for _, members := range fields {
		if len(members) > 0 && own(members[0]) {
			d.Pos = syntax.Position(&members[0])
		}
	}
}

func own(l ast.LocationRange) bool {
	p := syntax.Position(&l)
	return p.IsValid() && !lang.IsLibrary(p.File)
}

// printed is the path of what was being printed when err came up.
func printed(err error) []lang.Element {
	var runtime jsonnet.RuntimeError
	if !errors.As(err, &runtime) {
		return nil
	}
	var way []lang.Element
	for _, frame := range runtime.StackTrace {
		if frame.Loc.IsSet() {
			break
		}
		e := lang.Element{Index: -1}
		if _, err := fmt.Sscanf(frame.Loc.FileName, "Field %q", &e.Name); err == nil {
			way = append(way, e)
		} else if _, err := fmt.Sscanf(frame.Loc.FileName, "Array element %d", &e.Index); err == nil {
			way = append(way, e)
		}
	}
	return way
}

// way finds where each field on the way into a program's result is written.
func (r *resolver) way(node ast.Node, elements []lang.Element) [][]ast.LocationRange {
	all := make([][]ast.LocationRange, len(elements))
	inside := r.result(node)
	for i, e := range elements {
		var next []thunk
		if e.Index >= 0 {
			for _, list := range inside {
				if items, every := r.elements(list, 0); every && len(items) > 0 {
					next = append(next, r.follow(items[0], 0)...)
				} else if e.Index < len(items) {
					next = append(next, r.follow(items[e.Index], 0)...)
				}
			}
		} else {
			for _, f := range r.fields(inside, e.Name) {
				all[i] = append(all[i], f.loc)
				next = append(next, r.follow(f.body, 0)...)
			}
		}
		inside = next
	}
	return all
}

// callers are the fields that hold what is written elsewhere, the innermost first.
func callers(d *diag.Diagnostic, way []lang.Element, fields [][]ast.LocationRange) []diag.Note {
	var notes []diag.Note
	at := d.Pos
	for i, members := range slices.Backward(fields) {
		holds := func(l ast.LocationRange) bool {
			begin := ast.Location{Line: at.Line, Column: at.Column}
			return l.FileName == at.File && !before(begin, l.Begin) && !before(l.End, begin)
		}
		if len(members) == 0 || slices.ContainsFunc(members, holds) || !own(members[0]) {
			continue
		}
		at = syntax.Position(&members[0])
		known := slices.ContainsFunc(d.Notes, func(n diag.Note) bool { return n.Pos.File == at.File && n.Pos.Line == at.Line })
		if !known && len(d.Notes)+len(notes) < maxTrace {
			notes = append(notes, diag.Note{Pos: at, Text: "for " + lang.JoinPath(way[:i+1])})
		}
	}
	return notes
}

// quote writes a string literal of Jsonnet, whose escapes are those of JSON.
func quote(s string) string {
	return string(lang.Value{Kind: lang.String, Text: s}.AppendJSON(nil))
}
