package display

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/internal/visible"
)

const (
	contextLines = 3
	longLine     = 200 // bytes from which a changed line is shown as windows
)

// DiffValues returns a line diff of two decoded JSON values; nil means absent.
// Lines start with "- ", "+ ", two spaces (context) or "@@" (a position). Only
// unchanged text is omitted.
func DiffValues(old, new any) []string {
	_, wasText := old.(string)
	_, isText := new.(string)
	raw := (wasText || old == nil) && (isText || new == nil)
	a, b := splitLines(old, raw), splitLines(new, raw)
	if old == nil || new == nil {
		return formatEdit(a, b)
	}
	var out []string
	addContext := func(lines []string) {
		for _, line := range lines {
			out = append(out, "  "+visible.Truncate(visible.Escape(strings.TrimSuffix(line, "\n")), longLine))
		}
	}
	for _, hunk := range groupEdits(findEdits(a, b), 2*contextLines) {
		at := max(0, hunk[0].Start-contextLines)
		if len(b) > 1 {
			out = append(out, fmt.Sprintf("@@ from line %d of %d @@", hunk[0].ReplStart-(hunk[0].Start-at)+1, len(b)))
		}
		for _, e := range hunk {
			addContext(a[at:e.Start])
			out = append(out, formatEdit(a[e.Start:e.End], b[e.ReplStart:e.ReplEnd])...)
			at = e.End
		}
		addContext(a[at:min(len(a), at+contextLines)])
	}
	return out
}

// splitLines returns the lines of a string if raw is set, and else of v as YAML.
func splitLines(v any, raw bool) []string {
	text, _ := v.(string)
	if v != nil && !raw {
		text = encode(v)
		if b, err := yaml.JSONToYAML([]byte(text)); err == nil {
			text = string(b)
		}
	}
	return slices.Collect(strings.Lines(text))
}

func isLong(line string) bool { return len(line) > longLine }

// formatEdit shows adjacent lines being replaced by others.
func formatEdit(old, new []string) []string {
	if !slices.ContainsFunc(old, isLong) || !slices.ContainsFunc(new, isLong) {
		return slices.Concat(markLines("- ", old, new), markLines("+ ", new, old))
	}
	if len(old) != len(new) || len(old) == 1 {
		return formatWindows(strings.Join(old, ""), strings.Join(new, ""))
	}
	var out []string
	for i := range old {
		out = append(out, formatEdit(old[i:i+1], new[i:i+1])...)
	}
	return out
}

// markLines prefixes lines with a mark. It quotes those that could be mistaken
// for one of the other side, which makes whitespace and line endings visible.
func markLines(mark string, lines, others []string) []string {
	similar := map[string]bool{}
	for _, line := range others {
		similar[stripWhitespace(line)] = true
		similar[stripWhitespace(visible.Escape(strings.TrimSuffix(line, "\n")))] = true
	}
	var out []string
	for _, line := range lines {
		text := visible.Escape(strings.TrimSuffix(line, "\n"))
		if similar[stripWhitespace(line)] || similar[stripWhitespace(text)] {
			text = strconv.QuoteToASCII(line)
		}
		out = append(out, mark+text)
	}
	return out
}

func stripWhitespace(s string) string { return norm.NFC.String(strings.Join(strings.Fields(s), "")) }

var token = regexp.MustCompile(`(?s)\w+|.`)

// splitWords splits text into words and single characters. Very long words, as
// in base64, become characters too.
func splitWords(text string) []string {
	var words []string
	for _, word := range token.FindAllString(text, -1) {
		if len(word) > margin/2 {
			words = append(words, strings.Split(word, "")...)
		} else {
			words = append(words, word)
		}
	}
	return words
}

// formatWindows shows each difference between two long lines with its context.
func formatWindows(old, new string) []string {
	const contextWords = 16
	a, b := splitWords(old), splitWords(new)
	var out []string
	total, column, counted := utf8.RuneCountInString(new), 1, 0
	for _, group := range groupEdits(findEdits(a, b), contextWords) {
		first, last := group[0], group[len(group)-1]
		column += utf8.RuneCountInString(strings.Join(b[counted:first.ReplStart], ""))
		counted = first.ReplStart
		was := []string{cutWindow(a, first.Start-contextWords, last.End+contextWords)}
		is := []string{cutWindow(b, first.ReplStart-contextWords, last.ReplEnd+contextWords)}
		if was[0] != is[0] {
			out = append(out, fmt.Sprintf("@@ around character %d of %d @@", column, total), markLines("- ", was, is)[0], markLines("+ ", is, was)[0])
		}
	}
	return out
}

func cutWindow(words []string, start, end int) string {
	text := strings.Join(words[max(0, start):min(len(words), end)], "")
	if start > 0 {
		text = "..." + text
	}
	if end < len(words) {
		text += "..."
	}
	return text
}
