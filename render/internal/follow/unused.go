package follow

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// UnusedNote is added to an error that is reported as a warning.
const UnusedNote = "only a warning: no entry point deploys this, and it is no unit of writ.yaml"

// isSwitchedOff reports whether the kustomizations of another root leave a unit out: one
// has it in a comment, one right above it does not list it, or they pick others from its
// directory of bases. Its entry points then reach no cluster.
func (f *follower) isSwitchedOff(u *unit) bool {
	if !f.Replace || f.Declared[u.target.Unit] || u.tree.replacesRoot {
		return false
	}

	above := f.findKustomizationAbove(u)
	bases, _, isBase := strings.Cut("/"+u.entry, "/base/")
	bases = strings.TrimPrefix(bases+"/base", "/")

	return slices.ContainsFunc(f.units, func(other *unit) bool {
		if other == u || !other.isFollowed || !other.tree.namesPaths() {
			return false
		}

		isUnlisted := above != "" && other.tree.covered[above] && !u.tree.covered[above]
		isUnpicked := isBase && !lang.IsWithin(bases, other.entry) && other.tree.hasEntryIn(bases)
		commented := other.tree.listCommentedPaths()
		isCommented := commented[u.entry] || slices.ContainsFunc(f.listFiles(u), func(name string) bool { return commented[name] })
		return isUnlisted || isUnpicked || isCommented
	})
}

// findKustomizationAbove looks two levels up, but not at the top of the module.
func (f *follower) findKustomizationAbove(u *unit) string {
	for _, dir := range []string{path.Dir(u.entry), path.Dir(path.Dir(u.entry))} {
		if file := findKustomizationFile(f.FS, dir); file != "" && dir != "." {
			return file
		}
	}
	return ""
}

func (t *tree) hasEntryIn(dir string) bool {
	return slices.ContainsFunc(t.entries, func(e *entry) bool { return e.kind != helmRelease && lang.IsWithin(dir, e.doc.Origin.Pos.File) })
}

// listCommentedPaths returns the list items that the tree's kustomizations comment out.
func (t *tree) listCommentedPaths() map[string]bool {
	if t.commented != nil {
		return t.commented
	}

	files := slices.Collect(maps.Keys(t.covered))
	if t.root.bundle != nil {
		for _, r := range t.root.bundle.Reads {
			files = append(files, r.File)
		}
	}

	t.commented = map[string]bool{}
	for _, name := range files {
		if !unread.IsKustomizationName(path.Base(name)) {
			continue
		}
		for _, item := range unread.ListCommentedPaths(t.FS, name) {
			t.commented[item] = true
		}
	}
	return t.commented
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

// mayBeUnused excludes a root that does not render, programs in Writ's own languages, and
// what an entry point may name that was not followed.
func (f *follower) mayBeUnused(u *unit) bool {
	files := f.listFiles(u)
	if len(files) == 0 || !yaml.HasExtension(files[0]) {
		return false
	}

	mayName := func(prefix string) bool { return strings.HasPrefix(u.entry, prefix) }
	for _, root := range f.units {
		if root.isFollowed && slices.ContainsFunc(root.tree.unfollowed, mayName) && f.isRoot(root) {
			return false
		}
	}

	outline, _ := new(render.Outliner).Outline(u.target.Options(f.FS, f.Dir, nil)) // it lists what it can
	return !slices.ContainsFunc(outline.Files, func(name string) bool { return MayNamePaths(f.FS, name) })
}

// softenFindings turns the errors of an unused unit into warnings, and drops its warnings
// about what the cluster would have to supply. They start at the given indexes.
func (r *Result) softenFindings(firstError, firstWarning int) {
	kept := slices.DeleteFunc(r.Warnings[firstWarning:], func(d diag.Diagnostic) bool { return d.Code == lang.CodeNotFollowed })
	r.Warnings = r.Warnings[:firstWarning+len(kept)]

	for _, d := range r.Errors[firstError:] {
		if d.Code == Code && strings.Contains(d.Message, "${") {
			continue // the Kustomization that would list it may define the variable
		}
		d.Notes = append(slices.Clip(d.Notes), diag.Note{Text: UnusedNote})
		r.Warnings = append(r.Warnings, d)
	}
	r.Errors = r.Errors[:firstError]
}
