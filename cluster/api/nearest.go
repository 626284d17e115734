package api

import "github.com/writ-dev/writ/internal/spelling"

// Nearest returns the candidate that s is most likely a typo of, or "" if none is
// close. A candidate that differs only in case wins. Otherwise it is the one with the
// smallest edit distance, which may be at most a third of the length of s, or 1 for a
// short s. It returns "" if s is longer than 64 bytes.
func Nearest(s string, candidates []string) string {
	return spelling.Nearest(s, candidates)
}
