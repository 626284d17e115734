// Package typo tells misspelt names from names that are similar on purpose.
package typo

import (
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

// Resembles reports whether name looks like a misspelling of known, rather than a name
// of the same series, such as web-2 beside web-1 or app-b beside app-a.
func Resembles(name, known string) bool {
	split := func(s string) []string {
		return strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune("-._0123456789", r) })
	}
	words, others := split(name), split(known)
	if len(words) != len(others) {
		return false
	}
	typos := 0
	for i, word := range words {
		if word == others[i] {
			continue
		}
		if len(others[i]) < 3 || api.Nearest(word, others[i:i+1]) == "" {
			return false
		}
		typos++
	}
	return typos == 1
}
