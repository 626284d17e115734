// Package pathexpr parses and prints field paths, for all commands:
//
//	.spec.containers[0].image
//	.metadata.labels["app.kubernetes.io/name"]
//	.spec.ports[port=80,protocol=TCP].name
//
// Saved plans contain printed paths, so the printed form must not change.
package pathexpr

import (
	"strconv"
	"strings"
)

// Hint is the fix for a path that does not parse.
const Hint = `write paths as plans print them: .spec.replicas, .metadata.labels["example.com/team"], .spec.containers[name=web].image`

// Kind is the type of a Step.
type Kind int

// The kinds of steps.
const (
	Invalid  Kind = iota
	Field         // .name or ["name"]
	Index         // [0]
	Selector      // [port=80,protocol=TCP]
	Wildcard      // [*]
	// Word is any other text in brackets. In a list, it is the string with that value.
	// In an object, it is a field whose quotes a shell has removed.
	Word
)

// Step is one step of a path.
type Step struct {
	Kind Kind
	// Text is the name of a Field, all of an Invalid step, or else what is in the brackets.
	Text string
	// Index is set for that kind.
	Index int
}

// String returns the printed form of s.
func (s Step) String() string {
	switch s.Kind {
	case Invalid:
		return s.Text
	case Field:
		return AppendField("", s.Text)
	case Index:
		return AppendIndex("", s.Index)
	}
	return "[" + s.Text + "]"
}

// NamesField reports whether s.Text is a field's name when s is applied to an object.
func (s Step) NamesField() bool { return s.Kind == Field || s.Kind == Word }

// Selects reports whether a Selector matches the list element whose fields lookup
// returns. The element may lack some of them, which the server then defaults.
func (s Step) Selects(lookup func(name string) (string, bool)) bool {
	hasMatch := false
	for term := range strings.SplitSeq(s.Text, ",") {
		name, want, isTerm := strings.Cut(term, "=")
		got, exists := lookup(name)
		if !isTerm || exists && got != want {
			return false
		}
		hasMatch = hasMatch || exists
	}
	return hasMatch
}

// AppendField appends a field to a path, in quotes unless it is an identifier.
func AppendField(path, name string) string {
	if isIdentifier(name) {
		return path + "." + name
	}
	return path + "[" + strconv.Quote(name) + "]"
}

// AppendIndex appends a list index to a path.
func AppendIndex(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

// Format returns the printed form of a path.
func Format(steps []Step) string {
	var path strings.Builder
	for _, step := range steps {
		path.WriteString(step.String())
	}
	return path.String()
}

func isIdentifier(name string) bool {
	for i := range len(name) {
		c := name[i]
		isLetter := c == '_' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		isDigit := '0' <= c && c <= '9'
		if !isLetter && (i == 0 || !isDigit) {
			return false
		}
	}
	return name != ""
}
