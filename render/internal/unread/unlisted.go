package unread

import (
	"io/fs"
	"path"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

func findKustomization(fsys fs.FS, dir string) string {
	for _, p := range ListTools(fsys, dir) {
		if p.Language == render.Kustomize {
			return p.File
		}
	}
	return ""
}

// FindUnlistedDir returns a warning for a file that nothing includes, if the kustomization
// above its directory lists a directory beside it.
func FindUnlistedDir(fsys fs.FS, name string) diag.List {
	dir := path.Dir(name)
	parent := path.Dir(dir)
	file := findKustomization(fsys, parent)
	if file == "" || dir == "." {
		return nil
	}

	data, _ := lang.ReadSource(fsys, file) // the build reports these errors
	documents, _ := yaml.Parse(file, data)
	listsSibling := false
	for _, k := range documents {
		for _, v := range k.All() {
			item := path.Join(parent, v.Text)
			if lang.IsWithin(dir, item) {
				return nil
			}
			listsSibling = listsSibling || (path.Dir(item) == parent && item != parent && findKustomization(fsys, item) != "")
		}
	}
	if !listsSibling {
		return nil
	}
	return diag.List{newWarning(name, "is not included: "+file+" lists directories beside it, but not this one", "add it to resources")}
}

// FindUnlistedFiles warns of the unused manifests beside a kustomization file.
func FindUnlistedFiles(fsys fs.FS, file string, isUsed func(name string) bool) (warnings diag.List) {
	entries, _ := fs.ReadDir(fsys, path.Dir(file)) // Search reports what is unreadable
	for _, e := range entries {
		name := path.Join(path.Dir(file), e.Name())
		if !yaml.Holds(e.Name()) || isUsed(name) {
			continue
		}

		data, _ := lang.ReadSource(fsys, name)
		if IsManifest(name, data) {
			warnings = append(warnings, FindStray(fsys, name)...)
		}
	}
	return warnings
}
