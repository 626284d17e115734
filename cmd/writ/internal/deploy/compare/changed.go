package compare

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/locate"
)

// listChangedFiles returns Git's list for the whole repository, with the files of a
// submodule in its place.
func listChangedFiles(ctx context.Context, base, head *side, o Sources) (names []string, _ error) {
	t := base.checkout
	files, err := git.ListChangesBetween(ctx, t.WorkTree, o.Base, o.Head)
	if err != nil {
		return nil, err
	}

	own := map[string]bool{}
	for _, file := range slices.Concat(o.Outputs, listOwnDirs()) {
		if mapped, err := t.MapPath(file); err == nil && file != "" && !locate.Within(mapped, base.dir) {
			own[base.relativize(mapped)] = true
		}
	}

	for _, file := range files {
		below, _ := filepath.Rel(t.WorkTree, file) // both are absolute
		name := base.relativize(filepath.Join(t.Root, below))
		if lookUpAbove(own, name) {
			continue
		}

		inside := slices.Concat(base.listFilesBelow(name), head.listFilesBelow(name))
		if len(inside) == 0 {
			inside = []string{name}
		}
		names = append(names, inside...)
	}

	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return hasSameContent(base, head, name)
	}), nil
}

// listOwnDirs returns Writ's directories, which a CI job may keep in the working tree.
func listOwnDirs() []string {
	cache, _ := host.CacheDir() // then there is none
	state, _ := host.StateDir()
	return []string{cache, state, os.Getenv(host.CacheVariable)}
}

// listFilesBelow returns a file, or those in a directory. It does not follow symlinks.
func (s *side) listFilesBelow(name string) (names []string) {
	_ = filepath.WalkDir(s.resolve(name), func(file string, e fs.DirEntry, err error) error {
		switch {
		case os.IsNotExist(err):
		case filepath.Base(file) == ".git" && err == nil && e.IsDir():
			return fs.SkipDir
		case filepath.Base(file) != ".git" && (err != nil || !e.IsDir()):
			names = append(names, s.relativize(file))
		}
		return nil
	})
	return names
}

// hasSameContent is true if only a file's mode has changed, or it is new and empty, like
// the file that a shell has just opened for the review.
func hasSameContent(base, head *side, name string) bool {
	var contents [2][]byte
	found := 0
	for i, s := range []*side{base, head} {
		info, err := os.Lstat(s.resolve(name))
		if os.IsNotExist(err) {
			continue
		}
		if err != nil || !info.Mode().IsRegular() {
			return false
		}

		if contents[i], err = s.readFile(name); err != nil {
			return false
		}
		found++
	}
	return found > 0 && bytes.Equal(contents[0], contents[1])
}

// readFile reads nothing outside of the repository.
func (s *side) readFile(name string) ([]byte, error) { return s.boundary.ReadSource(s.resolve(name)) }

// hasRemoved reports whether a file is gone, or has nothing left but comments.
func (s *side) hasRemoved(name string) bool {
	data, err := s.readFile(name)
	return errors.Is(err, fs.ErrNotExist) || err == nil && !contentLine.Match(data)
}

var contentLine = regexp.MustCompile(`(?m)^[\s-]*[^#\s-]`)
