package compare

import (
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// touchedFailures identifies the findings of the builds that fail, and that the change touches.
type touchedFailures struct {
	positions map[diag.Position]bool
	// doubted has the positions for the builds whose entry points may differ in the cluster.
	doubted map[diag.Position]bool
	// entryPoints are the keys of the entry points among them.
	entryPoints map[string]bool
	// unfollowed are the directories of the other programs among them that have no errors.
	unfollowed map[string]bool
	// dirs are the projects that cannot be checked at all.
	dirs []string
}

func (x *change) indexTouchedFailures() touchedFailures {
	t := touchedFailures{positions: map[diag.Position]bool{}, doubted: map[diag.Position]bool{}, entryPoints: map[string]bool{}, unfollowed: map[string]bool{}}
	for _, c := range x.projects {
		if c.next.isUnchecked && x.touchesProject(c.next) {
			for _, f := range c.next.report.Findings {
				t.positions[f.Pos] = true
			}
			t.dirs = append(t.dirs, c.next.dir)
		}

		inputs := map[string]bool{}
		for _, b := range c.old.builds {
			inputs[b.Inputs] = true
		}

		for _, b := range c.next.builds {
			hasNewInputs := b.Inputs != "" && !inputs[b.Inputs]
			if !b.Failed || (!hasNewInputs && !x.touchesBuild(c, b)) {
				continue
			}

			for _, d := range b.Errors {
				if c.next.descendsFromDefaults(b) {
					t.doubted[d.Pos] = true
				} else {
					t.positions[d.Pos] = true
				}
			}
			if !b.EntryPoint.IsZero() {
				t.entryPoints[b.EntryPoint.Key().String()] = true
			} else if len(b.Errors) == 0 {
				t.unfollowed[path.Join(c.next.dir, b.Target.Entry)] = true
			}
		}
	}
	return t
}

// descendsFromDefaults reports whether a build's entry point comes from a chart that was rendered
// with only its default values. Whatever installs that chart may pass others.
func (m *member) descendsFromDefaults(b project.Build) bool {
	return !b.EntryPoint.IsZero() && slices.ContainsFunc(m.builds, func(root project.Build) bool {
		return hasOnlyDefaults(root) && !root.IsDeclared && findRoot(root) == findRoot(b)
	})
}

// touchesProject counts every file for the top project, which may read files beside it.
func (x *change) touchesProject(m *member) bool {
	return slices.ContainsFunc(x.changed, func(name string) bool { return m.dir == "." || lang.IsWithin(m.dir, name) })
}

// touchesBuild reports whether the change edits, adds or removes a file that a failed build may read.
func (x *change) touchesBuild(c *comparison, b project.Build) bool {
	inputs := map[string]bool{}
	for _, file := range b.Files {
		inputs[x.head.relativize(file)] = true
	}
	if b.IsDeclared || b.HasStatedValues {
		inputs[path.Join(c.next.dir, render.ProjectFile)] = true
	}

	return slices.ContainsFunc(x.changed, func(name string) bool {
		return inputs[name] || (lookUpAbove(inputs, name) && !isDocumentation(name) && !x.isBuiltElsewhere(name))
	})
}

// isBuiltElsewhere reports whether a build that succeeds on either side reads a file.
func (x *change) isBuiltElsewhere(name string) bool {
	if x.built == nil {
		x.built = map[string]bool{}
		for _, m := range slices.Concat(x.base.listMembers(), x.head.listMembers()) {
			for file := range m.indexFiles(func(b project.Build) bool { return !b.Failed }) {
				x.built[file] = true
			}
		}
	}
	return x.built[name]
}

// findRenewal returns why a finding that the base has too still counts, or "".
func (x *change) findRenewal(f check.Finding, touched touchedFailures) string {
	switch {
	case f.Severity == check.Error && (isSetupError(f.Diagnostic) || f.Cause == diag.NotInstalled):
		return noteSetup
	case touched.positions[f.Pos] && len(touched.dirs) > 0:
		return noteUnchecked
	case touched.positions[f.Pos], f.IsLimit() && touched.entryPoints[f.Object]:
		return noteUnbuilt
	case touched.doubted[f.Pos]:
		return noteDoubted
	case f.Code == lang.CodeNotFollowed && f.Pos.File != "" && lookUpAbove(touched.unfollowed, x.head.nameFile(f.Pos.File)):
		return noteUnbuilt
	case f.Cause == diag.NotChecked && f.Object == "" && x.isChanged(x.head.nameFile(f.Pos.File)):
		return noteUnchecked
	case f.Code == project.CodeBrokenSchema && x.changesObject(f.Object):
		return noteUnchecked
	}
	return ""
}

// changesObject reports whether the head has a version of an object that the base lacks.
func (x *change) changesObject(key string) bool {
	listVersions := func(s *side) (versions []string) {
		for _, m := range s.listMembers() {
			for _, b := range m.builds {
				if b.Bundle == nil {
					continue
				}
				for _, d := range b.Bundle.Documents {
					if d.Object.Key().String() == key {
						versions = append(versions, string(d.Object.JSON()))
					}
				}
			}
		}
		return versions
	}
	return !isSubset(listVersions(x.head), listVersions(x.base))
}
