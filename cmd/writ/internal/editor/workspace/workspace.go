// Package workspace answers an editor's questions about a project with unsaved files. It
// runs the pipeline of 'writ check' again after each edit, and evaluates only the programs
// that read a changed file. It knows no protocol: see package lsp.
//
// It neither decrypts nor downloads. All positions have absolute paths.
package workspace

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/lint"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/stdlib"
)

// Options are what 'writ check' would run with.
type Options struct {
	// Config has no Path. Its Runtime must have Workers.
	Config project.Config
	Report project.ReportOptions
}

// Subject is what a Workspace analyses.
type Subject struct {
	// Path is a project.Config.Path, and absolute.
	Path string
	// IsLibrary means that no program reads the file at Path, so it is only linted.
	IsLibrary bool
}

// FindSubjects returns what an edit of a file concerns.
func FindSubjects(o Options, file string) (subjects []Subject) {
	if home, ok := render.ProjectRoot(filepath.Dir(file)); ok {
		return []Subject{{Path: home}}
	}
	for _, path := range project.FindOwners(o.Config, file) {
		subjects = append(subjects, Subject{Path: path})
	}
	if ext := filepath.Ext(file); len(subjects) == 0 && (ext == ".cue" || ext == ".jsonnet" || ext == ".libsonnet") {
		return []Subject{{Path: file, IsLibrary: true}}
	}
	return subjects
}

// Workspace is one subject. Its methods must not be called concurrently, but those of its
// snapshots may.
type Workspace struct {
	options Options
	subject Subject
	module  *module
	cache   check.Cache
	// buffers are those of the last analysis.
	buffers Buffers
	last    *Snapshot
	// slow has the findings that only a thorough analysis makes, for the texts slowBuffers.
	slow        []Finding
	slowBuffers Buffers
}

// module is an open module root with its workers.
type module struct {
	root   *os.Root
	limits render.Limits
	memo   *memo
	// questions has workers of its own, so that an endless program does not block them.
	questions *worker.Pool
}

// New reads nothing yet.
func New(o Options, s Subject) *Workspace { return &Workspace{options: o, subject: s} }

// Close ends the workers.
func (w *Workspace) Close() {
	if m := w.module; m != nil {
		m.memo.pool.Close()
		m.questions.Close()
		m.root.Close()
		w.module = nil
	}
}

func (w *Workspace) openModule(p *project.Project) error {
	limits := p.File.Limits
	if w.module != nil && w.module.root.Name() == p.Root && w.module.limits == limits {
		return nil
	}
	w.Close()
	o := worker.Options{Root: p.Root, Timeout: limits.Time, Memory: limits.Memory, Stack: limits.Stack}
	pool, err := worker.NewPool(o)
	if err != nil {
		return err
	}
	questions, err := worker.NewPool(o)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(p.Root)
	if err == nil {
		w.module = &module{root, limits, newMemo(pool), questions}
	}
	return err
}

// Depth is how much an analysis does.
type Depth int

const (
	// Quick is for a keystroke. It assumes that no file on disk has changed, lints only open
	// files, and does not look for files that nothing reads.
	Quick Depth = iota
	// Reload is Quick after files on disk may have changed.
	Reload
	// Thorough reports all that 'writ check' and 'writ lint' do. It must follow one of the
	// others with the same buffers.
	Thorough
)

// Analyze checks the project. A problem of the project is a finding; an error is a
// cancellation or a failure of the system.
func (w *Workspace) Analyze(ctx context.Context, buffers Buffers, depth Depth) (*Snapshot, error) {
	s := &Snapshot{options: w.options, subject: w.subject, buffers: buffers, sources: map[object.Object]*result{}}
	c := w.options.Config
	c.Path, c.Unsaved = w.subject.Path, listUnsaved(buffers)
	p, err := project.Open(c)
	if problems, ok := errors.AsType[diag.List](err); ok {
		return w.keepLast(s, problems), nil
	} else if err != nil {
		return nil, err
	}
	if err := w.openModule(p); err != nil {
		return nil, err
	}
	s.module, s.project, s.fs = w.module, p, project.ApplyUnsaved(w.module.root.FS(), p.Root, c.Unsaved)
	w.forgetChanges(ctx, s, depth)
	if err := s.run(ctx, c, &w.cache, depth); err != nil {
		return nil, err
	}
	w.cache.Trim()
	w.module.memo.trim(depth == Thorough)
	if depth == Thorough {
		quick := indexFindings(w.last.own)
		w.slow, w.slowBuffers = slices.DeleteFunc(slices.Clone(s.own), func(f Finding) bool { return quick[f.identify()] }), buffers
		s.Findings = s.own
	} else {
		s.Findings = mergeFindings(s.own, moveFindings(w.slow, w.slowBuffers, buffers))
	}
	s.Findings = mergeRepeated(s.Findings)
	if s.result == nil && w.last != nil && w.last.module == s.module { // not even the programs could be listed
		s.result, s.sources, s.loaded = w.last.result, w.last.sources, w.last.loaded
	}
	w.last = s
	return s, nil
}

// keepLast returns the last snapshot with the problems of a project that cannot be opened.
func (w *Workspace) keepLast(s *Snapshot, problems diag.List) *Snapshot {
	buffers, report := s.buffers, &check.Report{}
	if w.last != nil {
		s = new(*w.last)
		s.Findings, s.buffers = moveFindings(s.Findings, s.buffers, buffers), buffers
	}
	report.Fail(problems)
	s.Findings = mergeFindings(s.adopt(report, s.resolveFromWorkingDir), s.Findings)
	return s
}

// listUnsaved returns the buffers that differ from their files.
func listUnsaved(buffers Buffers) map[string][]byte {
	unsaved := buffers.contents()
	maps.DeleteFunc(unsaved, func(file string, data []byte) bool {
		saved, err := lang.ReadSourceFile(file)
		return err == nil && bytes.Equal(saved, data)
	})
	return unsaved
}

func (w *Workspace) forgetChanges(ctx context.Context, s *Snapshot, depth Depth) {
	for _, side := range []Buffers{w.buffers, s.buffers} {
		for file := range side {
			if name, ok := s.relativize(file); ok && w.buffers[file] != s.buffers[file] {
				w.module.memo.forgetFile(s.fs, name)
			}
		}
	}
	if w.buffers = s.buffers; depth != Quick {
		w.module.memo.forgetChanged(ctx, s.fs)
	}
}

// Snapshot is the outcome of one analysis.
type Snapshot struct {
	Findings []Finding

	options Options
	subject Subject
	buffers Buffers
	module  *module
	project *project.Project
	fs      fs.FS
	// own are the findings without those that are kept from a thorough analysis.
	own []Finding
	// result is nil if the project has never loaded. It has the last good documents of a
	// program that fails; sources has the evaluation of each bundle, by its first document.
	result  *project.Result
	sources map[object.Object]*result
	// loaded are the buffers that result was loaded with.
	loaded Buffers
	// undeclared has the undeclared dependencies of each of its environments.
	undeclared [][]lint.Undeclared
}

// Buffers returns the texts that the findings are about.
func (s *Snapshot) Buffers() Buffers { return s.buffers }

// run checks and lints, and sets s.own.
func (s *Snapshot) run(ctx context.Context, c project.Config, cache *check.Cache, depth Depth) error {
	var warm sync.WaitGroup
	defer warm.Wait()

	// This is usually the final result. If not, its slow part is memoized.
	var linted *check.Report
	warm.Go(func() { linted, _ = s.lint(ctx, Quick, []lint.Undeclared{}) })

	report, err := s.check(ctx, c, cache, depth)
	if err != nil {
		return err
	}
	stale := s.indexStale()
	s.own = stale.moveFindings(narrowToDependencies(s.adopt(report, s.resolveFromWorkingDir), stale.findText))
	undeclared := s.findUndeclared(stale)
	warm.Wait()

	isAllDeclared := undeclared != nil && len(undeclared) == 0
	if linted == nil || depth == Thorough || !isAllDeclared {
		linted, err = s.lint(ctx, depth, undeclared)
		if err != nil {
			return err
		}
	}

	s.own = mergeFindings(s.own, s.adoptLinted(linted, undeclared))
	stale.markFindings(s.own)
	return ctx.Err()
}

func (s *Snapshot) check(ctx context.Context, c project.Config, cache *check.Cache, depth Depth) (*check.Report, error) {
	report := &check.Report{}
	if s.subject.IsLibrary {
		return report, nil
	}
	var mu sync.Mutex
	c.Render = func(ctx context.Context, o render.Options) (*render.Bundle, error) {
		b, from, err := s.module.memo.render(ctx, o, s.buffers)
		mu.Lock()
		defer mu.Unlock()
		if b != nil && len(b.Documents) > 0 {
			s.sources[b.Documents[0].Object] = from
		}
		return b, err
	}
	o := s.options.Report
	o.Cache = cache
	o.Quick = depth != Thorough

	var search sync.WaitGroup
	defer search.Wait()
	o.Inspect = func(r *project.Result) {
		search.Wait() // for an earlier result
		s.result = r
		s.loaded = s.buffers
		s.undeclared = make([][]lint.Undeclared, len(r.Environments))

		for i, e := range r.Environments {
			search.Go(func() {
				s.undeclared[i] = lint.FindUndeclared(s.project.File, e.Spec.Name, chartaccess.Predict(e.Bundle).Documents)
			})
		}
	}

	checked, err := project.ReportPaths(ctx, c, o)
	if problems, ok := errors.AsType[diag.List](err); ok {
		report.Fail(problems)
		return report, nil
	} else if err != nil {
		return nil, err
	}
	// findUndeclared has these too, with their fixes.
	checked.Findings = slices.DeleteFunc(checked.Findings, func(f check.Finding) bool { return f.Code == lint.CodeUndeclared })
	if !s.hasProjectFile() { // a CUE package may be a library
		checked.Findings = slices.DeleteFunc(checked.Findings, func(f check.Finding) bool { return f.Code == codeNoDocuments })
	}
	return checked, nil
}

// findUndeclared returns nothing, as opposed to an empty list, if the project has never loaded.
func (s *Snapshot) findUndeclared(stale staleDocuments) (found []lint.Undeclared) {
	if s.result == nil {
		return nil
	}
	found = []lint.Undeclared{}
	for i, e := range s.result.Environments {
		for _, u := range s.undeclared[i] {
			if moved, ok := stale.move(e.Spec.Name, u.Consumer.String(), s.resolve(u.Pos)); ok {
				u.Pos.Line, u.Pos.Column = moved.Line, moved.Column
				found = append(found, u)
			}
		}
	}
	return found
}

// lint lints the project if the analysis is thorough. Otherwise it lints the open files,
// and those with an undeclared dependency.
func (s *Snapshot) lint(ctx context.Context, depth Depth, undeclared []lint.Undeclared) (*check.Report, error) {
	var names []string
	for file := range s.buffers {
		if name, ok := s.relativize(file); ok && s.isSource(file) {
			names = append(names, name)
		}
	}
	for _, u := range undeclared {
		names = append(names, u.Pos.File)
	}
	if dir, _ := s.relativize(s.project.Dir); depth == Thorough && s.hasProjectFile() {
		names = []string{dir}
	}
	all, module := &check.Report{}, lang.Edit(cancellableFS{s.module.root.FS(), ctx}, lang.Edits(s.fs))
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		report, err := lint.Run(ctx, lint.Options{
			FS: module, Name: name, Library: stdlib.FS(), Jsonnet: s.module.memo, Undeclared: undeclared,
			Search: lang.Settings{Search: s.project.File.Search}.Below(s.dir()).Search,
		})
		if ctx.Err() != nil {
			return nil, ctx.Err()
		} else if err == nil { // a file of another type, or one that is gone
			all.Findings = append(all.Findings, report.Findings...)
		}
	}
	return all, nil
}

// cancellableFS fails once ctx has ended. That ends the parts of lint that take no context.
type cancellableFS struct {
	fs.FS
	ctx context.Context
}

func (c cancellableFS) Open(name string) (fs.File, error) {
	if err := c.ctx.Err(); err != nil {
		return nil, err
	}
	return c.FS.Open(name)
}

func (c cancellableFS) Stat(name string) (fs.FileInfo, error)  { return fs.Stat(c.FS, name) }
func (c cancellableFS) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(c.FS, name) }
func (c cancellableFS) ReadLink(name string) (string, error)   { return fs.ReadLink(c.FS, name) }

// isSource reports whether 'writ lint' would look at a file for this subject.
func (s *Snapshot) isSource(file string) bool {
	name, _ := s.relativize(file)
	return (file == s.subject.Path || !s.subject.IsLibrary && locate.Within(s.project.Dir, file)) && (lang.CoverFile(name) || lang.IsTest(name))
}

func (s *Snapshot) hasProjectFile() bool {
	_, err := os.Stat(filepath.Join(s.subject.Path, render.ProjectFile))
	return err == nil
}

// dir returns the project's directory in the module.
func (s *Snapshot) dir() string {
	dir, _ := s.relativize(s.project.Dir)
	return dir
}

// relativize returns the name of a file in the module.
func (s *Snapshot) relativize(file string) (string, bool) {
	name, err := filepath.Rel(s.project.Root, file)
	return filepath.ToSlash(name), err == nil && filepath.IsLocal(name)
}

// resolve makes a position in the module absolute.
func (s *Snapshot) resolve(p diag.Position) diag.Position {
	if p.File != "" && !lang.IsLibrary(p.File) {
		p.File = filepath.Join(s.project.Root, filepath.FromSlash(p.File))
	}
	return p
}

// resolveFromWorkingDir spells the path as the editor does. On Windows, the working
// directory may have another letter case, as in C: and c:.
func (s *Snapshot) resolveFromWorkingDir(p diag.Position) diag.Position {
	abs, err := filepath.Abs(p.File)
	if err != nil || p.File == "" || lang.IsLibrary(p.File) {
		return p
	}

	p.File = abs
	if rel, err := filepath.Rel(s.subject.Path, abs); err == nil {
		p.File = filepath.Join(s.subject.Path, rel)
	}
	return p
}
