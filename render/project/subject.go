package project

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/follow"
	"github.com/writ-dev/writ/render/internal/unread"
)

// subject is what one report is about.
type subject struct {
	// path is a Config.Path.
	path string
	// files, if any, are the manifests to check in the directory path.
	files []string
	// optional allows a program without documents, such as a CUE library.
	optional bool
}

// subjectResolver maps command-line paths to subjects.
type subjectResolver struct {
	config   Config
	changed  bool
	subjects []subject
	// skipped has warnings about the paths that nothing reads.
	skipped diag.List
	// sources caches listSources by its argument.
	sources map[string][]programSources
	// followed caches hasEntryPoints.
	followed map[string]bool
}

// programSources are the files that a program may read, as absolute paths.
type programSources struct {
	entry string
	files map[string]bool
	// broken says that the program cannot be loaded, so files is incomplete.
	broken bool
}

// resolveSubjects returns the distinct subjects of paths, in their order, and warnings
// about the paths that nothing reads.
func resolveSubjects(c Config, paths []string, changed bool) ([]subject, diag.List) {
	r := newSubjectResolver(c, changed)
	for _, name := range paths {
		info, err := os.Stat(name)
		file, absErr := filepath.Abs(name)
		switch {
		case absErr != nil || name == "-":
			r.addSubject(subject{path: name})
		case changed && isCIFile(file):
		case err == nil && info.Mode().IsRegular(), changed && (os.IsNotExist(err) || isBrokenLink(file)):
			r.addFile(name, file, err == nil && info.Mode().IsRegular())
		case !changed || !isInAuxiliary(name) && detectLanguage(file) != "": // Git lists submodules too
			r.addSubject(subject{path: name})
		}
	}
	return r.subjects, r.skipped
}

// isCIFile reports whether a file is a pipeline definition, or is beside Writ's CI template.
// A writ.yaml there is that template, and not a project file.
func isCIFile(file string) bool {
	dir := filepath.ToSlash(filepath.Dir(file))
	return strings.HasSuffix(dir, "/.github/workflows") || strings.HasSuffix(dir, "/.gitlab")
}

// addFile adds the subjects of a file, whose absolute path is file.
func (r *subjectResolver) addFile(name, file string, exists bool) {
	isData := yaml.HasExtension(strings.ToLower(file))
	if !exists && !isData && !isInAuxiliary(name) {
		r.addOutsideLink(file)
	}
	owners := r.findOwners(file, exists)
	if r.changed && (len(owners) > 0 || isData && !isInAuxiliary(name) || filepath.Base(file) == lockfile.Name) {
		// Only the entry points tell how a file is built, and with which variables.
		if root, _ := render.ModuleRoot(filepath.Dir(file)); r.hasEntryPoints(root) {
			owners = []subject{{path: filepath.Join(root, "...")}}
		}
	}
	if len(owners) > 0 {
		for _, s := range owners {
			r.addSubject(s)
		}
		return
	}
	if r.changed {
		if !isData || isInAuxiliary(name) {
			return
		}
		data, err := render.FindBoundary(filepath.Dir(file)).ReadSource(file)
		// A broken symlink or an unreadable file may be a manifest. Loading it reports the error.
		mayBeManifest := err == nil && unread.IsManifest(file, data) || err != nil && (exists || isBrokenLink(file))
		if !mayBeManifest {
			return
		}
		r.addWarning(file, unread.FindStray)
	}
	if isData && !strings.ContainsAny(filepath.Base(file), "*?[") { // a unit's entry would be a pattern
		r.addSubject(subject{path: filepath.Dir(file), files: []string{filepath.Base(file)}})
	} else {
		r.addSubject(subject{path: name})
	}
}

func newSubjectResolver(c Config, changed bool) *subjectResolver {
	return &subjectResolver{config: c, changed: changed, sources: map[string][]programSources{}, followed: map[string]bool{}}
}

// hasEntryPoints reports whether Flux or Argo CD objects are to be followed in a module.
func (r *subjectResolver) hasEntryPoints(root string) bool {
	if found, ok := r.followed[root]; ok || r.config.Follow == nil {
		return found
	}
	module := render.FindBoundary(root).Sub(root)
	for _, s := range r.listSources(filepath.Join(root, "...")) {
		for file := range s.files {
			r.followed[root] = r.followed[root] || follow.MayNamePaths(module, relativePath(root, file))
		}
	}
	return r.followed[root]
}

// addOutsideLink records a symlink that leaves the repository, if it may lead to sources.
func (r *subjectResolver) addOutsideLink(file string) {
	_, err := render.FindBoundary(filepath.Dir(file)).Stat(file)
	if !errors.Is(err, lang.ErrOutside) || !isBrokenLink(file) || !unread.MayBeSource(filepath.ToSlash(file)) {
		return
	}
	r.addWarning(file, func(_ fs.FS, name string) diag.List { return diag.List{unread.DescribeUnreadable(name, err)} })
}

// addWarning records what describe says of a file in its module, unless lint.ignore covers it.
func (r *subjectResolver) addWarning(file string, describe func(module fs.FS, name string) diag.List) {
	p, err := Open(Config{Path: filepath.Dir(file), Boundary: r.config.Boundary})
	if err != nil {
		r.skipped = append(r.skipped, diag.From(err)...)
		return
	}
	warnings := p.dropIgnored(describe(p.boundary.Sub(p.Root), relativePath(p.Root, file)))
	r.skipped = append(r.skipped, diag.From(p.Locate(warnings.Err()))...)
}

// isBrokenLink reports whether an absolute path exists but cannot be resolved within its
// boundary, such as a dangling or circular symlink, or one whose target is outside.
func isBrokenLink(file string) bool {
	if _, err := os.Lstat(file); err != nil {
		return false
	}
	_, err := render.FindBoundary(filepath.Dir(file)).Stat(file)
	return err != nil
}

// IsManifest reports whether a file has API objects, or is a template of them, and is outside
// of the directories that hold tests. name is relative to the top of the search.
func IsManifest(name string, data []byte) bool {
	return !isInAuxiliary(name) && (unread.IsManifest(name, data) || unread.IsMalformed(name, data))
}

// isInAuxiliary reports whether a path is in a hidden, vendor or test data directory.
func isInAuxiliary(name string) bool {
	if wd, err := os.Getwd(); err == nil && filepath.IsAbs(name) {
		name = relativePath(wd, name)
	}
	return slices.ContainsFunc(strings.Split(filepath.ToSlash(filepath.Dir(name)), "/"), func(dir string) bool {
		return dir != "." && dir != ".." && unread.IsAuxiliary(dir)
	})
}

// detectLanguage returns the language of a file or directory, or "" if it has none.
func detectLanguage(name string) render.Language {
	language, _ := render.Detect(os.DirFS(filepath.Dir(name)), filepath.Base(name))
	return language
}

func (r *subjectResolver) addSubject(s subject) {
	want, _ := filepath.Abs(s.path)
	for i := range r.subjects {
		have := &r.subjects[i]
		if abs, _ := filepath.Abs(have.path); abs == want && (len(have.files) == 0) == (len(s.files) == 0) {
			have.files = slices.Compact(slices.Sorted(slices.Values(append(have.files, s.files...))))
			have.optional = have.optional && s.optional
			return
		}
	}
	r.subjects = append(r.subjects, s)
}

// findOwners returns the project with a writ.yaml that reads a file, or else the
// programs that do. It returns nothing for a manifest that only its directory lists.
func (r *subjectResolver) findOwners(file string, exists bool) (owners []subject) {
	dir := filepath.Dir(file)
	mayRead := func(s programSources) bool {
		return s.files[file] || (s.broken || !exists) && strings.HasPrefix(file, s.entry+string(filepath.Separator))
	}
	if home, ok := render.ProjectRoot(dir); ok {
		_, isPinsFile := render.MatchImagePinsFile(filepath.Base(file))
		isSetting := dir == home && (isPinsFile || filepath.Base(file) == render.ProjectFile)
		if !exists || isSetting || slices.ContainsFunc(r.listSources(home), mayRead) {
			return []subject{{path: home}}
		}
	}
	root, _ := render.ModuleRoot(dir)
	for d := dir; ; d = filepath.Dir(d) {
		if language := detectLanguage(d); language == render.Helm || language == render.Kustomize {
			if slices.ContainsFunc(r.listSources(d), mayRead) {
				owners = []subject{{path: d}} // the outermost: a subchart needs its parent's values
			}
		}
		if d == root || d == filepath.Dir(d) {
			break
		}
	}
	programs := r.listSources(filepath.Join(root, "..."))
	if exists && len(owners) == 0 { // DIR/... leaves out some directories and Jsonnet files
		programs = slices.Concat(programs, r.listSources(dir))
	}
	for _, s := range programs {
		if mayRead(s) && detectLanguage(s.entry) != render.YAML {
			owners = append(owners, subject{path: s.entry, optional: true})
		}
	}
	return owners
}

// listSources outlines the programs of a Config.Path, and treats its policies and
// schemas as programs too. It evaluates nothing.
func (r *subjectResolver) listSources(name string) (all []programSources) {
	if cached, ok := r.sources[name]; ok {
		return cached
	}
	defer func() { r.sources[name] = all }()
	unloadable := []programSources{{entry: name, broken: true}}
	p, err := Open(Config{Path: name, Boundary: r.config.Boundary, Settings: r.config.Settings, Discover: true})
	if err != nil {
		return unloadable
	}
	l, err := p.newLoader()
	if err != nil {
		return unloadable
	}
	defer l.close()
	programs := l.listAllPrograms()
	if len(programs) == 0 {
		return unloadable
	}
	for _, entry := range p.listSupportPaths() {
		programs = append(programs, render.Options{FS: l.root.FS(), Entry: entry, Settings: p.resolveSettings()})
	}
	var outliner frontend.Outliner
	for _, o := range programs {
		outline, err := outliner.Outline(o)
		// A directory without a program, as opposed to one that fails, claims no files.
		broken := slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code != "RENDER001" })
		entry, _ := lang.ResolveEntry(o.FS, path.Clean(o.Entry))
		s := programSources{entry: filepath.Join(p.Root, entry), files: map[string]bool{}, broken: broken}
		for _, file := range append(outline.Files, entry) {
			s.files[filepath.Join(p.Root, file)] = true
		}
		all = append(all, s)
	}
	return all
}
