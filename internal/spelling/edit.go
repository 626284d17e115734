package spelling

import "strings"

var separators = strings.NewReplacer("_", "", "-", "")

// IsNearMiss reports whether two names differ by at most one edit, apart from letter case,
// hyphens and underscores. It is stricter than [Nearest], for names that may both be valid.
func IsNearMiss(a, b string) bool {
	a = separators.Replace(strings.ToLower(a))
	b = separators.Replace(strings.ToLower(b))
	return a == b || max(len(a), len(b)) > 2 && distance(a, b) == 1
}
