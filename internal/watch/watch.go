// Package watch detects saved source files by polling. Polling behaves the same for
// editors that write in place or rename, and on shared and network file systems.
package watch

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/internal/sleep"
)

const (
	pollInterval = 200 * time.Millisecond
	// settleTime is how long files must stay the same to count as saved.
	settleTime = 100 * time.Millisecond
)

// sourceExtensions are those of files whose contents are always watched. Of other files
// only the existence is, so that a growing log triggers nothing.
var sourceExtensions = []string{".cue", ".jsonnet", ".libsonnet", ".json", ".yaml", ".yml", ".go"}

// Options say what to watch. All paths are absolute.
type Options struct {
	// Tree is watched recursively, except for hidden directories and Exclude.
	Tree    string
	Exclude []string
	// Dirs are watched without their subdirectories.
	Dirs []string
	// Files are watched whatever their names are.
	Files []string
	// Scanners return more files by path, at each poll. These too are watched whatever
	// their names are.
	Scanners []func() map[string]fs.FileInfo
}

// Snapshot is the state of the watched files at one time.
type Snapshot struct {
	options Options
	files   map[string]fs.FileInfo
	tracked map[string]bool
	// scanned are the paths that the scanners have returned.
	scanned map[string]bool
}

// TakeSnapshot records the files. Take it before reading them, so that no save is missed.
func TakeSnapshot(o Options) *Snapshot {
	s := &Snapshot{options: o, tracked: map[string]bool{}, scanned: map[string]bool{}}
	s.files = s.scanFiles()
	s.Track(o.Files)
	return s
}

// Track adds files that turned out to be sources.
func (s *Snapshot) Track(paths []string) {
	for _, path := range paths {
		s.tracked[path] = true
		if s.files[path] == nil {
			statFile(path, s.files)
		}
	}
}

// Wait returns the paths that differ from the snapshot, once they have stopped
// changing. It returns nil if ctx ends first.
func (s *Snapshot) Wait(ctx context.Context) []string {
	previous, pause := s.files, pollInterval
	for {
		if !sleep.For(ctx, pause) {
			return nil
		}
		start := time.Now()
		current := s.scanFiles()
		changed := s.listChanges(s.files, current)
		switch {
		case len(changed) == 0:
			pause = max(pollInterval, 10*time.Since(start)) // limits CPU use in a large tree
		case len(s.listChanges(previous, current)) == 0:
			return changed
		default:
			pause = settleTime
		}
		previous = current
	}
}

func (s *Snapshot) listChanges(before, after map[string]fs.FileInfo) []string {
	changed := map[string]bool{}
	for path, old := range before {
		now := after[path]
		isSource := s.tracked[path] || s.scanned[path] || slices.Contains(sourceExtensions, filepath.Ext(path))
		if now == nil || isSource && isModified(old, now) {
			changed[path] = true
		}
	}
	for path := range after {
		if before[path] == nil {
			changed[path] = true
		}
	}
	return slices.Sorted(maps.Keys(changed))
}

func isModified(old, now fs.FileInfo) bool {
	return now.Size() != old.Size() || now.Mode() != old.Mode() || !now.ModTime().Equal(old.ModTime()) || !os.SameFile(now, old)
}

// scanFiles skips what it cannot read: the build reports that.
func (s *Snapshot) scanFiles() map[string]fs.FileInfo {
	files := map[string]fs.FileInfo{}
	s.scanDir(s.options.Tree, true, files)
	for _, dir := range s.options.Dirs {
		s.scanDir(dir, false, files)
	}
	for path := range s.tracked {
		statFile(path, files)
	}
	for _, scan := range s.options.Scanners {
		for path, info := range scan() {
			if isEditorFile(filepath.Base(path)) {
				continue
			}
			s.scanned[path] = true
			// A link that is also a source stands for its target, whose edits must count.
			if files[path] == nil {
				files[path] = info
			}
		}
	}
	return files
}

func (s *Snapshot) scanDir(dir string, recursive bool, files map[string]fs.FileInfo) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		switch path := filepath.Join(dir, e.Name()); {
		case isIgnored(e.Name()), slices.Contains(s.options.Exclude, path):
		case !e.IsDir():
			statFile(path, files)
		case recursive:
			s.scanDir(path, true, files)
		}
	}
}

func statFile(path string, files map[string]fs.FileInfo) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		files[path] = info
	}
}

// isIgnored matches hidden files, and the backups and autosaves of editors.
func isIgnored(name string) bool {
	return name[0] == '.' || isEditorFile(name) || name == "node_modules"
}

// isEditorFile matches backups, autosaves, and the locks of Emacs and swap files of Vim.
func isEditorFile(name string) bool {
	isSwapFile := name[0] == '.' && filepath.Ext(name) == ".swp"
	return isSwapFile || name[0] == '#' || strings.HasPrefix(name, ".#") || strings.HasSuffix(name, "~")
}
