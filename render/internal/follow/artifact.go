package follow

import (
	"cmp"
	"io/fs"
	"path"
	"regexp"
	"slices"

	"github.com/fluxcd/pkg/sourceignore"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

const submodulesFile = ".gitmodules"

var submodulePath = regexp.MustCompile(`(?m)^\s*path\s*=\s*"?([^"\r\n]*[^"\s])`)

// exclusion says why an artifact lacks a file, and how to get it in. It is "" for a file
// that the artifact has.
type exclusion string

const (
	excludedByRule      exclusion = "include it in " + sourceignore.IgnoreFile + ", in the source's spec.ignore or in the artifact's copy rules"
	excludedAsLink      exclusion = "Flux's artifacts have no symbolic links: name the link's target, or copy it"
	excludedAsSparse    exclusion = "add its directory to the source's spec.sparseCheckout"
	excludedAsSubmodule exclusion = "it is in a submodule: set the source's spec.recurseSubmodules"
)

// readCheckout applies the fields of a GitRepository that add or remove directories.
func (r *resolution) readCheckout(s *source, spec lang.Value) {
	for _, dir := range spec.Get("sparseCheckout").Items {
		s.sparse = append(s.sparse, cleanPath(dir.Text))
		isWorkingTree := s.pin == "" && (s.url == "" || r.isOwn(s.url))
		if inside, ok := r.mapPath(dir.Text); ok && isWorkingTree && !r.exists(inside) {
			r.fail(dir, "its source "+s.name+" checks out "+dir.Text+", which does not exist", "correct the path, or remove it")
		}
	}
	for _, include := range spec.Get("include").Items {
		if dir, ok := r.mapPath(cmp.Or(include.Get("toPath").Text, include.Get("repository", "name").Text)); ok {
			s.unavailable = append(s.unavailable, dir)
		}
	}

	data, _ := lang.ReadSource(r.tree.FS, submodulesFile) // most repositories have none
	for _, m := range submodulePath.FindAllSubmatch(data, -1) {
		dir := cleanPath(string(m[1]))
		if !isTrue(spec.Get("recurseSubmodules")) {
			s.submodules = append(s.submodules, dir)
		} else if entries, _ := fs.ReadDir(r.tree.FS, dir); len(entries) == 0 {
			s.unavailable = append(s.unavailable, dir)
		}
	}
}

// findInCheckout is findPath for a GitRepository.
func (r *resolution) findInCheckout(s *source, name string, at lang.Value) (string, bool) {
	if inside, ok := r.mapPath(name); ok && isWithinOneOf(s.unavailable, inside) {
		r.skip(at, "its source "+s.name+" includes "+inside+" from another repository", "")
		return "", false
	}

	dir, ok := r.findPath(s.revision, name, at)
	if !ok {
		return "", false
	}
	if cause := s.explainCheckout(dir); cause != "" {
		r.errors = append(r.errors, s.describeExcluded(r.entry, at, dir, cause))
		return "", false
	}
	return dir, true
}

// warnOfUnavailable names the other repositories in a directory that is used as a whole.
func (r *resolution) warnOfUnavailable(s *source, dir string, at lang.Value) {
	for _, name := range s.unavailable {
		if lang.IsWithin(dir, name) {
			r.warn(at, "is built without "+name+", which its source includes from another repository", "")
		}
	}
}

func isWithinOneOf(dirs []string, name string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return lang.IsWithin(dir, name) })
}

// has reports whether the source shows a file of the module.
func (s *source) has(name string) bool { return s.explainAbsence(name) == "" }

func (s *source) explainAbsence(name string) exclusion {
	if cause := s.explainCheckout(name); cause != "" {
		return cause
	}
	if !s.isCopied(name) || s.isIgnored(name) {
		return excludedByRule
	}
	return ""
}

// explainCheckout covers the causes that apply to directories too.
func (s *source) explainCheckout(name string) exclusion {
	full := path.Join(s.follower.Prefix, name)
	overlaps := func(dir string) bool { return lang.IsWithin(dir, full) || lang.IsWithin(full, dir) }
	switch {
	case len(s.sparse) > 0 && !slices.ContainsFunc(s.sparse, overlaps):
		return excludedAsSparse
	case isWithinOneOf(s.submodules, name):
		return excludedAsSubmodule
	case !s.isPublished && isWithinAny(name, s.follower.isLink): // a publisher may resolve links
		return excludedAsLink
	}
	return ""
}

func (f *follower) isLink(name string) bool {
	if cached, ok := f.links.Load(name); ok {
		return cached.(bool)
	}

	info, err := fs.Lstat(f.FS, name)
	isLink := name != "." && err == nil && info.Mode()&fs.ModeSymlink != 0
	f.links.Store(name, isLink)
	return isLink
}

func (s *source) isCopied(name string) bool {
	below, _ := cutDir(path.Join(s.follower.Prefix, name), cleanPath(s.top))
	return len(s.copies) == 0 || slices.ContainsFunc(s.copies, func(c copyRule) bool { return c.matches(below) })
}

func (s *source) describeExcluded(e *entry, at lang.Value, name string, cause exclusion) diag.Diagnostic {
	return e.describe(Code, at.Pos, "needs "+name+", which its source "+s.name+" leaves out", string(cause))
}

// findExcluded reports a file that a build needs and its source leaves out.
func (s *source) findExcluded(b *build) diag.List {
	if s == nil {
		return nil
	}

	for _, r := range b.bundle.Reads {
		isFile := r.SHA256 != "" && r.File == r.Path() && !lang.IsLibrary(r.File) && !lang.IsTool(r.File)
		isNeeded := b.entry.kind != helmRelease || path.Base(r.File) == "Chart.yaml"
		if !isFile || !isNeeded {
			continue
		}
		// The files of the entry point and its parents are read only for positions.
		if cause := s.explainAbsence(r.File); cause != "" && !b.entry.isWrittenIn(r.File) {
			return diag.List{s.describeExcluded(b.entry, b.entry.spec.Get("sourceRef"), r.File, cause)}
		}
	}
	return nil
}

// isWrittenIn reports whether a file has a field of the entry point or of its parents.
func (e *entry) isWrittenIn(file string) bool {
	for _, v := range e.spec.All() {
		if v.Pos.File == file {
			return true
		}
	}
	return e.parent != nil && e.parent.isWrittenIn(file)
}

// excludeChartFiles leaves out of a chart what its source does. It reports whether a
// chart remains.
func (r *resolution) excludeChartFiles(c *chart, at lang.Value) (ok bool) {
	r.warnOfUnavailable(c.source, c.path, at)

	ok = true
	_ = fs.WalkDir(r.tree.FS, c.path, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() { // rendering reports the error
			return skipGit(d)
		}
		cause := c.source.explainAbsence(name)
		if cause == "" {
			return nil
		}

		c.overrides.Release.Excluded = append(c.overrides.Release.Excluded, name)
		if name == c.path || name == path.Join(c.path, "Chart.yaml") {
			r.errors = append(r.errors, c.source.describeExcluded(r.entry, at, name, cause))
			ok = false
		} else if cause == excludedAsLink && path.Ext(name) != ".md" {
			r.warnings = append(r.warnings, r.describe(lang.CodeDropped, at.Pos, "the chart is packaged without "+name, string(cause)))
		}
		return nil
	})
	return ok
}

func skipGit(d fs.DirEntry) error {
	if d != nil && d.IsDir() && d.Name() == ".git" {
		return fs.SkipDir
	}
	return nil
}
