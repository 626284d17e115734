// Package visible makes any text safe to show on one line.
package visible

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape replaces invisible characters and terminal controls, except tabs, by
// Go escape sequences.
func Escape(s string) string {
	var out strings.Builder
	for _, r := range s {
		if IsInvisible(r) {
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

// IsInvisible reports whether a character would not be seen, or would change how others are.
func IsInvisible(r rune) bool {
	return r != '\t' && !unicode.IsPrint(r) ||
		r > unicode.MaxASCII && unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

// Truncate shortens s to limit characters and says how many it omits.
func Truncate(s string, limit int) string {
	n := utf8.RuneCountInString(s)
	if n <= limit {
		return s
	}
	return fmt.Sprintf("%s… (%d more characters)", string([]rune(s)[:limit]), n-limit)
}
