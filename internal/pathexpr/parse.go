package pathexpr

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// NormalizeStart corrects the start of a path that a user has written. The first dot is
// optional, also before a bracket, and "." is the whole value.
func NormalizeStart(text string) string {
	text = strings.TrimPrefix(text, ".")
	if text == "" || text[0] == '[' {
		return text
	}
	return "." + text
}

// Split returns the steps of a path, and whether all are valid.
func Split(path string) (steps []Step, ok bool) {
	for path != "" {
		var step Step
		step, path = Cut(path)
		if step.Kind == Invalid {
			return nil, false
		}
		steps = append(steps, step)
	}
	return steps, true
}

var dottedField = regexp.MustCompile(`^\.[\w$-]+$`)

// Parse reads a user's path to a field that need not exist. No lookup would reveal a
// mistake such as .labels.example.com/team, so it requires quotes around unusual names.
func Parse(text string) ([]Step, error) {
	var steps []Step
	path := NormalizeStart(text)
	for {
		step, rest := Cut(path)
		written := strings.TrimSuffix(path, rest)
		needsQuotes := strings.HasPrefix(written, ".") && !dottedField.MatchString(written)
		if step.Kind == Invalid || needsQuotes {
			return nil, fmt.Errorf("invalid field path %q", text)
		}

		steps = append(steps, step)
		if rest == "" {
			return steps, nil
		}
		path = rest
	}
}

// Cut returns the first step of a path and the rest. An Invalid step leaves no rest.
func Cut(path string) (step Step, rest string) {
	switch {
	case strings.HasPrefix(path, "."):
		step, rest = cutName(path[1:])
	case strings.HasPrefix(path, `["`):
		step, rest = cutQuotedName(path[1:])
	case strings.HasPrefix(path, "["):
		step, rest = cutElement(path[1:])
	}

	if step.Kind == Invalid {
		return Step{Text: path}, ""
	}
	return step, rest
}

func cutName(text string) (Step, string) {
	end := strings.IndexAny(text, ".[")
	if end < 0 {
		end = len(text)
	}
	if end == 0 {
		return Step{}, ""
	}
	return Step{Kind: Field, Text: text[:end]}, text[end:]
}

// cutQuotedName accepts the escapes of both Go and JSON.
func cutQuotedName(text string) (Step, string) {
	end := 1
	for end < len(text) && text[end] != '"' {
		if text[end] == '\\' {
			end++
		}
		end++
	}
	if end >= len(text) || !strings.HasPrefix(text[end:], `"]`) {
		return Step{}, ""
	}

	quoted := text[:end+1]
	name, err := strconv.Unquote(quoted)
	if err != nil && json.Unmarshal([]byte(quoted), &name) != nil {
		return Step{}, ""
	}
	return Step{Kind: Field, Text: name}, text[end+2:]
}

func cutElement(text string) (Step, string) {
	end := findClosingBracket(text)
	if end <= 0 {
		return Step{}, ""
	}

	step := Step{Kind: Word, Text: text[:end]}
	index, err := strconv.Atoi(step.Text)
	switch {
	case err == nil && index < 0:
		step.Kind = Invalid
	case err == nil:
		step.Kind = Index
		step.Index = index
	case step.Text == "*":
		step.Kind = Wildcard
	case strings.Index(step.Text, "=") > 0:
		step.Kind = Selector
	}
	return step, text[end+1:]
}

// findClosingBracket returns -1 if there is none. It skips the indexes in a selector's
// value, as in [name=hosts[0].url].
func findClosingBracket(text string) int {
	for i := range len(text) {
		if text[i] != ']' {
			continue
		}

		beforeDigits := strings.TrimRight(text[:i], "0123456789")
		endsIndex := len(beforeDigits) < i && strings.HasSuffix(beforeDigits, "[")
		if !endsIndex {
			return i
		}
	}
	return -1
}
