package lang

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/internal/pathexpr"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// Pick is At for a path that a person gave: where there is nothing, the error
// says what there is.
func (v Value) Pick(path string) (Value, error) {
	at := WrittenPath(path)
	if _, ok := pathexpr.Split(at); !ok {
		return v, diag.List{{Code: "LANG008", Message: path + " is not a valid path", Hint: `paths are like .a.b[0]["c/d"]`}}
	}

	nearest, part, ok := v.Resolve(at)
	if !ok {
		hint := cmp.Or(nearest, "the value") + " " + part.contents()
		return v, diag.List{{Code: "LANG008", Message: "there is nothing at " + path, Hint: hint}}
	}
	return part, nil
}

// maxListed bounds the names in a hint.
const maxListed = 12

func (v Value) contents() string {
	switch v.Kind {
	case Object:
		var names []string
		for _, f := range v.Fields {
			names = append(names, f.Name)
		}
		if len(names) == 0 {
			return "has no fields"
		}
		return "has " + phrase.JoinFirst(names, maxListed)
	case List:
		return fmt.Sprintf("is a list of %d", len(v.Items))
	}
	return "is " + map[Kind]string{Null: "null", Bool: "a boolean", Number: "a number", String: "a string"}[v.Kind]
}

// Instead lists some of the names that there are instead of a wrong one, those that
// begin as it does first.
func Instead(names []string, wrong string) string {
	names = slices.SortedStableFunc(slices.Values(names), func(a, b string) int { return cmp.Compare(alike(b, wrong), alike(a, wrong)) })
	return phrase.JoinFirst(names, 5)
}

// alike is how many bytes two names have in common at the beginning.
func alike(a, b string) int {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}
