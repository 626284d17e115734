package unread

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// FindSettings returns a warning for each file in dir that looks like a project file
// or a kustomization, but has a name that Writ does not read.
func FindSettings(fsys fs.FS, dir string) (found diag.List) {
	entries, _ := lang.ReadDir(fsys, dir) // loading the project reports the error
	for _, e := range entries {
		want := guessSettingsName(e.Name())
		if want == "" || e.IsDir() {
			continue
		}
		_, err := fs.Stat(fsys, path.Join(dir, want))
		listed := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == want })
		name := path.Join(dir, e.Name())
		if err == nil && !listed && strings.EqualFold(e.Name(), want) {
			found = append(found, newWarning(name, "is read only where letter case is ignored, so not on Linux", "rename it to "+want))
			continue
		}
		if data, err := lang.ReadSource(fsys, name); err != nil || IsManifest(name, data) {
			continue
		}
		hint := "rename it to " + want
		if listed {
			hint = "merge it into " + want + ", or remove it"
		}
		found = append(found, diag.Diagnostic{Code: Code, Pos: diag.Position{File: name}, Message: "looks like " + want + ", but its settings are not applied", Hint: hint})
	}
	return found
}

// guessSettingsName returns the name that a misnamed file should have, or "".
func guessSettingsName(name string) string {
	if name == render.ProjectFile || name == "kustomization.yaml" || name == "kustomization.yml" {
		return ""
	}
	switch strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(name), "."), ".txt") {
	case "writ.yaml", "writ.yml", "writ.json", "writ.toml":
		return render.ProjectFile
	case "kustomization", "kustomization.yaml", "kustomization.yml":
		return "kustomization.yaml"
	}
	return ""
}
