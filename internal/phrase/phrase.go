// Package phrase formats counts and lists for messages.
package phrase

import (
	"fmt"
	"slices"
	"strings"
)

// Count returns a number with a regular noun: "1 document", "2 documents".
func Count[N ~int | ~int32 | ~int64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// JoinOr returns "a, b or c".
func JoinOr(words []string) string { return join(words, " or ") }

// JoinAnd returns "a, b and c".
func JoinAnd(words []string) string { return join(words, " and ") }

// JoinFirst names at most limit words, and counts the others: "a, b and 3 more".
func JoinFirst(words []string, limit int) string {
	if len(words) <= limit {
		return strings.Join(words, ", ")
	}
	return join(KeepFirst(words, limit), " ")
}

// KeepFirst returns at most limit lines, followed by "and 3 more" if it leaves some out.
// It does not modify lines.
func KeepFirst(lines []string, limit int) []string {
	if len(lines) <= limit {
		return lines
	}
	return append(slices.Clip(lines[:limit]), fmt.Sprintf("and %d more", len(lines)-limit))
}

func join(words []string, lastSeparator string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + lastSeparator + words[last]
}
