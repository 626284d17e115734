package render

import (
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	source "github.com/writ-dev/writ/lang/yaml"
)

// resolvePatches returns the unit's patches in an environment, in the order of application.
// units are all programs of the project.
func (u Unit) resolvePatches(e Environment, units []Unit) []lang.Patch {
	patches := slices.Concat(u.Patches, u.EnvironmentPatches[e.Name])
	if len(patches) == 0 || u.group == "" {
		return patches
	}

	programs := 0
	for _, other := range units {
		isInEnvironment := other.everywhere || other.in(e.Units)
		if other.Pos == u.Pos && isInEnvironment { // it was expanded from the same unit
			programs++
		}
	}
	for i := range patches {
		patches[i].Programs = programs
	}
	return patches
}

// listPatchFilesIn returns the project's patch and values files that lie directly in a directory.
func (p *Project) listPatchFilesIn(dir string) (files []string) {
	for _, name := range slices.Concat(p.PatchFiles, p.ValuesFiles) {
		if path.Dir(name) == dir {
			files = append(files, name)
		}
	}
	return files
}

// holdsOnlyPatches reports whether a pattern has matched a patch file, or a directory whose
// only sources are patch files.
func (p *Project) holdsOnlyPatches(dir fs.FS, u Unit) bool {
	if u.group == "" {
		return false
	}

	patchFiles := p.listPatchFilesIn(u.Entry)
	if len(patchFiles) == 0 {
		return slices.Contains(p.PatchFiles, u.Entry)
	}

	entries, err := lang.ReadDir(dir, u.Entry)
	if err != nil || isPackage(entries) { // rendering reports the error
		return false
	}
	return !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !e.IsDir() && source.Holds(e.Name()) && !slices.Contains(patchFiles, path.Join(u.Entry, e.Name()))
	})
}
