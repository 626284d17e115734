package render

import (
	"io/fs"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/typo"
)

// This file finds the overrides of an app that does not exist, such as one whose row was
// removed from a table.

// reportOverride warns of m if it only sets options of the apps among its siblings, and is
// not a setting that they are made of.
func (f *unusedFinder) reportOverride(m member, siblings []member) (reported bool) {
	pos := own(m.Value.Pos, m.Pos)
	if m.Name == "" || len(m.Value.Fields) == 0 || lang.IsLibrary(pos.File) {
		return false
	}

	apps := slices.DeleteFunc(slices.Clone(siblings), func(sibling member) bool { return !f.isApp(sibling) })
	if len(apps) == 0 || !hasOnlyOptions(m.Value, apps) || f.isUsed(m.Value) || f.isMentioned(m.Name, siblings) {
		return false
	}

	// Of alternatives, such as the settings of each size, a computed name selects only one.
	isSelected := func(sibling member) bool {
		_, holds := f.holders[sibling.path]
		isShared := func(field lang.Field) bool { return hasField(sibling.Value, field.Name) }
		return !holds && slices.ContainsFunc(m.Value.Fields, isShared) && f.isUsed(sibling.Value)
	}
	if slices.ContainsFunc(siblings, isSelected) {
		return false
	}

	var names []string
	for _, app := range apps {
		names = append(names, app.Name)
	}

	hint := "remove it, or correct the name; if it only holds settings, hide the field"
	if near := typo.Find(m.Name, names); near != "" {
		hint = api.DidYouMean(near)
	}

	f.found = append(f.found, diag.Diagnostic{
		Code:    lang.CodeUnused,
		Pos:     pos,
		Path:    m.path,
		Message: "sets options, but there is no app of this name",
		Hint:    hint,
	})
	return true
}

// isApp reports whether m has documents: under documents in CUE, or as its fields in Jsonnet.
func (f *unusedFinder) isApp(m member) bool {
	if isDocument, holds := f.holders[m.path]; isDocument || !holds {
		return false
	}

	return slices.ContainsFunc(m.Value.Fields, func(field lang.Field) bool {
		return field.Name == "documents" || f.holders[api.FieldPath(m.path, field.Name)]
	})
}

// hasOnlyOptions reports whether each field of v is an option of the library, or a field of
// one of the apps.
func hasOnlyOptions(v lang.Value, apps []member) bool {
	for _, field := range v.Fields {
		isInApp := func(app member) bool { return hasField(app.Value, field.Name) }
		if !slices.Contains(appFields, field.Name) && !slices.ContainsFunc(apps, isInApp) {
			return false
		}
	}
	return true
}

// isMentioned reports whether a file that declares one of the members has a name other than
// as a label. A setting that apps only compute with leaves no other trace.
func (f *unusedFinder) isMentioned(name string, members []member) bool {
	// The group is empty unless the name is a label or the start of a longer name.
	occurrence, err := regexp.Compile(`(?:^|[^\w-])` + regexp.QuoteMeta(name) + `(["']?\s*[+?!]?:|[\w-]|)`)
	if err != nil || f.sources == nil {
		return false
	}

	files := map[string]bool{}
	for _, m := range members {
		files[m.Pos.File] = true
		files[m.Value.Pos.File] = true
	}

	for file := range files {
		text, err := fs.ReadFile(f.sources, file)
		if err != nil {
			continue // it belongs to the library or to another module
		}

		for _, match := range occurrence.FindAllSubmatch(text, -1) {
			if len(match[1]) == 0 {
				return true
			}
		}
	}
	return false
}
