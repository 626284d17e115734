package follow

import (
	"path"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

// UnusedNote is added to an error that is reported as a warning.
const UnusedNote = "only a warning: no entry point deploys this"

// isSwitchedOff reports whether a unit lies right below a kustomization that another root
// deploys, and that does not list it. Its entry points then reach no cluster.
func (f *follower) isSwitchedOff(u *unit) bool {
	const maxLevels = 2

	dir := u.entry
	for range maxLevels {
		if dir = path.Dir(dir); dir == "." || !f.Replace {
			return false
		}

		file := findKustomizationFile(f.FS, dir)
		if file == "" {
			continue
		}
		return !u.tree.covered[file] && slices.ContainsFunc(f.units, func(other *unit) bool {
			return other.isFollowed && other.tree.namesPaths() && other.tree.covered[file]
		})
	}
	return false
}

// deploysMostUnits reports whether the entry points describe the repository, so that the
// remaining units are unlikely to be deployed in another way.
func (f *follower) deploysMostUnits() bool {
	replaced, remaining := 0, 0
	for _, u := range f.units {
		if u.isReplaced {
			replaced++
		} else if !u.isFollowed || !u.tree.namesPaths() {
			remaining++
		}
	}
	return !f.hasGenerators && replaced > 0 && replaced >= remaining
}

// mayBeUnused excludes a root that does not render, and programs in Writ's own languages.
func (f *follower) mayBeUnused(u *unit) bool {
	files := f.listFiles(u)
	if len(files) == 0 || !yaml.HasExtension(files[0]) {
		return false
	}

	outline, _ := new(render.Outliner).Outline(u.target.Options(f.FS, f.Dir, nil)) // it lists what it can
	return !slices.ContainsFunc(outline.Files, func(name string) bool { return MayNamePaths(f.FS, name) })
}

// softenErrors turns the errors from an index on into warnings.
func (r *Result) softenErrors(from int) {
	for _, d := range r.Errors[from:] {
		d.Notes = append(slices.Clip(d.Notes), diag.Note{Text: UnusedNote})
		r.Warnings = append(r.Warnings, d)
	}
	r.Errors = r.Errors[:from]
}
