// Package diag defines diagnostics: errors in a user's input, with a stable code, a
// source position, related positions and a suggested fix.
//
// Libraries return a [List] or a single [Diagnostic] as an error, and never print it.
// Callers extract the diagnostics from any error with [From], or print them once with
// [Print].
//
// By convention, a message is lower case with no final period, and a hint is one
// imperative sentence. Codes are stable, so tests and tools should match on them and
// not on messages.
package diag

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Position is a location in a source file. The zero value is an unknown position.
type Position struct {
	// File is the file's path. It is slash-separated and relative to the module root,
	// unless the position has been rewritten for display.
	File string `json:"file,omitempty"`
	// Line is the line number, starting at 1. Zero means unknown.
	Line int `json:"line,omitempty"`
	// Column is the column in bytes, starting at 1. Zero means unknown.
	Column int `json:"column,omitempty"`
}

// IsValid reports whether at least the file is known.
func (p Position) IsValid() bool { return p.File != "" }

// String formats p as file:line:column, omitting the unknown parts. It returns "-" if
// the file is unknown.
func (p Position) String() string {
	switch {
	case p.File == "":
		return "-"
	case p.Line == 0:
		return p.File
	case p.Column == 0:
		return fmt.Sprintf("%s:%d", p.File, p.Line)
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
}

// Note adds context to a [Diagnostic], such as another position that is involved.
type Note struct {
	// Pos is the position that the note refers to, if any.
	Pos Position `json:"pos,omitzero"`
	// Text is the note's message.
	Text string `json:"text"`
}

// Diagnostic describes one problem. It implements error. Only Message is required.
type Diagnostic struct {
	// Code is a stable identifier for the type of problem, such as "LANG001".
	Code string `json:"code,omitempty"`
	// Pos is the source position of the problem.
	Pos Position `json:"pos,omitzero"`
	// Object names the affected document.
	Object string `json:"object,omitempty"`
	// Path is the path of the affected field in that document, such as
	// ".spec.replicas".
	Path string `json:"path,omitempty"`
	// Message describes the problem.
	Message string `json:"message"`
	// Notes give related positions and further details.
	Notes []Note `json:"notes,omitempty"`
	// Hint suggests a fix.
	Hint string `json:"hint,omitempty"`
	// Cause is set for the problems that callers handle and that Code does not identify.
	Cause Cause `json:"cause,omitempty"`
}

// Error formats d as "position: object: path: message", omitting the empty parts. It
// does not include the code, notes or hint.
func (d Diagnostic) Error() string {
	var b strings.Builder
	if d.Pos.IsValid() {
		b.WriteString(d.Pos.String() + ": ")
	}
	if d.Object != "" {
		b.WriteString(d.Object + ": ")
	}
	if d.Path != "" {
		b.WriteString(d.Path + ": ")
	}
	b.WriteString(d.Message)
	return b.String()
}

// List is a list of diagnostics that implements error. Return it through [List.Err],
// because an empty List stored in an error is not nil.
type List []Diagnostic

// Error returns the diagnostics, one per line.
func (l List) Error() string {
	lines := make([]string, len(l))
	for i, d := range l {
		lines[i] = d.Error()
	}
	return strings.Join(lines, "\n")
}

// Err sorts l in place by position and returns it as an error. It returns nil if l is
// empty.
func (l List) Err() error {
	if len(l) == 0 {
		return nil
	}
	slices.SortStableFunc(l, func(a, b Diagnostic) int {
		return cmp.Or(
			strings.Compare(a.Pos.File, b.Pos.File),
			cmp.Compare(a.Pos.Line, b.Pos.Line),
			cmp.Compare(a.Pos.Column, b.Pos.Column),
		)
	})
	return l
}

// Errorf returns a List with one diagnostic at pos, whose message is formatted as by
// [fmt.Sprintf].
func Errorf(pos Position, code, format string, args ...any) List {
	return List{{Code: code, Pos: pos, Message: fmt.Sprintf(format, args...)}}
}

// From returns the first [List], or else the first [Diagnostic], in err's chain. If
// there is neither, it returns one diagnostic with err's message. If err joins several
// errors, as with [errors.Join], it returns the diagnostics of each. From(nil) returns
// nil.
func From(err error) List {
	if err == nil {
		return nil
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var all List
		for _, e := range joined.Unwrap() {
			all = append(all, From(e)...)
		}
		return all
	}
	if l, ok := errors.AsType[List](err); ok {
		return l
	}
	if d, ok := errors.AsType[Diagnostic](err); ok {
		return List{d}
	}
	return List{{Message: err.Error()}}
}

// maxPrinted bounds how many diagnostics a person is shown at once.
const maxPrinted = 50

// Print writes the diagnostics of err to w, as [Write] does with the label "error:". It
// merges duplicates with [List.Joined], and prints at most 50 diagnostics, followed by
// a count of the rest. It writes nothing if err is nil.
func Print(w io.Writer, err error) {
	all := From(err).Joined()
	for i, d := range all {
		if i == maxPrinted {
			fmt.Fprintf(w, "error: %d more\n", len(all)-i)
			return
		}
		Write(w, "error:", d)
	}
}

// Joined returns a copy of l in which two types of duplicates are merged:
//
//   - Diagnostics about documents that have the same position, path and message, as
//     when one line generates many objects. The first is kept, and its message counts
//     the others. Diagnostics without a position are not merged, because only their
//     objects distinguish them.
//   - Diagnostics that share a cause, as defined by [Causes]. The first is kept, with a
//     note that lists the positions of the others.
func (l List) Joined() List {
	type place struct {
		pos           Position
		path, message string
	}
	var joined List
	first, others := map[place]int{}, map[int]int{}
	causes := Causes{}
	for _, d := range l {
		causes.Add(d)
	}
	for _, d := range l {
		p := place{d.Pos, d.Path, d.Message}
		if i, ok := first[p]; ok && d.Object != "" && d.Pos.IsValid() {
			others[i]++
			continue
		}
		d, told := causes.Tell(d)
		if told {
			continue
		}
		first[p] = len(joined)
		joined = append(joined, d)
	}
	for i, n := range others {
		joined[i].Message += fmt.Sprintf(" (and in %d other documents)", n)
	}
	return joined
}

// Causes groups the positions of diagnostics by root cause. Diagnostics share a cause
// if they have the same message and the same notes, at least two of which have
// positions, as when every user of a library reports the same conflict inside it.
//
// Create one with Causes{}, pass every diagnostic to [Causes.Add], and then pass each
// to [Causes.Tell].
type Causes map[string][]Position

// Add records the position of d under its cause, if it has one. All calls to Add must
// precede the first call to [Causes.Tell].
func (c Causes) Add(d Diagnostic) {
	if cause := d.cause(); cause != "" && !slices.Contains(c[cause], d.Pos) {
		c[cause] = append(c[cause], d.Pos)
	}
}

// Tell returns the diagnostic to report for d. For the first diagnostic of a cause, it
// adds a note with the positions of the others and removes the cause from c. For the
// later ones, told is true, and the caller should skip them. A diagnostic that shares
// no cause is returned unchanged.
func (c Causes) Tell(d Diagnostic) (_ Diagnostic, told bool) {
	cause := d.cause()
	if cause == "" {
		return d, false
	}
	places, first := c[cause]
	delete(c, cause)
	if places = slices.DeleteFunc(places, func(p Position) bool { return p == d.Pos }); len(places) > 0 {
		d.Notes = append(slices.Clip(d.Notes), alsoAt(places))
	}
	return d, !first
}

// cause is empty where fewer than two places are named.
func (d Diagnostic) cause() string {
	text, places := d.Message, 0
	for _, n := range d.Notes {
		text += "\n" + n.Pos.String() + n.Text
		if n.Pos.IsValid() {
			places++
		}
	}
	if places < 2 || !d.Pos.IsValid() {
		return ""
	}
	return text
}

func alsoAt(places []Position) Note {
	const most = 4
	var named []string
	for _, p := range places[:min(len(places), most)] {
		named = append(named, p.String())
	}
	text := "also at " + strings.Join(named, ", ")
	if more := len(places) - most; more > 0 {
		text += fmt.Sprintf(" and %d more places", more)
	}
	return Note{Text: text}
}

// Write writes d to w in human-readable form, after a label such as "warning:". The
// first line ends with the code in brackets. The notes and the hint follow, indented.
func Write(w io.Writer, label string, d Diagnostic) {
	fmt.Fprintf(w, "%s %s", label, d.Error())
	if d.Code != "" {
		fmt.Fprintf(w, " [%s]", d.Code)
	}
	fmt.Fprintln(w)
	for _, n := range d.Notes {
		if n.Pos.IsValid() {
			fmt.Fprintf(w, "  %s: %s\n", n.Pos, n.Text)
		} else {
			fmt.Fprintf(w, "  %s\n", n.Text)
		}
	}
	if d.Hint != "" {
		fmt.Fprintf(w, "  fix: %s\n", d.Hint)
	}
}

// Deduplicate keeps the first of the diagnostics that have the same text.
func Deduplicate(all List) (distinct List) {
	seen := map[string]bool{}
	for _, d := range all {
		if text := d.Error(); !seen[text] {
			seen[text] = true
			distinct = append(distinct, d)
		}
	}
	return distinct
}
