// Package typo tells misspelt names from names that are similar on purpose.
package typo

import (
	"regexp"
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

// IsOneEdit reports whether one insertion, deletion, replacement or swap of neighbors
// turns a into b. It does not allocate.
func IsOneEdit(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	if len(b) > len(a)+1 || a == b {
		return false
	}

	i := 0
	for i < len(a) && a[i] == b[i] {
		i++
	}
	if len(a) < len(b) {
		return a[i:] == b[i+1:]
	}
	return a[i+1:] == b[i+1:] || a[i] == b[i+1] && a[i+1] == b[i] && a[i+2:] == b[i+2:]
}

// IsLikely is a stricter and faster Resembles: the names differ only in case, or by one
// edit of a letter or separator.
func IsLikely(name, known string) bool {
	if !IsOneEdit(name, known) {
		return name != known && strings.EqualFold(name, known)
	}
	return separators.Replace(name) == separators.Replace(known) || Resembles(name, known)
}

var separators = strings.NewReplacer("-", "", "_", "", ".", "")

// Find returns the first of known that name is likely a typo of. It returns "" if there
// is none, or if name is known itself.
func Find(name string, known []string) (near string) {
	for _, candidate := range known {
		if candidate == name {
			return ""
		}
		if near == "" && IsLikely(name, candidate) {
			near = candidate
		}
	}
	return near
}

var hashSuffix = regexp.MustCompile(`-[245-9bcdfghkmt]{10}$`)

// TrimHash removes the suffix that kustomize's generators append to a name.
func TrimHash(name string) string { return hashSuffix.ReplaceAllString(name, "") }
