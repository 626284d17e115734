package compose

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
)

// maxContextSize bounds a build context that has to be copied.
const maxContextSize = 64 << 20

// File is a file of the new project that is not CUE.
type File struct {
	// Data is the content, or the target of a symbolic link.
	Data []byte
	// Mode has the permissions, and fs.ModeDir or fs.ModeSymlink.
	Mode fs.FileMode
	// IsSecret marks a copied file that is named like a credentials file, such as .env.
	IsSecret bool
}

// copyContext adds what a builder would get of a context to the new project, below dir.
// Links are copied, not followed.
func (c *converter) copyContext(b *build, dir string) error {
	files := map[string]File{}
	remaining := maxContextSize
	err := filepath.WalkDir(b.context, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		relative := formatRelative(b.context, name)
		isIgnored, err := b.ignores.MatchesOrParentMatches(relative)
		if err != nil {
			return err
		}

		isIgnored = isIgnored && relative != "."
		isGit := entry.Name() == ".git"
		if entry.IsDir() && (isGit || isIgnored && !b.ignores.Exclusions()) {
			return fs.SkipDir
		}
		if isGit || isIgnored || entry.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
			return nil
		}

		file, err := c.readEntry(name, entry, remaining)
		if file.Mode.IsRegular() && credentialFile.MatchString(relative) {
			file.IsSecret = true
			file.Mode &= 0o700
		}
		remaining -= len(file.Data)
		files[path.Join(dir, relative)] = file
		return err
	})
	if errors.Is(err, errTooLarge) {
		return fmt.Errorf("is too large to copy (more than %d MiB)", maxContextSize>>20)
	}
	if err != nil {
		return fmt.Errorf("cannot be copied (%w)", err)
	}

	maps.Copy(c.Files, files)
	return nil
}

func (c *converter) readEntry(name string, entry fs.DirEntry, limit int) (File, error) {
	info, err := entry.Info()
	if err != nil {
		return File{}, err
	}

	file := File{Mode: info.Mode() & (fs.ModeType | fs.ModePerm)}
	switch entry.Type() {
	case fs.ModeDir:
		return file, nil
	case fs.ModeSymlink:
		target, err := os.Readlink(name)
		file.Data = []byte(target)
		return file, err
	}
	file.Data, err = c.tree.readFile(name, limit)
	return file, err
}
