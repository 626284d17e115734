package compose

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/writ-dev/writ/internal/locate"
)

// The limits of one bind mount. They leave room below the 1 MiB of a ConfigMap.
const (
	maxMountSize  = 512 << 10
	maxMountFiles = 200
	// maxMountDepth also ends a cycle of links.
	maxMountDepth = 16
)

var (
	errOutside  = errors.New("is outside the project")
	errTooLarge = fmt.Errorf("has more than %d KiB or %d files", maxMountSize>>10, maxMountFiles)
)

// tree is the directory that a Compose project may read. Its path is absolute and has no links.
type tree string

// resolveLinks returns an absolute path without links. The end of the path need not exist.
func resolveLinks(name string) (string, error) {
	name, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) || name == filepath.Dir(name) {
		return filepath.EvalSymlinks(name)
	}

	parent, err := resolveLinks(filepath.Dir(name))
	return filepath.Join(parent, filepath.Base(name)), err
}

// resolve is resolveLinks for a path that must stay in the tree.
func (t tree) resolve(name string) (string, error) {
	resolved, err := resolveLinks(name)
	if err != nil {
		return "", fmt.Errorf("cannot be read (%v)", err) // a broken link is not an absent file
	}
	if !locate.Within(string(t), resolved) {
		return "", errOutside
	}
	return resolved, nil
}

// readFile returns a regular file of the tree, or errTooLarge if it has more than limit bytes.
func (t tree) readFile(name string, limit int) ([]byte, error) {
	resolved, err := t.resolve(name)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(resolved)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New("is not a regular file")
	}

	file, err := os.Open(resolved)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	data, err := io.ReadAll(io.LimitReader(file, int64(limit)+1))
	if len(data) > limit {
		return nil, errTooLarge
	}
	return data, err
}

// hostFile is a file of a bind mount.
type hostFile struct {
	// path is relative to the mounted directory, or the name of a mounted file.
	path         string
	data         []byte
	isExecutable bool
}

// fileSet is the content of a bind mount.
type fileSet struct {
	files []hostFile
	// omitted are the directories that a ConfigMap cannot have: empty ones, and Git's.
	omitted       []string
	size, visited int
}

// collect adds a file or directory to set under the name as. It follows links within the tree.
func (t tree) collect(set *fileSet, name, as string, depth int) error {
	set.visited++
	if set.visited > 2*maxMountFiles || len(set.files) >= maxMountFiles || depth > maxMountDepth {
		return errTooLarge
	}

	resolved, err := t.resolve(name)
	if err != nil {
		return fmt.Errorf("has the entry %s, which %w", as, err)
	}
	info, err := os.Stat(resolved)
	if err != nil {
		return fmt.Errorf("cannot be read (%w)", err)
	}
	if info.IsDir() {
		return t.collectDir(set, resolved, as, depth)
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("has the socket, pipe or device %s", as)
	}

	data, err := t.readFile(resolved, maxMountSize-set.size)
	if errors.Is(err, errTooLarge) {
		return err
	}
	if err != nil {
		return fmt.Errorf("cannot be read (%w)", err)
	}
	set.size += len(data)
	set.files = append(set.files, hostFile{path: as, data: data, isExecutable: info.Mode()&0o111 != 0})
	return nil
}

func (t tree) collectDir(set *fileSet, dir, as string, depth int) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("cannot be read (%w)", err)
	}
	if len(entries) == 0 || path.Base(as) == ".git" {
		set.omitted = append(set.omitted, as)
		return nil
	}

	for _, e := range entries {
		if err := t.collect(set, filepath.Join(dir, e.Name()), path.Join(as, e.Name()), depth+1); err != nil {
			return err
		}
	}
	return nil
}
