package cue

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
	cuemodule "cuelang.org/go/mod/module"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
)

const libraryModule = "writ.dev"

// module is a module that packages are of.
type module struct {
	root string // directory; "." without a module
	path string // import path without major version; "" without a module
	real bool
}

// dependency is a module that the main one depends on.
type dependency struct {
	path, major, version string
	// preferred says that its major version is meant by imports that name none.
	preferred bool
	// replacement is what is used instead: a directory that begins with a dot, or a
	// module and its version.
	replacement string
	pos         diag.Position
	verified    bool
}

// dependencies are those of the main module.
type dependencies []dependency

// findModule finds the module that a directory belongs to.
func (l *loader) findModule(dir string) error {
	for d := dir; ; d = path.Dir(d) {
		name := path.Join(d, "cue.mod", "module.cue")
		if _, err := l.reader.ReadFile(name); err == nil {
			f, err := l.parser(packageKey{})(name)
			if err != nil {
				return err
			}
			l.module = module{root: d, path: modulePath(f), real: true}
			l.dependencies = dependenciesIn(f)
			if i := slices.IndexFunc(l.dependencies, func(d dependency) bool { return d.replacement != "" }); i >= 0 {
				return diag.List{{
					Code: "CUE006", Pos: diag.Position{File: name}, Message: "replaceWith of " + l.dependencies[i].path + " does not belong in this file",
					Hint: "move it to cue.mod/local-module.cue",
				}}
			}
			return l.replace(path.Join(d, "cue.mod", "local-module.cue"))
		} else if !errors.Is(err, fs.ErrNotExist) {
			return lang.Failure(diag.Position{}, name, err)
		}
		if d == "." {
			l.module = module{root: dir}
			return nil
		}
	}
}

// replace reads what is used instead of dependencies.
func (l *loader) replace(name string) error {
	if _, err := l.reader.ReadFile(name); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	f, err := l.parser(packageKey{})(name)
	if err != nil {
		return err
	}
	for _, d := range dependenciesIn(f) {
		if d.replacement == "" {
			continue
		}
		l.dependencies = slices.DeleteFunc(l.dependencies, func(o dependency) bool {
			d.preferred = d.preferred || o.preferred && o.path == d.path && o.major == d.major
			return o.path == d.path && o.major == d.major
		})
		l.dependencies = append(l.dependencies, d)
	}
	return nil
}

// fieldValue is the value of a field among decls, or nil.
func fieldValue(decls []ast.Decl, name string) ast.Expr {
	if f := declared(decls, name); f != nil {
		return f.Value
	}
	return nil
}

func text(e ast.Expr) string {
	if lit, ok := e.(*ast.BasicLit); ok && lit.Kind == token.STRING {
		if s, err := strconv.Unquote(lit.Value); err == nil {
			return s
		}
	}
	return ""
}

// modulePath reads the literal `module: "example.com/app@v0"`.
func modulePath(f *ast.File) string {
	s, _, _ := strings.Cut(text(fieldValue(f.Decls, "module")), "@")
	return s
}

// dependenciesIn reads `deps: "example.com/lib@v1": {v: "v1.2.0", default: true}`.
// After `cue mod tidy` these are all modules that are needed, in the versions
// that are to be used.
func dependenciesIn(f *ast.File) []dependency {
	var all []dependency
	deps, _ := fieldValue(f.Decls, "deps").(*ast.StructLit)
	if deps == nil {
		return nil
	}
	for _, d := range deps.Elts {
		field, ok := d.(*ast.Field)
		if !ok {
			continue
		}
		name, _, err := ast.LabelName(field.Label)
		of, isStruct := field.Value.(*ast.StructLit)
		if err != nil || !isStruct {
			continue
		}
		x := dependency{version: text(fieldValue(of.Elts, "v")), replacement: text(fieldValue(of.Elts, "replaceWith")), pos: position(field.Pos())}
		x.path, x.major, _ = strings.Cut(name, "@")
		if lit, ok := fieldValue(of.Elts, "default").(*ast.BasicLit); ok {
			x.preferred = lit.Kind == token.TRUE
		}
		if fs.ValidPath(x.path) && (x.version != "" || x.replacement != "") && !strings.ContainsAny(x.version, `/\`) {
			all = append(all, x)
		}
	}
	return all
}

// root is where a dependency is: a directory of the main module's, or in the module cache.
func (l *loader) root(d dependency) string {
	m, ok := d.getDownload()
	if !ok {
		return path.Join(l.module.root, d.replacement)
	}
	return m.Dir(l.locateCache())
}

func (l *loader) locateCache() string {
	return cmp.Or(l.program.Settings.Modules, path.Join(l.module.root, lockfile.ModuleDir))
}

// getDownload returns the module that provides a dependency, unless a directory does.
func (d dependency) getDownload() (lockfile.Module, bool) {
	m := lockfile.Module{Path: d.path, Version: d.version, Pos: d.pos}
	if d.replacement != "" {
		m.Path, m.Version, _ = strings.Cut(d.replacement, "@")
	}
	return m, !strings.HasPrefix(d.replacement, ".")
}

// ListModules returns the modules that the CUE module in dir takes from registries, with
// the positions that name them and without digests.
func ListModules(fsys fs.FS, dir string) (modules []lockfile.Module, _ error) {
	l := newLoader(lang.Program{FS: fsys}, nil)
	if err := l.findModule(dir); err != nil {
		return nil, err
	}
	for _, d := range l.dependencies {
		if m, ok := d.getDownload(); ok {
			if _, err := cuemodule.NewVersion(m.Path, m.Version); err != nil {
				return nil, diag.List{{Code: "CUE006", Pos: m.Pos, Message: "invalid dependency: " + err.Error(), Hint: "correct it, or run 'cue mod tidy'"}}
			}
			modules = append(modules, m)
		}
	}
	return modules, nil
}

// verifyModule checks a downloaded module against the lock file beside cue.mod, once. A
// cache that the user has configured may also have modules that are not pinned.
func (l *loader) verifyModule(m module) error {
	for i, d := range l.dependencies {
		download, ok := d.getDownload()
		if !ok || d.verified || l.root(d) != m.root {
			continue
		}
		lock, err := lockfile.ReadIn(l.reader, l.module.root)
		if err != nil {
			return err
		}
		if pinned, ok := lock.GetModule(download); ok {
			err = pinned.Verify(l.reader, m.root)
		} else if l.program.Settings.Modules == "" {
			err = diag.List{{Code: lockfile.Code, Pos: d.pos, Message: "the module " + download.String() + " is not pinned in " + lockfile.Name, Hint: lockfile.FetchHint, Cause: diag.NotFetched}}
		}
		l.dependencies[i].verified = err == nil
		return err
	}
	return nil
}

// holding lists the modules that may hold a package, the one with the longest
// path first.
func (all dependencies) holding(p ast.ImportPath) []dependency {
	var of []dependency
	for _, d := range all {
		if _, ok := below(p.Path, d.path); ok && (p.Version == "" || p.Version == d.major) {
			of = append(of, d)
		}
	}
	slices.SortStableFunc(of, func(a, b dependency) int {
		preferred := 0
		if a.preferred != b.preferred && b.preferred {
			preferred = 1
		} else if a.preferred != b.preferred {
			preferred = -1
		}
		return cmp.Or(cmp.Compare(len(b.path), len(a.path)), preferred, cmp.Compare(b.major, a.major))
	})
	return of
}

// packageDirs are the directories that may hold an imported package.
func (l *loader) packageDirs(p ast.ImportPath) ([]string, module) {
	if rest, ok := below(p.Path, libraryModule); ok {
		return []string{lang.LibraryPrefix + "cue/" + rest}, module{path: libraryModule}
	}
	var of []module
	if _, ok := l.inModule(p); ok {
		of = append(of, l.module)
	}
	for _, d := range l.dependencies.holding(p) {
		of = append(of, module{root: l.root(d), path: d.path, real: true})
	}

	var dirs []string
	for _, m := range of {
		rest, _ := below(p.Path, m.path)
		dir := path.Join(m.root, rest)
		names, err := l.reader.ReadNames(dir, ".cue")
		if err == nil && len(names) > 0 || errors.Is(err, lang.ErrOutside) {
			return []string{dir}, m
		}
		if _, ok := errors.AsType[*lang.CaseError](err); ok {
			dirs = append(dirs, dir) // reported if no other directory has the package
		}
	}

	for _, kind := range []string{"pkg", "usr", "gen"} {
		dirs = append(dirs, path.Join(l.module.root, "cue.mod", kind, p.Path))
	}
	return dirs, module{path: p.Path}
}

// inModule is where in the main module a package of it is written. What is generated
// for one is in cue.mod instead.
func (l *loader) inModule(p ast.ImportPath) (string, bool) {
	if l.module.path == "" {
		return "", false
	}
	return below(p.Path, l.module.path)
}

// canonical is the import path that stands for all that lead to the same package.
// Hidden fields are of a package, so one must not be there twice.
func (all dependencies) canonical(importPath string) string {
	p := ast.ParseImportPath(importPath).Canonical()
	unversioned := p
	unversioned.Version = ""
	if slices.Equal(all.holding(p), all.holding(unversioned)) {
		p = unversioned
	}
	return p.String()
}

// below cuts a module's path off an import path.
func below(importPath, modulePath string) (string, bool) {
	if importPath == modulePath {
		return ".", true
	}
	return strings.CutPrefix(importPath, modulePath+"/")
}

func (l *loader) importHint(p ast.ImportPath) (string, diag.Cause) {
	if _, ok := below(p.Path, libraryModule); ok {
		var names []string
		entries, _ := l.reader.ReadDir(lang.LibraryPrefix + "cue")
		for _, e := range entries {
			if e.IsDir() {
				names = append(names, libraryModule+"/"+e.Name())
			}
		}
		return "import one of the library's packages: " + strings.Join(names, ", "), ""
	}
	if of := l.dependencies.holding(p); len(of) > 0 {
		m, isDownload := of[0].getDownload()
		if _, err := l.reader.Stat(l.root(of[0])); err != nil && isDownload {
			return lockfile.FetchHint + " to download module " + m.String(), diag.NotFetched
		}
		return "check the import path: module " + of[0].path + " in " + l.root(of[0]) + " has no such package", ""
	}
	if dir, ok := l.inModule(p); ok {
		return "it is a package of this module, which has no CUE files in its directory " + dir, ""
	}
	if !l.module.real {
		return "add a cue.mod/module.cue, or copy the package to " + path.Join("cue.mod/pkg", p.Path), ""
	}
	return "copy the package to " + path.Join(l.module.root, "cue.mod/pkg", p.Path) + "; nothing is downloaded while rendering", ""
}
