package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// found is what decides which programs there are and which packages they may import,
// and what was said of the packages.
type found struct {
	reads    []lang.Read
	warnings diag.List
}

// with is what was read to find programs, and what they read. That there is nothing
// below a file needs no saying.
func (f found) with(all []rendered) []lang.Read {
	there := make(map[string]bool, len(all[0].Reads))
	var reads []lang.Read
	for _, r := range all {
		for _, read := range r.Reads {
			if _, twice := there[read.File]; !twice {
				there[read.File] = read.SHA256 != ""
				reads = append(reads, read)
			}
		}
	}
	for _, r := range f.reads {
		if r.SHA256 != "" || !there[path.Dir(r.File)] {
			reads = append(reads, r)
		}
	}
	return reads
}

// module is an open module root, and where in it the project is.
type module struct {
	root  *os.Root
	below string
}

func (m *module) close() { _ = m.root.Close() }

func (s *sourceFlags) module() (*module, error) {
	root, err := os.OpenRoot(s.root)
	if err != nil {
		return nil, fmt.Errorf("open the module root: %w", err)
	}
	below, err := filepath.Rel(s.root, s.dir)
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return &module{root, filepath.ToSlash(below)}, nil
}

// targets lists the programs that the flags select.
func (s *sourceFlags) targets(m *module) ([]render.Target, render.Select, error) {
	selected, err := s.given()
	if err != nil {
		return nil, render.Select{}, err
	}
	selected.Environments, selected.Units = s.environments, s.units
	dir, err := fs.Sub(m.root.FS(), m.below)
	if err != nil {
		return nil, render.Select{}, err
	}
	s.found = found{}
	targets, err := s.project.Targets(listed{dir, m.below, &s.found.reads}, selected)
	if err != nil {
		if hint := s.above(); hint != "" {
			err = eachDiagnostic(err, func(d *diag.Diagnostic) { d.Hint = hint })
		}
		return nil, selected, relocate(err, s.dir)
	}
	for i := range targets {
		targets[i].Text, targets[i].FallbackNamespace = s.input, s.fallbackNamespace
		for name, ref := range s.built {
			targets[i].Offers[name] = ref
		}
	}
	return targets, selected, nil
}

// listed is the directory below of a module, which notes what is listed of it.
type listed struct {
	fs.FS
	below string
	reads *[]lang.Read
}

// ReadDir satisfies fs.ReadDirFS.
func (l listed) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := lang.ReadDir(l.FS, name)
	*l.reads = append(*l.reads, lang.Listing(path.Join(l.below, name), entries, err))
	return entries, err
}

// Stat satisfies fs.StatFS. Whether a link is a program depends on what it leads to.
func (l listed) Stat(name string) (fs.FileInfo, error) {
	info, err := fs.Stat(l.FS, name)
	if at, linkErr := fs.Lstat(l.FS, name); linkErr == nil && at.Mode()&fs.ModeSymlink != 0 {
		r := lang.Read{File: name}
		if err == nil && info.IsDir() {
			r.File += "/"
		}
		r.SHA256 = r.Again(l.FS, nil)
		r.File = strings.TrimPrefix(l.below+"/"+r.File, "./")
		*l.reads = append(*l.reads, r)
	}
	return info, err
}
