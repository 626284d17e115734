// Package content finds mistakes in the texts of one document, which its schema allows:
// embedded files that do not parse, and misspelt or malformed well-known strings.
//
// All findings are warnings. None of them quotes a value of a Secret.
package content

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
)

// The codes of the warnings.
const (
	CodeSyntax     = "EmbeddedSyntax"
	CodeSuspicious = "SuspiciousValue"
)

// Result is what Check finds.
type Result struct {
	Warnings []api.Problem
	// Hosts are the host names that may be those of Services.
	Hosts []Host
}

// Check inspects all keys and strings of a decoded document.
func Check(k object.Key, root reference.Node) Result {
	w := &walker{key: k, isSecret: k.Kind == "Secret" || k.Kind == "SopsSecret"}
	w.walk("", root.Value)
	w.checkKind(root)

	slices.SortStableFunc(w.Warnings, func(a, b api.Problem) int { return strings.Compare(a.Path, b.Path) })
	slices.SortStableFunc(w.Hosts, func(a, b Host) int { return strings.Compare(a.Path, b.Path) })
	return w.Result
}

// IsVariable reports whether a name is unknown, or has a placeholder that is replaced later.
func IsVariable(name string) bool { return strings.ContainsAny(name, "${<%") || lang.HasUnknown(name) }

type walker struct {
	Result
	key      object.Key
	isSecret bool
	// steps lead to the current value. Few values need their path as a text.
	steps []step
}

// step is a member's name, or else a list index.
type step struct {
	name  string
	index int
}

func (w *walker) formatPath() (path string) {
	for _, s := range w.steps {
		if s.name == "" {
			path = api.IndexPath(path, s.index)
		} else {
			path = api.FieldPath(path, s.name)
		}
	}
	return path
}

func (w *walker) warn(code, path, hint, format string, args ...any) {
	w.Warnings = append(w.Warnings, api.Problem{Code: code, Path: path, Hint: hint, Message: fmt.Sprintf(format, args...)})
}

// isBelow reports whether the path of the current value has one of these members.
func (w *walker) isBelow(names ...string) bool {
	return slices.ContainsFunc(w.steps, func(s step) bool { return slices.Contains(names, s.name) })
}

// walk visits a value. The items of a list have the list's name.
func (w *walker) walk(name string, value any) {
	depth := len(w.steps)
	switch value := value.(type) {
	case map[string]any:
		w.checkMap(name, reference.Node{Value: value})
		for key, member := range value {
			w.steps = append(w.steps[:depth], step{name: key})
			if near := findKnownKey(key); near != "" {
				w.warn(CodeSuspicious, w.formatPath(), api.RenameTo(near), "%q looks like a misspelling of a well-known key", key)
			}
			w.walk(key, member)
		}
	case []any:
		for i, item := range value {
			w.steps = append(w.steps[:depth], step{index: i})
			w.walk(name, item)
		}
	case string:
		w.checkEmbedded(name, value)
		if !w.isSecret {
			w.checkText(name, value)
			w.collectHosts(value)
		}
	}
	w.steps = w.steps[:depth]
}
