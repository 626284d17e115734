// Package display formats changed values for plans, reviews and error messages.
// Values that differ never get the same text, and every omission is stated.
// Callers replace Secret values by digests first.
package display

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/visible"
)

const (
	maxInline = 120 // characters of a value that shares a line with other text
	margin    = 40  // characters of context around a difference within a line
)

// MaxLine is the length at which size-limited output truncates a line.
const MaxLine = 1000

// FormatValue returns a decoded JSON value on one line of bounded length.
func FormatValue(v any) string { return visible.Truncate(formatWhole(v), maxInline) }

// formatWhole returns compact JSON, or a plain word without quotes.
func formatWhole(v any) string {
	needsQuotes := func(r rune) bool { return strings.ContainsRune(" \t\",`", r) || visible.IsInvisible(r) }
	if s, ok := v.(string); ok && s != "" && !strings.ContainsFunc(s, needsQuotes) {
		return s
	}
	return visible.Escape(encode(v))
}

func encode(v any) string {
	b, err := object.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(b)
}

// Contrast formats several versions of a value, each on one line. Long ones are
// reduced to the places where they first differ from one another. A nil value
// gets the text absent.
func Contrast(absent string, values ...any) []string {
	texts := formatDistinct(absent, values)
	out := slices.Clone(texts)
	for i, text := range texts {
		runes := []rune(text)
		if len(runes) <= maxInline {
			continue
		}
		var offsets []int
		for j, other := range texts {
			if values[j] != nil && other != text {
				offsets = append(offsets, countCommonPrefix(runes, []rune(other)))
			}
		}
		out[i] = formatExcerpts(runes, offsets)
	}
	return out
}

// formatDistinct quotes the strings that would look like another value, as "1"
// does beside 1.
func formatDistinct(absent string, values []any) []string {
	texts := make([]string, len(values))
	for i, v := range values {
		if texts[i] = absent; v != nil {
			texts[i] = formatWhole(v)
		}
	}
	out := slices.Clone(texts)
	for i, v := range values {
		for j, other := range values {
			if s, ok := v.(string); ok && !reflect.DeepEqual(v, other) && norm.NFC.String(texts[i]) == norm.NFC.String(texts[j]) {
				out[i] = strconv.QuoteToASCII(s)
			}
		}
	}
	return out
}

func countCommonPrefix(a, b []rune) int {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

func formatExcerpts(text []rune, offsets []int) string {
	if len(offsets) == 0 {
		return visible.Truncate(string(text), maxInline)
	}
	slices.Sort(offsets)
	var out strings.Builder
	end := 0
	for _, at := range offsets {
		start := max(end, at-margin)
		if start > end {
			out.WriteString("…")
		}
		end = min(len(text), at+margin)
		out.WriteString(string(text[start:end]))
	}
	if end < len(text) {
		out.WriteString("…")
	}
	return fmt.Sprintf("%s (excerpt of %d characters)", &out, len(text))
}

// FitsInline reports whether all values are short and have no line breaks.
// Otherwise DiffValues shows their differences better than Contrast.
func FitsInline(values ...any) bool {
	return !slices.ContainsFunc(values, func(v any) bool {
		s, _ := v.(string)
		return strings.Contains(strings.TrimSuffix(s, "\n"), "\n") || utf8.RuneCountInString(formatWhole(v)) > maxInline
	})
}
