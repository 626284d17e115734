package project

import (
	"bytes"
	"path"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// objectKeys matches what a broken manifest, or a policy file, still has.
var objectKeys = regexp.MustCompile(`apiVersion|(?m)(^|[{,])[\s-]*"?(kind|metadata|policies)"? *:`)

// hasObjectKeys tries the slow expression only on a text that has one of its words.
func hasObjectKeys(text []byte) bool {
	hasWord := func(word string) bool { return bytes.Contains(text, []byte(word)) }
	return slices.ContainsFunc([]string{"apiVersion", `kind"`, "kind:", "kind ", "metadata", "policies"}, hasWord) && objectKeys.Match(text)
}

// omitForeignFiles returns the units that check a target without the YAML of other tools,
// such as mkdocs.yml. It warns of those files if they are beside manifests.
func (l *loader) omitForeignFiles(t render.Target, isIgnored func(rule, name string) bool) (units []render.Unit, warnings diag.List) {
	whole := []render.Unit{{Name: t.Unit, Entry: t.Entry}}
	if l.detectTarget(t) != render.YAML {
		return whole, nil
	}
	outline, _ := yaml.Outline(lang.Program{FS: l.root.FS(), Entry: path.Join(l.subdir, t.Entry)}) // rendering reports the errors
	hasExcluded := false
	kept := slices.DeleteFunc(outline.Files, func(name string) bool {
		if l.isExcluded(name) {
			hasExcluded = true
			return true
		}

		data, err := lang.ReadSource(l.root.FS(), name)
		if err != nil || hasObjectKeys(lang.DecodeText(data)) && (!isIgnored(unread.Code, name) || unread.IsManifest(name, data)) {
			return false
		}
		if isEmptyFile(name, data) {
			return false
		}
		warnings = append(warnings, diag.Diagnostic{
			Code: unread.Code, Cause: diag.NotChecked, Pos: diag.Position{File: name}, Message: "is not a manifest, so its directory cannot be applied as it is",
			Hint: "move it elsewhere, or ignore " + unread.Code + " under lint.ignore",
		})
		return true
	})
	if len(warnings) == 0 && !hasExcluded {
		return whole, nil
	} else if !slices.ContainsFunc(kept, func(name string) bool {
		data, _ := lang.ReadSource(l.root.FS(), name)
		return unread.IsManifest(name, data)
	}) {
		warnings = nil
	}
	for _, name := range kept {
		entry := relativePath(l.subdir, name)
		units = append(units, render.Unit{Name: entry, Entry: entry})
	}
	return units, warnings
}

// isEmptyFile reports whether a file has no document. It does not parse a JSON file with content,
// which may be a large lock file.
func isEmptyFile(name string, data []byte) bool {
	if path.Ext(name) == ".json" && bytes.ContainsAny(data, "{[") {
		return false
	}

	documents, err := yaml.Parse(name, data)
	return err == nil && len(documents) == 0
}
