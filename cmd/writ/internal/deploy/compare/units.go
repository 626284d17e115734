package compare

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cmd/writ/internal/base/dockerfile"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/units"
)

// Impact records which programs of a project a change affects.
type Impact struct {
	Programs []units.Program
	// Reasons has an entry for each affected program, by index.
	Reasons map[int][]units.Use
	// Removed are the programs that only the base revision has.
	Removed []render.Target
	project *project.Project
}

// NewImpact returns an Impact in which nothing is affected yet.
func NewImpact(r *project.Result) *Impact {
	m := &Impact{Reasons: map[int][]units.Use{}, project: r.Project}
	for _, p := range r.Programs {
		m.Programs = append(m.Programs, units.Program{Target: p.Target, Bundle: p.Bundle})
	}
	return m
}

// AddFiles marks the programs that a change to the files may affect or, with
// readsOnly, those that read them.
func (m *Impact) AddFiles(names []string, readsOnly bool) error {
	p := m.project
	index := units.NewIndex(p.Root, m.Programs)
	for _, name := range names {
		file, err := resolveInModule(p.Root, name)
		if err != nil {
			return err
		}
		for i, uses := range index.Users(file) {
			m.Reasons[i] = appendUnique(m.Reasons[i], slices.DeleteFunc(uses, func(u units.Use) bool { return readsOnly && u.How != units.Reads })...)
		}
		if readsOnly {
			continue
		}
		full := filepath.Join(p.Root, file)
		if locate.Within(full, filepath.Join(p.Dir, render.ProjectFile)) {
			for i := range m.Programs {
				m.Reasons[i] = appendUnique(m.Reasons[i], units.Use{How: units.Unlike, What: render.ProjectFile})
			}
		}
		m.addImageUsers(full)
		m.addPinUsers(full)
	}
	return nil
}

// addPinUsers marks the programs that take an image, if a path has their environment's pin file.
func (m *Impact) addPinUsers(full string) {
	for i, p := range m.Programs {
		if !locate.Within(full, filepath.Join(m.project.Dir, render.NameImagePinsFile(p.Target.Environment))) {
			continue
		}
		for _, image := range m.project.File.Images {
			if _, takes := p.Bundle.Inputs[image.Input()]; takes {
				m.Reasons[i] = appendUnique(m.Reasons[i], units.Use{How: units.Takes, What: image.Input()})
			}
		}
	}
}

// addImageUsers marks the programs that use an image built from a file.
func (m *Impact) addImageUsers(full string) {
	for _, image := range m.project.File.Images {
		if !affectsImage(m.project.Dir, image, full) {
			continue
		}
		for i, p := range m.Programs {
			if _, takes := p.Bundle.Inputs[image.Input()]; takes {
				m.Reasons[i] = appendUnique(m.Reasons[i], units.Use{How: units.Takes, What: image.Input()})
			}
		}
	}
}

// affectsImage reports whether a file or directory may be an input of an image of the
// project in dir. Ignore files are not applied, since they may have changed too.
func affectsImage(dir string, image render.Image, file string) bool {
	build := image.Dockerfile
	if build == nil {
		return affectsGoPackage(filepath.Join(dir, filepath.FromSlash(image.Go)), file)
	}

	source := dockerfile.Source{Context: filepath.Join(dir, filepath.FromSlash(build.Context)), File: filepath.FromSlash(build.File)}
	return slices.ContainsFunc(append(source.ListControlFiles(), source.Context), func(input string) bool {
		return locate.Within(file, input) || locate.Within(input, file)
	})
}

// affectsGoPackage reports whether a file or directory is an input of the Go package in dir.
func affectsGoPackage(dir, file string) bool {
	if locate.Within(file, dir) || locate.Within(dir, file) {
		return true
	}
	source := filepath.Ext(file) == ".go" || slices.Contains([]string{"go.mod", "go.sum", "go.work", "go.work.sum"}, filepath.Base(file))
	for d := dir; ; d = filepath.Dir(d) {
		if _, err := os.Stat(filepath.Join(d, "go.mod")); err == nil {
			return locate.Within(d, file) && source
		}
		if d == filepath.Dir(d) {
			return false
		}
	}
}

func appendUnique[T comparable](list []T, more ...T) []T {
	for _, u := range more {
		if !slices.Contains(list, u) {
			list = append(list, u)
		}
	}
	return list
}

// resolveInModule makes a path, which need not exist, relative to root.
func resolveInModule(root, name string) (string, error) {
	full, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	// Either path may go through a symlink.
	if real, err := filepath.EvalSymlinks(root); err == nil && !locate.Within(root, full) {
		root = real
	}
	if parent, err := filepath.EvalSymlinks(filepath.Dir(full)); err == nil && !locate.Within(root, full) {
		full = filepath.Join(parent, filepath.Base(full))
	}
	rel, err := filepath.Rel(root, full)
	return filepath.ToSlash(rel), err
}

// AddRevision marks the programs whose sources or inputs differ from a Git revision.
func (m *Impact) AddRevision(ctx context.Context, revision string) error {
	p, c := m.project, m.project.Config
	c.Path = p.Dir
	if slices.Equal(c.Environments, []string{"all"}) {
		c.Environments, c.DefaultToAll = nil, true
	}
	tree, err := checkOut(ctx, git.CheckOutRevision, revision, c)
	if err != nil {
		return fmt.Errorf("read git revision %s: %w", revision, err)
	}
	up, err := filepath.Rel(p.Dir, p.Root)
	if err != nil {
		return err
	}
	top := filepath.Join(tree.Dir, up)
	if !locate.Within(tree.Root, top) {
		return fmt.Errorf("the module root %s is outside of the git repository", p.Root)
	}
	var base fs.FS = embed.FS{} // empty: there may have been no such directory
	if root, err := os.OpenRoot(top); err == nil {
		defer root.Close()
		base = root.FS()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	ignores := &ignoreFilter{root: p.Root, base: base, ignored: map[string]bool{}, ask: func(file string) (bool, error) { return tree.IsIgnored(ctx, file) }}
	before := units.Before{FS: base, Same: ignores.differsOnlyInIgnored, Targets: tree.listTargets(p.Warn)}
	for i, program := range m.Programs {
		m.Reasons[i] = appendUnique(m.Reasons[i], before.Changes(program)...)
	}
	m.Removed = before.Gone(m.Programs)
	if p.Discover && len(m.Removed) > 0 { // a chart that another program renders is listed, but not evaluated
		listed, err := p.ListTargets()
		if err != nil {
			return err
		}
		m.Removed = slices.DeleteFunc(m.Removed, func(old render.Target) bool {
			return slices.ContainsFunc(listed, func(t render.Target) bool { return t.Unit == old.Unit && t.Environment == old.Environment })
		})
	}
	if len(p.File.Images) == 0 || ignores.err != nil {
		return ignores.err
	}
	changed, err := tree.listChangedFiles(ctx, p.Dir)
	for _, file := range changed {
		m.addImageUsers(file)
	}
	return err
}

// listTargets lists the programs of the revision. If that fails, all count as new.
func (t *checkout) listTargets(warn func(diag.List)) (targets []render.Target) {
	p, err := project.Open(t.config)
	if err == nil && t.exists {
		targets, err = p.ListTargets()
	}
	for _, d := range diag.From(err) {
		if t.exists && warn != nil {
			warn(diag.List{{Message: fmt.Sprintf("at %s the units cannot be listed: %s", t.name, d.Message)}})
		}
	}
	return targets
}

// ignoreFilter treats files that Git ignores as unchanged, unless their lock has changed.
type ignoreFilter struct {
	root    string
	base    fs.FS
	ask     func(file string) (bool, error)
	ignored map[string]bool
	err     error // the first from ask
}

func (g *ignoreFilter) differsOnlyInIgnored(r lang.Read) bool {
	if g.hasNewPin(r.File) {
		return false
	}

	parent, base := path.Split(r.File)
	ext, pattern := strings.CutPrefix(base, "*")
	if base != "" && !pattern {
		full := filepath.Join(g.root, filepath.FromSlash(r.File))
		if real, err := filepath.EvalSymlinks(full); err == nil {
			full = real
		}
		return g.isIgnored(full)
	}
	parent = path.Clean(parent)
	now, err := lang.ReadDir(os.DirFS(filepath.Join(g.root, filepath.FromSlash(parent))), ".")
	if err != nil {
		return false
	}
	before, err := lang.ReadDir(g.base, parent)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	isGit := func(e fs.DirEntry) bool { return e.Name() == ".git" } // a checkout has a file or nothing
	before, now = slices.DeleteFunc(before, isGit), slices.DeleteFunc(now, isGit)
	names := map[string]bool{}
	for _, e := range before {
		if strings.HasSuffix(e.Name(), ext) {
			names[e.Name()] = e.IsDir()
		}
	}
	for _, e := range now {
		if !strings.HasSuffix(e.Name(), ext) {
			continue
		}
		if was, there := names[e.Name()]; there && was == e.IsDir() {
			delete(names, e.Name())
		} else if !g.isIgnored(filepath.Join(g.root, filepath.FromSlash(parent), e.Name())) {
			return false
		}
	}
	return len(names) == 0
}

// hasNewPin reports whether a file that differs from the base is a download that the base
// may pin to another version.
func (g *ignoreFilter) hasNewPin(file string) bool {
	if path.Dir(file) == lockfile.ChartDir {
		return true // the base was given the charts that it pins
	}

	home, _, isVendored := strings.Cut("./"+file, "/"+bundler.VendorDir+"/")
	if !isVendored {
		return false
	}

	lock := path.Join(home, bundler.LockName)
	before, _ := lang.ReadSource(g.base, lock) // a missing lock pins nothing
	now, _ := lang.ReadSource(os.DirFS(g.root), lock)
	return len(before) > 0 && !lang.IsSameText(before, now)
}

func (g *ignoreFilter) isIgnored(file string) bool {
	if _, ok := g.ignored[file]; !ok && g.err == nil {
		g.ignored[file], g.err = g.ask(file)
	}
	return g.ignored[file]
}
