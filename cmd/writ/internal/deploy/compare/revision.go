package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// checkout is a project in a Git revision, with the untracked packages that it needs.
type checkout struct {
	git.Revision
	name, dir string // as the user gave them
	config    project.Config
	exists    bool
	// staleVendor is set if the working tree's vendor does not match the revision's lock.
	staleVendor bool
}

// revisionWriter is git.CheckOutRevision or git.CheckOutPortableRevision.
type revisionWriter func(ctx context.Context, dir, revision, cache string) (git.Revision, error)

// selectWriter gives a base the line endings of the working tree if head is empty. Two
// commits are compared in the same way in every clone.
func selectWriter(head string) revisionWriter {
	if head == "" {
		return git.CheckOutRevision
	}
	return git.CheckOutPortableRevision
}

// checkOut checks out a revision and translates the paths in c to it.
func checkOut(ctx context.Context, write revisionWriter, revision string, c project.Config) (*checkout, error) {
	dir, entry, err := project.SplitPath(c.Path)
	if err != nil {
		return nil, err
	}
	trees, err := host.RevisionsDir()
	if err != nil {
		return nil, err
	}
	t := &checkout{name: revision, dir: dir}
	if t.Revision, err = write(ctx, dir, revision, trees); err != nil {
		return nil, err
	}
	file, _ := lang.SplitEntry(strings.TrimSuffix(entry, "..."))
	_, err = os.Stat(filepath.Join(t.Dir, file))
	t.exists = err == nil
	c.Originals = map[string]string{t.Root: t.WorkTree}
	search := c.Search
	c.Path, c.Entry, c.Search = t.Dir, cmp.Or(entry, c.Entry), nil
	c.Warn, c.Trace, c.Progress = nil, nil, nil                     // these files cannot be edited
	if follow := c.Follow; follow != nil && follow.Remotes != nil { // a checkout has none
		c.Follow = new(*follow)
		c.Follow.Remotes = func(string) []string { return follow.Remotes(t.WorkTree) }
	}
	for _, d := range search {
		if d, err = t.MapPath(d); err != nil {
			return nil, err
		} else if isDir(d) {
			c.Search = append(c.Search, d)
		}
	}
	if c.ModCache != "" {
		if c.ModCache, err = t.MapPath(c.ModCache); err != nil {
			return nil, err
		}
	}
	c.Only = slices.Clone(c.Only)
	for i, name := range c.Only {
		if c.Only[i], err = t.MapPath(name); err != nil {
			return nil, err
		}
	}
	t.config = c
	if c.Part != "" {
		t.resolvePart()
	}
	if err := t.copyPackages(c.ModCache); err != nil {
		return nil, err
	}
	return t, t.shareDownloads()
}

// resolvePart selects the units that the user's path has in this revision. They may be other
// units than in the working tree, or none.
func (t *checkout) resolvePart() {
	given := t.config
	given.Path = filepath.Join(t.Dir, filepath.FromSlash(given.Part))
	given.Units = nil

	resolved, err := project.Resolve(given, project.ToCheck)
	if err != nil {
		return // loading the project reports it
	}

	t.config.Units = resolved.Units
	t.exists = t.exists && resolved.Path != given.Path
}

// findHome returns the working tree's directory for one of the checkout, or the nearest
// one above if that is gone.
func (t *checkout) findHome(dir string) string {
	for ; dir != t.Root && locate.Within(t.Root, dir); dir = filepath.Dir(dir) {
		if rel, err := filepath.Rel(t.Root, dir); err == nil && t.canCopy(filepath.Join(t.WorkTree, rel), dir) {
			return filepath.Join(t.WorkTree, rel)
		}
	}
	return t.WorkTree
}

// shareDownloads gives each module of the project what writ fetch has put in the working tree.
func (t *checkout) shareDownloads() error {
	if !t.exists {
		return nil
	}
	p, err := project.Open(t.config)
	if err != nil || !locate.Within(t.Root, p.Root) {
		return nil // loading the project reports it
	}

	roots := appendUnique([]string{p.Root}, findCUEModules(p.Dir)...)
	for _, dir := range p.FindNested() {
		root, _ := render.ModuleRoot(filepath.Join(p.Dir, dir))
		roots = appendUnique(roots, root)
	}
	for _, root := range roots {
		if err := fetch.Share(t.findHome(root), root); err != nil {
			return err
		}
	}
	return nil
}

// findCUEModules lists the directories at and below dir that have a cue.mod.
func findCUEModules(dir string) (roots []string) {
	_ = filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || !d.IsDir(): // loading the project reports what is unreadable
		case d.Name() == "cue.mod" && !strings.Contains(filepath.Base(filepath.Dir(name)), "@v"): // not in a cache
			roots = append(roots, filepath.Dir(name))
			return fs.SkipDir
		case d.Name() == lockfile.Dir || d.Name() == bundler.VendorDir:
			return fs.SkipDir
		}
		return nil
	})
	return roots
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// locateError adapts the hints and positions in an error of rendering to the revision.
func (t *checkout) locateError(err error) error {
	return t.locatePositions(locate.MapDiagnostics(err, func(d *diag.Diagnostic) { d.Hint = t.rewriteHint(*d) }))
}

// selectLineEndingWarnings keeps the warnings that can explain a change which Git does not show.
func (t *checkout) selectLineEndingWarnings(warnings diag.List) diag.List {
	others := func(d diag.Diagnostic) bool { return d.Code != lang.CodeCarriageReturn }
	return diag.From(t.locatePositions(slices.DeleteFunc(slices.Clone(warnings), others).Err()))
}

// locatePositions rewrites the file names in err to REVISION:PATH.
func (t *checkout) locatePositions(err error) error {
	return locate.MapPositions(err, func(p diag.Position) diag.Position {
		full, bad := filepath.Abs(p.File)
		if rel, err := filepath.Rel(t.Dir, full); bad == nil && err == nil && locate.Within(t.Root, full) {
			p.File = t.name + ":" + filepath.ToSlash(filepath.Join(t.dir, rel))
		}
		return p
	})
}

// copyPackages copies untracked packages from the working tree: vendor directories that
// match the revision's lock, and CUE modules.
func (t *checkout) copyPackages(modules string) error {
	homes, err := t.findBundlerHomes()
	if err != nil {
		return err
	}
	for _, home := range homes {
		from, to := filepath.Join(t.WorkTree, home, bundler.VendorDir), filepath.Join(t.Root, home, bundler.VendorDir)
		if _, err := os.Lstat(to); err == nil || !t.canCopy(from, to) {
			continue
		}
		if err := t.verifyVendor(home); err != nil {
			t.staleVendor = true
			continue
		}
		if err := copyTree(from, to); err != nil {
			return err
		}
	}
	if project, err := render.Boundary(t.Root).LoadProject(t.Dir); err == nil && modules == "" && project.Modules != "" {
		modules = filepath.Join(t.Dir, filepath.FromSlash(project.Modules))
	}
	cache, err := filepath.Rel(t.Root, modules)
	if err != nil || modules == "" {
		return nil
	}
	if from := filepath.Join(t.WorkTree, cache); t.canCopy(from, modules) {
		return t.copyMissingModules(from, modules)
	}
	return nil
}

// canCopy reports whether from is a directory in the working tree, and to is in the
// revision. Either tree can have symlinks that lead elsewhere.
func (t *checkout) canCopy(from, to string) bool {
	source, err := render.Boundary(t.WorkTree).Stat(from)
	if err != nil || !source.IsDir() {
		return false
	}
	_, err = render.Boundary(t.Root).Stat(to)
	return !errors.Is(err, lang.ErrOutside)
}

// verifyVendor checks the working tree's packages in home against the revision's lock.
func (t *checkout) verifyVendor(home string) error {
	var trees [2]fs.FS
	for i, top := range []string{t.Root, t.WorkTree} {
		root, err := os.OpenRoot(top)
		if err != nil {
			return err
		}
		defer root.Close()
		if trees[i], err = fs.Sub(root.FS(), filepath.ToSlash(home)); err != nil {
			return err
		}
	}
	_, err := bundler.Verify(vendorOverlay{trees[0], trees[1]})
	return err
}

// vendorOverlay is a revision's module with the working tree's vendor directory.
type vendorOverlay struct{ revision, workTree fs.FS }

func (l vendorOverlay) Open(name string) (fs.File, error) {
	if name == bundler.VendorDir || strings.HasPrefix(name, bundler.VendorDir+"/") {
		return l.workTree.Open(name)
	}
	return l.revision.Open(name)
}

// findBundlerHomes lists the directories with a jsonnetfile.json above, at and below the
// project, relative to the revision's root.
func (t *checkout) findBundlerHomes() ([]string, error) {
	var homes []string
	for dir := t.Dir; dir != t.Root; {
		dir = filepath.Dir(dir)
		if _, err := os.Stat(filepath.Join(dir, bundler.FileName)); err == nil {
			home, err := filepath.Rel(t.Root, dir)
			if err != nil {
				return nil, err
			}
			homes = append(homes, home)
		}
	}
	err := filepath.WalkDir(t.Dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case os.IsNotExist(err): // the project is new
			return nil
		case err != nil:
			return err
		case d.IsDir() && d.Name() == bundler.VendorDir:
			return fs.SkipDir
		case d.Name() == bundler.FileName:
			home, err := filepath.Rel(t.Root, filepath.Dir(name))
			homes = append(homes, home)
			return err
		}
		return nil
	})
	return homes, err
}

// copyMissingModules relies on module versions being immutable.
func (t *checkout) copyMissingModules(from, to string) error {
	extracted := filepath.Join("mod", "extract")
	return filepath.WalkDir(filepath.Join(from, extracted), func(name string, d fs.DirEntry, err error) error {
		if os.IsNotExist(err) {
			return nil
		}
		if err != nil || !d.IsDir() || !strings.Contains(d.Name(), "@") {
			return err
		}
		rel, err := filepath.Rel(from, name)
		if err != nil {
			return err
		}
		if target := filepath.Join(to, rel); t.canCopy(name, target) && !isDir(target) {
			err = copyTree(name, target)
		}
		if err != nil {
			return err
		}
		return fs.SkipDir
	})
}

// copyTree copies a directory atomically.
func copyTree(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	temporary, err := os.MkdirTemp(filepath.Dir(to), ".new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temporary)
	whole := filepath.Join(temporary, "tree")
	if err := os.CopyFS(whole, os.DirFS(from)); err != nil {
		return fmt.Errorf("copy %s: %w", from, err)
	}
	if err := atomicfile.RenameTree(whole, to); err != nil && !isDir(to) { // another process may have been faster
		return err
	}
	return nil
}

// rewriteHint adapts the hint about a missing download, which the user cannot put in a
// checkout. It leaves other hints unchanged.
func (t *checkout) rewriteHint(d diag.Diagnostic) string {
	fix := "run 'writ diff --base " + shellword.Quote(t.name) + " --fetch', which downloads what that revision needs"
	switch {
	case t.staleVendor && d.Cause == diag.NotInstalled:
		return "vendor lacks the packages of " + t.name + ", and they are not tracked by Git: " + fix
	case d.Cause == diag.NotFetched:
		return fix
	case d.Code == lockfile.Code && path.Base(filepath.ToSlash(d.Pos.File)) == lockfile.Name:
		return "compare with a revision whose " + lockfile.Name + " this Writ can read"
	}
	return d.Hint
}
