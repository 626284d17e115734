package catalog

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/typo"
)

// Absence validates assertions that a bundle lacks a document or a field.
type Absence struct {
	Catalog Catalog
	Bundle  *render.Bundle
	// FS is the module root that the bundle was rendered from.
	FS fs.FS
}

// Selector selects documents. Empty fields match all.
type Selector struct{ APIVersion, Kind, Name, Namespace string }

// CheckSelector returns a problem if a selector could never match. A kind or name
// that the program's sources spell out may be rendered with other inputs.
func (a Absence) CheckSelector(s Selector) *api.Problem {
	if s.APIVersion != "" {
		if p := a.Catalog.checkAPIVersion(s.APIVersion, s.Kind); p != nil {
			return p
		}
	}
	near := a.Catalog.SuggestKind(s.Kind)
	isCustom := s.APIVersion != "" && !typo.Resembles(s.Kind, near)
	if s.Kind != "" && near != s.Kind && !isCustom && !schema.IsRemoved(s.Kind) && !a.isWritten(`kind["']?\s*[:=]+\s*["']?`, s.Kind) {
		p := &api.Problem{Message: "unknown kind " + s.Kind, Hint: "for a custom kind, list its CRD under schemas in " + render.ProjectFile + ", or give its apiVersion"}
		if near != "" {
			p.Hint = api.DidYouMean(near)
		}
		return p
	}
	var names, namespaces []string
	for _, d := range a.Bundle.Documents {
		names, namespaces = append(names, d.Object.Name()), append(namespaces, d.Object.Namespace())
	}
	if p := a.checkName("name", s.Name, names); p != nil {
		return p
	}
	return a.checkName("namespace", s.Namespace, namespaces)
}

func (a Absence) checkName(field, name string, rendered []string) *api.Problem {
	i := slices.IndexFunc(rendered, func(known string) bool { return typo.Resembles(name, known) })
	if i < 0 || slices.Contains(rendered, name) || a.isWritten(`(["']|:\s+)`, name) {
		return nil
	}
	return &api.Problem{Message: fmt.Sprintf("the program never writes the %s %q", field, name), Hint: api.DidYouMean(rendered[i])}
}

// isWritten reports whether a source of the bundle has a word after a pattern.
func (a Absence) isWritten(prefix, word string) bool {
	pattern := regexp.MustCompile(prefix + regexp.QuoteMeta(strings.ToValidUTF8(word, "")) + `([^\w.-]|$)`)
	return slices.ContainsFunc(lang.FilesOf(a.Bundle.Reads), func(name string) bool {
		text, err := lang.ReadSource(a.FS, name)
		return err == nil && !lang.IsTest(name) && pattern.Match(text)
	})
}

// CheckPath returns a problem if a document cannot have a field at path, which is
// written as for render.Lookup, or lacks a list item that the path leads through.
func (a Absence) CheckPath(d render.Document, path string) *api.Problem {
	k, _ := a.Catalog.find(d.Object.APIVersion(), d.Object.Kind())
	tree, _ := lang.ParseJSON("", d.Object.JSON()) // canonical JSON
	var fields []string
	var missing *api.Problem
	steps := render.SplitPath(path)
	for i, step := range steps {
		elements, isPlain := lang.SplitPath(step)
		if isPlain && elements[0].Index < 0 {
			fields = append(fields, elements[0].Name)
			continue
		}
		keys, ok := parseItemSelector(step)
		if !ok {
			return &api.Problem{Message: fmt.Sprintf("invalid field path %q", path), Hint: `write steps such as .name, ["a.b"], [0] or [name=web]`}
		}
		fields = append(fields, Each)
		for _, key := range keys {
			if p := CheckField(k.Schema(), append(slices.Clip(fields), key)); p != nil {
				return p
			}
		}
		item := strings.Join(steps[:i+1], "")
		if _, ok := render.Lookup(tree, item); !ok && i+1 < len(steps) && missing == nil {
			missing = &api.Problem{Message: item + " selects no item", Hint: "correct the selector, or assert that the item itself is absent"}
		}
	}
	if p := CheckField(k.Schema(), fields); p != nil {
		return p
	}
	return missing
}

// parseItemSelector returns the field names in a step such as [0] or [port=80,protocol=TCP].
func parseItemSelector(step string) (keys []string, ok bool) {
	if len(step) < 3 || step[0] != '[' || step[1] == '"' || !strings.HasSuffix(step, "]") {
		return nil, false
	}
	inner := step[1 : len(step)-1]
	if i, err := strconv.Atoi(inner); err == nil {
		return nil, i >= 0
	}
	for part := range strings.SplitSeq(inner, ",") {
		if key, _, ok := strings.Cut(part, "="); ok && key != "" && key[0] != '-' { // not an argument such as --port=80
			keys = append(keys, key)
		}
	}
	return keys, true
}

// ListNulls returns the paths of the null fields in an expected value.
func ListNulls(want lang.Value) (paths []string) {
	for path, v := range want.All() {
		if v.Kind == lang.Null && path != "" {
			paths = append(paths, path)
		}
	}
	return paths
}
