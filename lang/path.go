package lang

import (
	"io/fs"
	"iter"
	"path"
	"strings"

	"github.com/writ-dev/writ/internal/pathexpr"
)

// JoinField extends a path by a member: ".spec" and "replicas" make
// ".spec.replicas". A name that is not an identifier is quoted in brackets:
// .metadata.labels["app.kubernetes.io/name"].
func JoinField(path, name string) string { return pathexpr.AppendField(path, name) }

// JoinIndex extends a path by a list element: ".spec.containers[0]".
func JoinIndex(path string, i int) string { return pathexpr.AppendIndex(path, i) }

// All yields v and everything inside it with its path, parents first and in
// the order of the tree. The path of v itself is "".
func (v Value) All() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		v.walk("", yield)
	}
}

func (v Value) walk(path string, yield func(string, Value) bool) bool {
	if !yield(path, v) {
		return false
	}
	for i, item := range v.Items {
		if !item.walk(JoinIndex(path, i), yield) {
			return false
		}
	}
	for _, f := range v.Fields {
		if !f.Value.walk(JoinField(path, f.Name), yield) {
			return false
		}
	}
	return true
}

// At returns the value at a path as All and the Join functions write it, and
// whether there is one.
func (v Value) At(path string) (Value, bool) {
	elements, ok := SplitPath(path)
	if !ok {
		return Value{}, false
	}
	return v.Inside(elements)
}

// Inside returns the value at a path that is taken apart, and whether there is
// one.
func (v Value) Inside(elements []Element) (Value, bool) {
	for _, e := range elements {
		ok := v.Kind == List && e.Index < len(v.Items)
		if e.Index < 0 {
			v, ok = v.Field(e.Name)
		} else if ok {
			v = v.Items[e.Index]
		}
		if !ok {
			return Value{}, false
		}
	}
	return v, true
}

// Element is one step of a path: a member's name, with Index -1, or the index of
// a list's element.
type Element struct {
	Name  string
	Index int
}

// WrittenPath is the path that a person means, who may leave out the first dot,
// write one before a bracket, and write "." for all of a value.
func WrittenPath(text string) string { return pathexpr.NormalizeStart(text) }

// SplitPath takes a path apart that is written as the Join functions do, and
// reports whether it is one.
func SplitPath(path string) ([]Element, bool) {
	var elements []Element
	for path != "" {
		var step pathexpr.Step
		step, path = pathexpr.Cut(path)
		switch step.Kind {
		case pathexpr.Field:
			elements = append(elements, Element{Name: step.Text, Index: -1})
		case pathexpr.Index:
			elements = append(elements, Element{Index: step.Index})
		default:
			return nil, false
		}
	}
	return elements, true
}

// JoinPath is the path of elements.
func JoinPath(elements []Element) string {
	path := ""
	for _, e := range elements {
		if e.Index >= 0 {
			path = JoinIndex(path, e.Index)
		} else {
			path = JoinField(path, e.Name)
		}
	}
	return path
}

// SplitEntry takes the name of a package off an entry, as CUE writes it: DIR:NAME,
// for a directory that holds several.
func SplitEntry(entry string) (name, packageName string) {
	before, after, _ := strings.Cut(entry, ":")
	if after == "" || strings.ContainsAny(after, ":./") {
		return entry, ""
	}
	return path.Clean(before), after
}

// ResolveEntry is [SplitEntry], except for a file or directory whose own name has a colon.
func ResolveEntry(fsys fs.FS, entry string) (name, packageName string) {
	return NewReader(Program{FS: fsys}).ResolveEntry(entry)
}

// ResolveEntry is the function of that name, for the reader's files.
func (r *Reader) ResolveEntry(entry string) (name, packageName string) {
	name, packageName = SplitEntry(entry)
	if packageName == "" {
		return name, ""
	}
	if _, err := r.Stat(entry); err == nil {
		return entry, ""
	}
	return name, packageName
}

var patternEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// EscapePattern returns the pattern of [path.Match] that matches only name.
func EscapePattern(name string) string { return patternEscaper.Replace(name) }

// IsWithin reports whether a path is dir, or is below it. Both are clean, with slashes.
func IsWithin(dir, name string) bool {
	return dir == "." || name == dir || strings.HasPrefix(name, dir+"/")
}
