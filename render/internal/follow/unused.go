package follow

import (
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// UnusedNote is added to an error that is reported as a warning.
const UnusedNote = "only a warning: no entry point deploys this from a root, and writ.yaml does not list it as a unit"

// isRoot reports whether a unit's tree reaches a cluster.
func (f *follower) isRoot(u *unit) bool {
	return u.isFollowed && (u.tree.namesPaths() || f.isInStatedRoot(u)) && !f.isSwitchedOff(u)
}

// isInStatedRoot reports whether one of the roots in writ.yaml is or contains a unit.
func (f *follower) isInStatedRoot(u *unit) bool {
	return f.Replace && slices.ContainsFunc(f.Roots, func(root render.PathPattern) bool { return root.Covers(u.target.Entry) })
}

// isStatedRoot reports whether one of the roots in writ.yaml names exactly the unit.
func (f *follower) isStatedRoot(u *unit) bool {
	return f.Replace && slices.ContainsFunc(f.Roots, func(root render.PathPattern) bool {
		matches, _ := path.Match(root.Pattern, u.target.Entry) // reading writ.yaml has validated it
		return matches
	})
}

// isSwitchedOff reports whether a unit is known to reach no cluster: writ.yaml states other
// roots, or the unit is below a deployed kustomization that does not list it.
func (f *follower) isSwitchedOff(u *unit) bool {
	name := u.target.Unit
	switch {
	case !f.Replace || f.Declared[name] || f.Releases[name] || f.isStatedRoot(u):
		return false
	case len(f.Roots) > 0 && !f.isInStatedRoot(u):
		return true
	case !u.isFollowed || u.tree.replacesRoot:
		return false
	}

	for _, above := range f.listKustomizationsAbove(u) {
		buildsAbove := func(other *unit) bool {
			return other != u && other.isFollowed && other.tree.covered[above] && other.tree.namesPaths()
		}
		if !u.tree.covered[above] && slices.ContainsFunc(f.units, buildsAbove) {
			return true
		}
	}
	return false
}

// listKustomizationsAbove leaves out the top of the module, which is above everything.
func (f *follower) listKustomizationsAbove(u *unit) []string {
	if u.above != nil {
		return u.above
	}

	u.above = []string{}
	for dir := path.Dir(u.entry); dir != "." && dir != ".."; dir = path.Dir(dir) {
		if file := findKustomizationFile(f.FS, dir); file != "" {
			u.above = append(u.above, file)
		}
	}
	return u.above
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
