package pod

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// dataLink points to the current version of a volume's files. Programs that
// reload their configuration watch for this name.
const dataLink = "..data"

// file is one file of a projected volume.
type file struct {
	path, data string
	mode       fs.FileMode
}

// replaceFiles changes all files of a volume at once: it writes them to a hidden
// directory and points dataLink to that.
func replaceFiles(ctx context.Context, dir string, files []file, s *corev1.PodSecurityContext) error {
	if err := createVolumeDir(dir, 0o755); err != nil {
		return err
	}
	version, err := os.MkdirTemp(dir, "..")
	if err != nil {
		return err
	}
	link := version + ".link"
	err = errors.Join(writeFiles(version, files), applyFSGroup(ctx, version, s, 0o440), os.Symlink(filepath.Base(version), link))
	if err == nil {
		err = os.Rename(link, filepath.Join(dir, dataLink))
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(version), os.RemoveAll(link))
	}
	return linkFiles(dir, filepath.Base(version), files)
}

func writeFiles(dir string, files []file) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for _, f := range files {
		if err := createDirs(root, filepath.Dir(f.path), 0o755); err != nil {
			return err
		}
		if err := root.WriteFile(f.path, []byte(f.data), f.mode); err != nil {
			return err
		}
		if err := root.Chmod(f.path, f.mode); err != nil {
			return err
		}
	}
	return os.Chmod(dir, 0o755)
}

// linkFiles links each top-level name through dataLink and removes older links
// and versions. Other entries are mount points and stay.
func linkFiles(dir, version string, files []file) error {
	current := map[string]bool{dataLink: true, version: true}
	for _, f := range files {
		top, _, _ := strings.Cut(filepath.Clean(f.path), string(filepath.Separator))
		current[top] = true
		if err := os.Symlink(filepath.Join(dataLink, top), filepath.Join(dir, top)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !current[e.Name()] && (e.Type() == fs.ModeSymlink || strings.HasPrefix(e.Name(), "..")) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// hasFiles reports whether replaceFiles has completely written exactly these contents.
func hasFiles(dir string, files []file) bool {
	count := 0
	err := fs.WalkDir(os.DirFS(filepath.Join(dir, dataLink)), ".", func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			count++
		}
		return err
	})
	return err == nil && count == len(files) && !slices.ContainsFunc(files, func(f file) bool {
		data, err := os.ReadFile(filepath.Join(dir, f.path))
		return err != nil || string(data) != f.data
	})
}
