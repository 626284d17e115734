package compare

import (
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// A path that is typed on the command line filters a review. Both sides are still loaded whole.

// isInScope reports whether a file of the review belongs to the typed paths on this side.
func (s *side) isInScope(name string) bool {
	file := s.resolve(name)
	return s.isTyped(file) || slices.ContainsFunc(s.listMembers(), func(m *member) bool { return m.isInScope != nil && m.isInScope(file) })
}

// isTyped reports whether an absolute path is at or below one of the typed paths.
func (s *side) isTyped(file string) bool {
	only := s.config.Only
	return len(only) == 0 || slices.ContainsFunc(only, func(dir string) bool { return locate.Within(dir, file) })
}

// selectInScope removes the diagnostics about the files outside of the typed paths.
func (m *member) selectInScope(all diag.List) diag.List {
	if m.isInScope == nil {
		return all
	}

	isPatchOfScope := m.result.NewPatchFilter()
	return slices.DeleteFunc(slices.Clone(all), func(d diag.Diagnostic) bool {
		file, err := filepath.Abs(d.Pos.File)
		return err == nil && d.Pos.File != "" && m.side.contains(file) && !m.isInScope(file) && !isPatchOfScope(d)
	})
}

// hideUnselected returns the builds of the base, with the head's version in place of each object
// that has nothing to do with the typed paths. Such an object then shows no difference, and still
// resolves references.
func (c *comparison) hideUnselected() (builds []project.Build) {
	if len(c.next.side.config.Only) == 0 {
		return c.before
	}

	// A changed file may patch any object of the builds that read it.
	selected := map[buildKey]bool{}
	for s, all := range map[*side][]project.Build{c.old.side: c.before, c.next.side: c.after} {
		isTypedChange := func(file string) bool { return s.isTyped(file) && slices.Contains(c.changed, s.relativize(file)) }
		for _, b := range all {
			if b.IsSelected || slices.ContainsFunc(b.Files, isTypedChange) {
				selected[identifyBuild(b)] = true
			}
		}
	}

	for _, b := range c.before {
		if !selected[identifyBuild(b)] {
			b = c.old.selectDocuments(b, true)
		}
		if selected[identifyBuild(b)] || len(b.Bundle.Documents) > 0 {
			builds = append(builds, b)
		}
	}
	for _, b := range c.after {
		if !selected[identifyBuild(b)] {
			builds = append(builds, c.next.selectDocuments(b, false))
		}
	}
	return builds
}

// selectDocuments returns a build with only the documents that are written inside the typed paths,
// or with only the other documents.
func (m *member) selectDocuments(b project.Build, typed bool) project.Build {
	b.Bundle = b.Bundle.WithDocuments(slices.DeleteFunc(slices.Clone(b.Bundle.Documents), func(d render.Document) bool {
		return m.side.isTyped(filepath.Join(m.result.Project.Root, d.Origin.Pos.File)) != typed
	}))
	return b
}
