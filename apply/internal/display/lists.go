package display

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// Change is a change to show.
type Change struct {
	diff.Change
	// Source is the index of the closest original change.
	Source int
}

// AlignLists rewrites the changes that diff.Compare found in old, so that an
// element inserted into or removed from an unkeyed list is one change, not one
// for each element after it. Removed elements have their old index.
func AlignLists(old object.Object, changes []diff.Change) []Change {
	var out []Change
	var tree map[string]any
	for start, end := 0, 0; start < len(changes); start = end {
		list := findListPath(changes[start].Path)
		for end = start + 1; list != "" && end < len(changes) && findListPath(changes[end].Path) == list; {
			end++
		}
		run := changes[start:end]
		shown := run
		if len(run) > 1 && !old.IsZero() {
			if tree == nil {
				tree = old.Tree()
			}
			kind, _ := api.Lookup(old.Group(), old.Kind())
			was, _ := diff.Get(kind, tree, list)
			shown = alignList(list, was, run)
		}
		for _, c := range shown {
			i := slices.IndexFunc(run, func(r diff.Change) bool { return strings.HasPrefix(r.Path, c.Path) })
			out = append(out, Change{c, start + max(i, 0)})
		}
	}
	return out
}

var pathStep = regexp.MustCompile(`\["(?:[^"\\]|\\.)*"\]|\[[^\]]*\]|\.[^.\[]*`)

func parseIndex(step string) (int, bool) {
	i, err := strconv.Atoi(strings.Trim(step, "[]"))
	return i, err == nil && i >= 0
}

// findListPath returns the path of the outermost unkeyed list on a path, or "".
func findListPath(path string) string {
	for _, at := range pathStep.FindAllStringIndex(path, -1) {
		if _, ok := parseIndex(path[at[0]:at[1]]); ok {
			return path[:at[0]]
		}
	}
	return ""
}

// alignList rebuilds the new list from the changes and compares it again. It
// returns the changes as they are if they do not apply to old.
func alignList(path string, old any, changes []diff.Change) []diff.Change {
	new := old
	for _, c := range changes {
		var ok bool
		if new, ok = applyChange(new, pathStep.FindAllString(c.Path[len(path):], -1), c); !ok {
			return changes
		}
	}
	if aligned := compareAligned(path, trimLists(old), trimLists(new)); len(aligned) > 0 && len(aligned) < len(changes) {
		return aligned
	}
	return changes
}

// applyChange returns a copy of v with c applied. Removed list elements become nil.
func applyChange(v any, steps []string, c diff.Change) (_ any, ok bool) {
	if len(steps) == 0 {
		return c.New, reflect.DeepEqual(v, c.Old) && (c.Old != nil || c.New != nil)
	}
	switch x := v.(type) {
	case []any:
		i, isIndex := parseIndex(steps[0])
		if !isIndex || i > len(x) {
			return nil, false
		}
		list := make([]any, max(len(x), i+1))
		copy(list, x)
		list[i], ok = applyChange(list[i], steps[1:], c)
		return list, ok
	case map[string]any:
		name, plain := strings.CutPrefix(steps[0], ".")
		if !plain {
			var err error
			if name, err = strconv.Unquote(strings.Trim(name, "[]")); err != nil {
				return nil, false
			}
		}
		x = maps.Clone(x)
		if x[name], ok = applyChange(x[name], steps[1:], c); x[name] == nil {
			delete(x, name)
		}
		return x, ok
	}
	return nil, false
}

// trimLists returns a copy of v without the nil elements at the ends of its lists.
func trimLists(v any) any {
	switch x := v.(type) {
	case []any:
		list, end := make([]any, len(x)), 0
		for i, e := range x {
			if list[i] = trimLists(e); e != nil {
				end = i + 1
			}
		}
		return list[:end]
	case map[string]any:
		x = maps.Clone(x)
		for name, e := range x {
			x[name] = trimLists(e)
		}
		return x
	}
	return v
}

func compareAligned(path string, old, new any) []diff.Change {
	if reflect.DeepEqual(old, new) {
		return nil
	}
	switch was := old.(type) {
	case []any:
		if is, ok := new.([]any); ok {
			return compareElements(path, was, is)
		}
	case map[string]any:
		if is, ok := new.(map[string]any); ok {
			both := maps.Clone(was)
			maps.Copy(both, is)
			var out []diff.Change
			for _, name := range slices.Sorted(maps.Keys(both)) {
				out = append(out, compareAligned(api.FieldPath(path, name), was[name], is[name])...)
			}
			return out
		}
	}
	return []diff.Change{{Path: path, Old: old, New: new}}
}

func compareElements(path string, old, new []any) []diff.Change {
	var out []diff.Change
	for _, e := range findEdits(encodeEach(old), encodeEach(new)) {
		for i, j := e.Start, e.ReplStart; i < e.End || j < e.ReplEnd; i, j = i+1, j+1 {
			switch {
			case i >= e.End:
				out = append(out, diff.Change{Path: api.IndexPath(path, j), New: new[j]})
			case j >= e.ReplEnd:
				out = append(out, diff.Change{Path: api.IndexPath(path, i), Old: old[i]})
			default:
				out = append(out, compareAligned(api.IndexPath(path, j), old[i], new[j])...)
			}
		}
	}
	return out
}

func encodeEach(list []any) []string {
	out := make([]string, len(list))
	for i, v := range list {
		out[i] = encode(v)
	}
	return out
}
