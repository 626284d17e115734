package project

import (
	"path"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// listPatchFiles returns the files that are patches and not manifests, relative to the project.
// A DIR/... entry that includes nested projects leaves out their patch files too.
func (l *loader) listPatchFiles() []string {
	files := slices.Clone(l.File.PatchFiles)
	for dir, nested := range l.readIncludedProjects() {
		for _, file := range nested.PatchFiles {
			files = append(files, relativePath(l.subdir, path.Join(dir, file)))
		}
	}

	slices.Sort(files)
	return files
}

// copyProjectFile returns a copy of the project file with the result of listPatchFiles.
func (l *loader) copyProjectFile() *render.Project {
	file := *l.File
	file.PatchFiles = l.listPatchFiles()
	return &file
}

// isPatchedBy reports whether the path is a patch file of a target's unit in any environment,
// or a directory of YAML with such a file.
func (r *resolution) isPatchedBy(t render.Target) bool {
	isInPath := func(p lang.Patch) bool {
		if p.File == "" || path.Dir(p.File) != r.name {
			return p.File == r.name
		}
		return detectLanguage(filepath.Join(r.project.Dir, r.name)) == render.YAML
	}

	for _, u := range r.project.File.Units {
		if u.Name != t.Of {
			continue
		}

		patches := slices.Clone(u.Patches)
		for _, more := range u.EnvironmentPatches {
			patches = append(patches, more...)
		}
		return slices.ContainsFunc(patches, isInPath)
	}
	return false
}
