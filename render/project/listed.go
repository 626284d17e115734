package project

import (
	"bytes"
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// omitListedFiles returns the units without the manifests that a kustomization in another
// directory lists. Such a file may be a patch, so it is checked only through the kustomization.
func (l *loader) omitListedFiles(units []render.Unit) (kept []render.Unit) {
	isPlain := func(u render.Unit) bool {
		return u.Language == "" && l.detectTarget(render.Target{Entry: u.Entry}) == render.YAML
	}
	if !slices.ContainsFunc(units, isPlain) {
		return units
	}

	listed := l.indexListedFiles()
	for _, u := range units {
		if len(listed) == 0 || !isPlain(u) {
			kept = append(kept, u)
			continue
		}

		outline, _ := yaml.Outline(lang.Program{FS: l.root.FS(), Entry: path.Join(l.subdir, u.Entry)}) // rendering reports the error
		if !slices.ContainsFunc(outline.Files, func(name string) bool { return listed[name] }) {
			kept = append(kept, u)
			continue
		}

		for _, name := range outline.Files {
			data, err := lang.ReadSource(l.root.FS(), name)
			if !listed[name] && (err != nil || unread.IsManifest(name, data)) {
				entry := relativePath(l.subdir, name)
				kept = append(kept, render.Unit{Name: entry, Entry: entry})
			}
		}
	}
	return kept
}

// indexListedFiles returns the paths above their own directories that kustomizations name.
func (l *loader) indexListedFiles() map[string]bool {
	listed := map[string]bool{}
	_ = fs.WalkDir(l.root.FS(), l.subdir, func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil: // the search reports what is unreadable
			return nil
		case e.IsDir() && name != l.subdir && (isSkippedDir(e.Name()) || l.isExcluded(name)):
			return fs.SkipDir
		case e.IsDir() || !unread.IsKustomizationName(e.Name()):
			return nil
		}

		data, _ := lang.ReadSource(l.root.FS(), name) // its build reports these errors
		if !bytes.Contains(data, []byte("..")) {
			return nil
		}

		documents, _ := yaml.Parse(name, data)
		for _, document := range documents {
			for _, v := range document.All() {
				if lang.IsWithin("..", path.Clean(v.Text)) && yaml.HasExtension(v.Text) {
					listed[path.Join(path.Dir(name), v.Text)] = true
				}
			}
		}
		return nil
	})
	return listed
}
