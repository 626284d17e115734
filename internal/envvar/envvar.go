// Package envvar implements Kubernetes' syntax for references to environment variables:
// $(NAME) is a reference, and $$ is a dollar sign. It also finds the hosts that values name.
package envvar

import (
	"slices"
	"strings"
)

// Escape returns the text that expands to text.
func Escape(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// Expand replaces each reference by the value that lookup returns. A reference to an
// undefined variable stays as it is.
func Expand(text string, lookup func(name string) (value string, isDefined bool)) string {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, "$")
		out.WriteString(before)
		if !found {
			return out.String()
		}

		inside, isOpened := strings.CutPrefix(after, "(")
		name, rest, isClosed := "", "", false
		if isOpened {
			name, rest, isClosed = strings.Cut(inside, ")")
		}
		if !isClosed {
			out.WriteByte('$')
			text = strings.TrimPrefix(after, "$")
			continue
		}

		value, isDefined := lookup(name)
		if !isDefined {
			value = "$(" + name + ")"
		}
		out.WriteString(value)
		text = rest
	}
}

// ListReferences returns the names that a text refers to, each once, in their order.
func ListReferences(text string) (names []string) {
	if !strings.Contains(text, "$(") {
		return nil
	}

	Expand(text, func(name string) (string, bool) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
		return "", true
	})
	return names
}
