package project

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/follow"
	"github.com/writ-dev/writ/render/internal/unread"
)

// Widen returns the Config with which a check or a review loads some paths, or c.Path if there
// are none. How a file is deployed depends on files anywhere in its repository. So the result
// has TOP/... in Path, and the original paths in [Selection.Only].
//
// It returns c and false if a path is to be loaded by itself: a Writ project, a unit or a
// program in one of Writ's languages; a program that is named without /... in a repository
// without entry points; and a directory that a search from the top would not enter.
func Widen(c Config, paths ...string) (_ Config, isWidened bool) {
	selectsPrograms := c.Entry != "" || c.Part != "" || len(c.Units)+len(c.Targets)+len(c.Only) > 0
	if c.Boundary != "" || selectsPrograms {
		return c, false
	}
	if len(paths) == 0 {
		paths = []string{cmp.Or(c.Path, ".")}
	}

	w := &widener{follows: c.Follow != nil, entryPoints: map[string]bool{}}
	var only []string
	commonTop := ""
	for _, name := range paths {
		top, typed := w.widen(name)
		commonTop = cmp.Or(commonTop, top)
		if top == "" || top != commonTop {
			return c, false
		}
		only = append(only, typed)
	}

	if !slices.Contains(only, commonTop) {
		c.Only = append(only, listLinkTargets(only)...)
	}
	c.Path = filepath.Join(nameDir(commonTop), "...")
	c.typed = paths
	return c, true
}

// listLinkTargets returns the directories that the symlinks below some paths lead to. A search
// from the top finds their programs under these names.
func listLinkTargets(paths []string) (targets []string) {
	for _, top := range paths {
		_ = filepath.WalkDir(top, func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.Type()&fs.ModeSymlink == 0 { // loading reports what is unreadable
				return nil
			}

			link, _ := os.Readlink(name) // then the target is the directory of the link
			target := filepath.Join(filepath.Dir(name), link)
			if info, err := os.Stat(name); err == nil && info.IsDir() && !filepath.IsAbs(link) && !locate.Within(target, name) {
				targets = append(targets, target)
			}
			return nil
		})
	}
	return targets
}

// widener remembers which repositories have entry points.
type widener struct {
	follows     bool
	entryPoints map[string]bool
}

// widen returns the absolute top of a path and the absolute path, or empty strings.
func (w *widener) widen(name string) (top, typed string) {
	dir, program, err := SplitPath(name)
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	if err != nil || name == "-" || strings.HasPrefix(program, ":") {
		return "", ""
	}

	if program == "..." {
		return keepIfSearched(w.findTop(dir), dir)
	}

	typed = filepath.Join(dir, program)
	if isWritProgram(dir, typed) {
		return "", ""
	}
	if top = w.findTop(dir); !w.statesDeployment(top) {
		return "", ""
	}
	return keepIfSearched(top, typed)
}

func keepIfSearched(top, typed string) (string, string) {
	if !isSearched(top, typed) {
		return "", ""
	}
	return top, typed
}

// findTop returns the directory whose programs decide how dir is deployed.
func (w *widener) findTop(dir string) string {
	module, _ := render.ModuleRoot(dir)
	home, isInProject := FindEnclosing(dir)
	repository := string(render.FindBoundary(dir))

	switch {
	case !isInProject || !locate.Within(module, home):
		return module
	case home != repository && w.statesDeployment(repository):
		return repository
	}
	return home
}

// statesDeployment reports whether entry points or the repository section of writ.yaml say what
// is deployed.
func (w *widener) statesDeployment(top string) bool {
	if found, isKnown := w.entryPoints[top]; isKnown || !w.follows {
		return found
	}

	boundary := render.FindBoundary(top)
	file, err := boundary.LoadProject(top)
	_, isMarked := render.ModuleRoot(top)
	w.entryPoints[top] = (err == nil && file.Repository != nil) || (isMarked && hasEntryPointFile(boundary.Sub(top)))
	return w.entryPoints[top]
}

// hasEntryPointFile reports whether a file mentions the Flux or Argo CD kinds that name directories.
func hasEntryPointFile(files fs.FS) (found bool) {
	_ = fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil: // loading reports what is unreadable
		case e.IsDir() && name != "." && unread.IsAuxiliary(e.Name()):
			return fs.SkipDir
		case !e.IsDir() && follow.MayNamePaths(files, name):
			found = true
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// isSearched reports whether discovery below top reaches a path, and does not leave it out.
func isSearched(top, typed string) bool {
	below := relativePath(top, typed)
	if !filepath.IsLocal(below) {
		return false
	}

	if file, err := render.FindBoundary(top).LoadProject(top); err == nil && isLeftOut(file, below) {
		return false
	}

	for name := below; name != "."; name = path.Dir(name) {
		info, err := os.Lstat(filepath.Join(top, name))
		if err != nil || info.Mode()&fs.ModeSymlink != 0 || unread.IsAuxiliary(path.Base(name)) {
			return false
		}
		if _, err := os.Lstat(filepath.Join(top, name, render.Manifest)); err == nil {
			return false // the output of writ render
		}
	}
	return true
}

func isLeftOut(file *render.Project, name string) bool {
	ignoresName := func(i render.Ignore) bool { return i.Rule == unread.Code && i.Covers(name) }
	return file.Repository.Excludes(name) || slices.ContainsFunc(file.Ignores, ignoresName)
}

// isWritProgram reports whether Writ itself renders a path, whatever entry points exist.
func isWritProgram(dir, typed string) bool {
	if language := detectLanguage(typed); language == render.CUE || language == render.Jsonnet {
		return true
	}

	home, isInProject := FindEnclosing(dir)
	return isInProject && dir == home && !isOnlyForChecks(home)
}

// isOnlyForChecks reports whether the writ.yaml in dir only configures the checks of a repository
// that other tools deploy.
func isOnlyForChecks(dir string) bool {
	boundary := render.FindBoundary(dir)
	text, _ := boundary.ReadSource(filepath.Join(dir, render.ProjectFile)) // loading reports the error
	file, err := render.ParseProject(text)
	if err != nil {
		return false
	}

	return !file.DescribesRelease && (file.Repository != nil || dir == string(boundary))
}

// nameDir returns a directory relative to the working directory, unless that would lead
// elsewhere through a link.
func nameDir(dir string) string {
	name := filepath.FromSlash(locate.From(dir)(diag.Position{File: "."}).File)
	named, namedErr := os.Stat(name)
	actual, actualErr := os.Stat(dir)
	if namedErr != nil || actualErr != nil || !os.SameFile(named, actual) {
		return dir
	}
	return name
}

// isInScope reports whether Selection.Only includes a path of the module.
func (p *Project) isInScope(name string) bool {
	file := filepath.Join(p.Root, filepath.FromSlash(name))
	return len(p.Only) == 0 || slices.ContainsFunc(p.Only, func(dir string) bool { return locate.Within(dir, file) })
}

// touchesScope reports whether Selection.Only includes any part of a directory.
func (p *Project) touchesScope(dir string) bool {
	overlapsDir := func(only string) bool { return locate.Within(only, dir) || locate.Within(dir, only) }
	return len(p.Only) == 0 || slices.ContainsFunc(p.Only, overlapsDir)
}

// markSelected sets IsSelected for the builds whose program or entry point is in Selection.Only,
// and for everything that such a build deploys.
func (l *loader) markSelected(r *Result) {
	selected := map[string]bool{} // by lineage
	for i := range r.builds {     // a build precedes what it deploys
		b := &r.builds[i]
		if len(l.Only) == 0 {
			b.IsSelected = true
			continue
		}

		key := b.Target.Environment + "\n" + strings.Join(b.Lineage, "\n")
		parent := b.Target.Environment + "\n" + strings.Join(b.Lineage[:len(b.Lineage)-1], "\n")
		hasEntry := b.Target.Entry != "" && l.isInScope(path.Join(l.subdir, b.Target.Entry))
		hasEntryPoint := !b.EntryPoint.IsZero() && l.isInScope(b.attempt.EntryPoint.Origin.Pos.File)
		b.IsSelected = hasEntry || hasEntryPoint || (len(b.Lineage) > 1 && selected[parent])
		selected[key] = selected[key] || b.IsSelected
	}
}

// NewScopeFilter returns a function that reports whether a file belongs to [Selection.Only]: it
// is inside one of the paths, a selected build reads it, or it has the error that keeps a file in
// the paths from being built. The function takes an absolute path.
func (r *Result) NewScopeFilter() func(file string) bool {
	p := r.Project
	if len(p.Only) == 0 {
		return func(string) bool { return true }
	}

	read := map[string]bool{path.Join(p.subdir, render.ProjectFile): true}
	for _, b := range r.builds {
		if b.IsSelected {
			for _, name := range slices.Concat(b.listReads(), b.listEntryFiles()) {
				read[name] = true
			}
		}
		if b.IsSelected || (len(b.errors) > 0 && slices.ContainsFunc(b.listReads(), p.isInScope)) {
			for _, d := range b.errors {
				read[d.Pos.File] = true
			}
		}
	}

	return func(file string) bool {
		name := relativePath(p.Root, file)
		return read[name] || p.isInScope(name)
	}
}

// NewPatchFilter returns a function that reports whether a diagnostic is about an object which is
// written in [Selection.Only], and is at a file with which that object is built. The position must
// be relative to the working directory.
func (r *Result) NewPatchFilter() func(diag.Diagnostic) bool {
	p := r.Project
	builds := map[string][]*Build{} // by object
	for i, b := range r.builds {
		if b.Bundle == nil {
			continue
		}
		for _, d := range b.Bundle.Documents {
			if p.isInScope(d.Origin.Pos.File) {
				key := d.Object.Key().String()
				builds[key] = append(builds[key], &r.builds[i])
			}
		}
	}

	return func(d diag.Diagnostic) bool {
		file, _ := filepath.Abs(d.Pos.File) // the position was made with the working directory
		name := relativePath(p.Root, file)
		return slices.ContainsFunc(builds[d.Object], func(b *Build) bool {
			return slices.Contains(b.listReads(), name) || slices.Contains(b.listEntryFiles(), name)
		})
	}
}

// coversPath reports whether some program is at or below an absolute path, or reads a file there.
func (r *Result) coversPath(typed string) bool {
	isInside := func(name string) bool { return locate.Within(typed, filepath.Join(r.Project.Root, name)) }
	return slices.ContainsFunc(r.builds, func(b Build) bool {
		return slices.ContainsFunc(b.listReads(), isInside) || slices.ContainsFunc(b.listEntryFiles(), isInside)
	})
}

// filterReport removes the findings and documents outside of Selection.Only. Their positions
// are relative to the working directory.
func (r *Result) filterReport(report *check.Report) {
	if len(r.Project.Only) == 0 {
		return
	}

	isInScope := r.NewScopeFilter()
	workDir, _ := os.Getwd() // the positions were made with it
	isOutside := func(pos diag.Position) bool {
		if pos.File == "" || lang.IsLibrary(pos.File) {
			return false
		}
		if filepath.IsAbs(pos.File) {
			return !isInScope(pos.File)
		}
		// The position of a missing file stays relative to the module root.
		if file := filepath.Join(workDir, pos.File); exists(file) {
			return !isInScope(file)
		}
		return !isInScope(filepath.Join(r.Project.Root, pos.File))
	}

	isPatchOfScope := r.NewPatchFilter()
	isFindingOutside := func(f check.Finding) bool { return isOutside(f.Pos) && !isPatchOfScope(f.Diagnostic) }
	report.Findings = slices.DeleteFunc(report.Findings, isFindingOutside)
	report.Unresolved = slices.DeleteFunc(report.Unresolved, isFindingOutside)
	report.Documents = slices.DeleteFunc(report.Documents, func(d check.Document) bool { return isOutside(d.Pos) })
}
