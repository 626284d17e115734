package render

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/lang"
)

// ModuleRoot is the nearest directory, from dir upwards, that a module of
// either language starts at, or a project of Tanka; without one, that a project file
// is in, or a repository starts at, unless dir has libraries of its own; else dir. It
// tells whether there is any. No evaluation reads outside of it. Local packages of
// jsonnet-bundler are part of a module. The search does not leave a Git repository.
func ModuleRoot(dir string) (string, bool) { return unbounded.FindModuleRoot(dir) }

// FindModuleRoot is ModuleRoot within the boundary.
func (b Boundary) FindModuleRoot(dir string) (string, bool) {
	if root, ok := b.findNearest(dir, "cue.mod", "jsonnetfile.json", "tkrc.yaml"); ok {
		return b.includePackages(root), true
	}
	root, ok := b.findNearest(dir, ProjectFile, repository)
	if !b.hasAny(root, ProjectFile) && b.hasAny(dir, "lib", "vendor") { // of Jsonnet, which looks there
		return dir, true
	}
	return root, ok
}

// includePackages widens a module root to its local packages, which jsonnet-bundler
// links into vendor. It ignores those outside of the repository.
func (b Boundary) includePackages(root string) string {
	top, ok := b.findNearest(root, repository)
	if !ok {
		top = string(b)
	}
	if top == "" || !b.hasAny(root, "jsonnetfile.json") {
		return root
	}
	vendor := filepath.Join(root, "vendor")
	links, err := Boundary(top).OpenDir(vendor)
	if err != nil {
		return root
	}
	defer links.Close()
	entries, _ := lang.ReadDir(links.FS(), ".")
	for _, e := range entries {
		link, err := links.Readlink(e.Name())
		to := filepath.Join(vendor, link)
		if err != nil || filepath.IsAbs(link) || !lang.IsWithin(top, to) {
			continue
		}
		for !lang.IsWithin(root, to) {
			root = filepath.Dir(root)
		}
	}
	return root
}

// ProjectRoot is the nearest directory, from dir upwards, that has a project file, and
// whether there is one; else dir. A repository's root ends the search.
func ProjectRoot(dir string) (string, bool) { return unbounded.FindProjectRoot(dir) }

// FindProjectRoot is ProjectRoot within the boundary.
func (b Boundary) FindProjectRoot(dir string) (string, bool) {
	if root, _ := b.findNearest(dir, ProjectFile, repository); b.hasAny(root, ProjectFile) {
		return root, true
	}
	return dir, false
}

// repository marks the root of a Git repository. It is a file in a submodule.
const repository = ".git"

// findNearest returns the nearest directory, from dir upwards, that has one of the
// names, or else dir and false. The search ends at the boundary, and at the root of a
// repository that is not a submodule.
func (b Boundary) findNearest(dir string, names ...string) (string, bool) {
	for d := dir; ; d = filepath.Dir(d) {
		if b.hasAny(d, names...) {
			return d, true
		}
		if d == string(b) || d == filepath.Dir(d) || b.isRepositoryTop(d) {
			return dir, false
		}
	}
}

func (b Boundary) isRepositoryTop(dir string) bool {
	git, err := b.lstat(filepath.Join(dir, repository))
	if err != nil {
		return false
	}
	if git.IsDir() || git.Size() == 0 { // an empty file marks a checked-out revision
		return true
	}
	_, isSubmodule := b.findNearest(filepath.Dir(dir), repository)
	return !isSubmodule
}

func (b Boundary) hasAny(dir string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := b.lstat(filepath.Join(dir, name))
		return err == nil
	})
}

func (b Boundary) lstat(name string) (fs.FileInfo, error) {
	if b == unbounded {
		return os.Lstat(name)
	}
	return resolveIn(b, name, (*os.Root).Lstat)
}
