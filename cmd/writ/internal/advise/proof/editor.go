// Package proof edits a project's files in memory, and shows the effect of the edits by
// rendering and checking all environments. Its callers decide which effect they accept.
//
// Only [Editor.Save] changes files on disk, and it changes all of them or none.
package proof

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/project"
)

// Editor reads, renders and saves the files of one project. All file names are relative to
// the module root, with slashes.
type Editor struct {
	// KubernetesEnvironments are checked for Kubernetes even if writ.yaml names no such target.
	KubernetesEnvironments []string

	source *project.Project
	// originals holds the content of the files that were read. It is nil for a missing file.
	originals map[string][]byte
	// realPaths maps the files that programs read to their paths without symbolic links.
	realPaths map[string]string
}

// NewEditor returns an editor for the whole project, whichever part of it source selects.
func NewEditor(source *project.Project) *Editor {
	return &Editor{source: source, originals: map[string][]byte{}, realPaths: map[string]string{}}
}

// ReadOriginal returns the content that a file had when it was first read, or nil if the
// file does not exist.
func (e *Editor) ReadOriginal(file string) ([]byte, error) {
	if data, isKnown := e.originals[file]; isKnown {
		return data, nil
	}

	data, err := e.readFromDisk(file)
	if err != nil {
		return nil, err
	}

	e.originals[file] = data
	return data, nil
}

func (e *Editor) readFromDisk(file string) ([]byte, error) {
	root, err := os.OpenRoot(e.source.Root)
	if err != nil {
		return nil, err
	}
	defer root.Close()

	data, err := lang.ReadSource(root.FS(), file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

func (e *Editor) locateFile(file string) string {
	return filepath.Join(e.source.Root, filepath.FromSlash(file))
}

// IsSameFile reports whether two names lead to one file, as a symbolic link and its target do.
func (e *Editor) IsSameFile(a, b string) bool {
	return e.resolveFile(a) == e.resolveFile(b)
}

// resolveFile records and returns a file's path without symbolic links.
func (e *Editor) resolveFile(file string) string {
	if path, isKnown := e.realPaths[file]; isKnown {
		return path
	}

	path, err := filepath.EvalSymlinks(e.locateFile(file))
	if err != nil {
		path = e.locateFile(file) // a new file has only one name
	}

	e.realPaths[file] = path
	return path
}

// Save writes the files of a draft, each of which must have been read with ReadOriginal. It
// restores all of them if one cannot be written, or if the saved project differs from the draft.
func (e *Editor) Save(ctx context.Context, draft *Draft) error {
	files := slices.Sorted(maps.Keys(draft.Files))
	if len(files) == 0 {
		return nil
	}

	for _, file := range files {
		data, err := e.readFromDisk(file)
		if err != nil || !bytes.Equal(data, e.originals[file]) {
			return fmt.Errorf("%s has changed since it was read; nothing was written", file)
		}
	}

	for i, file := range files {
		if err := e.writeFile(file, draft.Files[file]); err != nil {
			return e.restoreFiles(files[:i], err)
		}
	}

	if err := e.verifySaved(ctx, draft); err != nil {
		return e.restoreFiles(files, err)
	}
	return nil
}

// verifySaved finds what the draft has missed, such as an edit of another file since it was rendered.
func (e *Editor) verifySaved(ctx context.Context, draft *Draft) error {
	saved, err := e.Render(ctx, nil)
	if err != nil {
		return err
	}

	if changes := draft.ListChanges(saved); len(changes) > 0 {
		return fmt.Errorf("the edit would also change %s", changes[0])
	}
	return draft.CheckProblems(saved)
}

func (e *Editor) writeFile(file string, data []byte) error {
	return atomicfile.WriteFile(e.locateFile(file), data, atomicfile.Options{Mode: 0o644})
}

func (e *Editor) restoreFiles(files []string, cause error) error {
	var failures []error
	for _, file := range files {
		if data := e.originals[file]; data == nil {
			failures = append(failures, os.Remove(e.locateFile(file)))
		} else {
			failures = append(failures, e.writeFile(file, data))
		}
	}

	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("%w; restore the files: %w", cause, err)
	}
	return fmt.Errorf("nothing was written: %w", cause)
}

// IsVendored reports whether a file is a copy that a tool would restore after an edit.
func IsVendored(file string, data []byte) bool {
	file = "/" + file
	if strings.Contains(file, "/vendor/") || strings.Contains(file, "/cue.mod/") {
		return true
	}
	return bytes.HasPrefix(data, []byte(lang.VendoredHeader))
}
