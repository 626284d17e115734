package lang

import (
	"strconv"

	"github.com/writ-dev/writ/lang/diag"
)

// Codes of the warnings that are derived from an InputUsage.
const (
	CodeMissedInput        = "MissedInput"
	CodeUnknownEnvironment = "UnknownEnvironment"
)

// InputUsage lists the places where a program may use its inputs wrongly. It is derived
// from syntax. Which of them are mistakes depends on the rest of the project.
type InputUsage struct {
	Missed      []MissedInput     `json:"missed,omitempty"`
	Comparisons []InputComparison `json:"comparisons,omitempty"`
	// Unused are the inputs that the program declares, but never refers to.
	Unused []string `json:"unused,omitempty"`
	// Declared are the names of the program's inputs, whether or not they are given.
	Declared []string `json:"declared,omitempty"`
}

// IsZero reports whether u lists nothing.
func (u InputUsage) IsZero() bool {
	return len(u.Missed)+len(u.Comparisons)+len(u.Unused)+len(u.Declared) == 0
}

// MissedInput is an attribute that seems meant for a given input, but does not receive it.
type MissedInput struct {
	Input string `json:"input"`
	// Misspelling is the name in the attribute, if that is not Input.
	Misspelling string `json:"misspelling,omitempty"`
	// IsUnused means that the program does not depend on the attribute.
	IsUnused bool            `json:"isUnused,omitempty"`
	Warning  diag.Diagnostic `json:"warning"`
}

// DescribeMistypedInput reports a string input that a program takes for another type at pos.
// The warning must not quote the input's value, which may be secret, unless it is a boolean.
func DescribeMistypedInput(name string, pos diag.Position, consequence, hint string) MissedInput {
	message := "the input " + strconv.Quote(name) + " is a string, " + consequence
	warning := diag.Diagnostic{Code: CodeMissedInput, Cause: diag.NoEffect, Pos: pos, Message: message, Hint: hint}
	return MissedInput{Input: name, Warning: warning}
}

// Annotate makes the error about an undeclared input point at the attribute.
func (m MissedInput) Annotate(d *diag.Diagnostic) {
	for _, note := range d.Notes {
		if note.Pos == m.Warning.Pos && note.Text == m.Warning.Message {
			return
		}
	}

	d.Notes = append(d.Notes, diag.Note{Pos: m.Warning.Pos, Text: m.Warning.Message})
	d.Hint = m.Warning.Hint
}

// InputComparison is a test of whether an input equals a string other than its default.
type InputComparison struct {
	Input string `json:"input"`
	// Shorts are the inputs that, if true, set Input to their own name.
	Shorts []string `json:"shorts,omitempty"`
	// Text is the string, and Pos its position.
	Text string        `json:"text"`
	Pos  diag.Position `json:"pos"`
}
