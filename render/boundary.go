package render

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/lang"
)

// Boundary is an absolute directory, typically a checkout, that holds all files of a
// project. Its methods take absolute paths, and leave it neither through a symlink nor
// in a search of parent directories. They fail with lang.ErrOutside instead.
type Boundary string

// FindBoundary returns the Git repository that has the absolute directory dir, or
// else its module root.
func FindBoundary(dir string) Boundary {
	root, _ := ModuleRoot(dir)
	if top, ok := unbounded.findNearest(root, repository); ok {
		// If the user's path leaves the repository through a symlink, the project is not in it.
		if _, err := Boundary(top).Stat(root); !errors.Is(err, lang.ErrOutside) {
			return Boundary(top)
		}
	}
	return Boundary(root)
}

// unbounded is for the searches that find a Boundary. It opens no file.
const unbounded Boundary = ""

// Stat describes a file or directory.
func (b Boundary) Stat(name string) (fs.FileInfo, error) { return resolveIn(b, name, (*os.Root).Stat) }

// OpenDir opens a directory as a root of its own.
func (b Boundary) OpenDir(dir string) (*os.Root, error) {
	return resolveIn(b, dir, (*os.Root).OpenRoot)
}

// Sub returns the files of the directory dir. Unlike those of OpenDir, they may be
// symlinks to the rest of the boundary.
func (b Boundary) Sub(dir string) fs.FS { return boundedDir{b, dir} }

type boundedDir struct {
	boundary Boundary
	dir      string
}

func (d boundedDir) Open(name string) (fs.File, error) {
	return resolveBelow(d, name, func(root *os.Root, name string) (fs.File, error) { return root.FS().Open(filepath.ToSlash(name)) })
}

func (d boundedDir) Stat(name string) (fs.FileInfo, error) {
	return resolveBelow(d, name, (*os.Root).Stat)
}

// resolveBelow is resolveIn for a name of the file system d.
func resolveBelow[T any](d boundedDir, name string, use func(*os.Root, string) (T, error)) (none T, _ error) {
	if !fs.ValidPath(name) {
		return none, &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
	}
	return resolveIn(d.boundary, filepath.Join(d.dir, filepath.FromSlash(name)), use)
}

// ReadSource is lang.ReadSource for a file.
func (b Boundary) ReadSource(file string) ([]byte, error) {
	return resolveIn(b, file, func(root *os.Root, name string) ([]byte, error) {
		return lang.ReadSource(root.FS(), filepath.ToSlash(name))
	})
}

// ReadFile reads a file of any size.
func (b Boundary) ReadFile(file string) ([]byte, error) {
	return resolveIn(b, file, (*os.Root).ReadFile)
}

// WriteFile writes a file, and creates its directory if necessary.
func (b Boundary) WriteFile(file string, data []byte) error {
	_, err := resolveIn(b, file, func(root *os.Root, name string) (none struct{}, _ error) {
		if err := root.MkdirAll(filepath.Dir(name), 0o777); err != nil {
			return none, err
		}
		return none, atomicfile.WriteFileIn(root, name, data, atomicfile.Options{Mode: 0o666})
	})
	return err
}

// resolveIn calls use with the opened boundary and the path of name in it.
func resolveIn[T any](b Boundary, name string, use func(*os.Root, string) (T, error)) (none T, _ error) {
	local, err := filepath.Rel(string(b), name)
	if err != nil || !filepath.IsLocal(local) {
		return none, &fs.PathError{Op: "open", Path: name, Err: lang.ErrOutside}
	}
	root, err := os.OpenRoot(string(b))
	if err != nil {
		return none, err
	}
	defer root.Close()
	result, err := use(root, local)
	return result, lang.WrapOutside(err)
}
