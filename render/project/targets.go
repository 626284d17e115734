package project

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
	"github.com/writ-dev/writ/render"
)

// ListTargets lists the selected programs without evaluating them.
func (p *Project) ListTargets() ([]render.Target, error) {
	root, err := p.openRoot()
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return (&loader{Project: p, root: root}).listTargets()
}

func (l *loader) listTargets() ([]render.Target, error) {
	if l.Targets != nil {
		return l.Targets, nil
	}
	dir, err := fs.Sub(l.root.FS(), l.subdir)
	if err != nil {
		return nil, err
	}
	var targets []render.Target
	recorded := recordingFS{dir, l.subdir, &l.reads}
	file, err := l.resolveUnits(recorded)
	if err == nil && !l.isEmptyMember() {
		targets, err = file.Targets(recorded, l.Select)
	}
	if err != nil {
		hint := l.suggestParentProject()
		return nil, l.locateInDir(locate.MapDiagnostics(err, func(d *diag.Diagnostic) { d.Hint = cmp.Or(hint, d.Hint) }))
	}

	l.pins, err = l.loadImagePins(targets)
	if err != nil {
		return nil, err
	}
	for i, t := range targets {
		targets[i].Text, targets[i].FallbackNamespace = l.stdin, l.FallbackNamespace
		targets[i].Optional = t.Optional || l.optional
		targets[i].Settings.Helm.KubeVersion = cmp.Or(t.Settings.Helm.KubeVersion, l.KubeVersion)
		l.offerImages(t, l.pins[t.Environment])
	}
	return targets, nil
}

// suggestParentProject returns a hint if only a parent directory has environments.
func (p *Project) suggestParentProject() string {
	if len(p.Environments) == 0 || len(p.File.Environments) > 0 || slices.Contains(p.Environments, "all") {
		return ""
	}
	dir, _ := p.boundary.FindProjectRoot(p.Dir)
	parent, err := p.boundary.LoadProject(dir)
	if err != nil || dir == p.Dir || len(parent.Environments) == 0 {
		return ""
	}
	file := locate.From(dir)(diag.Position{File: render.ProjectFile}).File
	return fmt.Sprintf("%s has environments; add this directory to its units, and give its directory instead", file)
}

// recordingFS is a subdirectory of a module that records its listings for the cache.
type recordingFS struct {
	fs.FS
	below string
	reads *[]lang.Read
}

func (l recordingFS) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := lang.ReadDir(l.FS, name)
	*l.reads = append(*l.reads, lang.Listing(path.Join(l.below, name), entries, err))
	return entries, err
}

// Stat records symlinks, whose targets decide whether they are programs.
func (l recordingFS) Stat(name string) (fs.FileInfo, error) {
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

// verifyPackages checks the vendored Jsonnet packages that targets can import
// against their lock files.
func (l *loader) verifyPackages(targets []render.Target) error {
	var warnings diag.List
	for _, home := range l.findPackageHomes(targets) {
		v, err := l.verifyHome(home)
		if err != nil {
			return l.Locate(err)
		}
		l.reads, warnings = append(l.reads, v.Reads...), append(warnings, v.Warnings...)
	}
	l.warn(diag.From(l.Locate(l.dropIgnored(warnings).Err())))
	return nil
}

func (l *loader) findPackageHomes(targets []render.Target) []string {
	var programs []string
	for _, t := range targets {
		programs = append(programs, path.Join(l.subdir, t.Entry, render.JsonnetMain))
	}
	return bundler.Homes(programs, func(name string) bool {
		if l.session == nil || !l.session.Absent(name) {
			if _, err := l.root.Stat(name); err == nil {
				return true
			}
		}
		l.reads = append(l.reads, lang.Read{File: name})
		return false
	})
}

func (l *loader) verifyHome(home string) (v bundler.Verified, err error) {
	file := path.Join(home, bundler.FileName)
	if _, err := l.root.Stat(file); errors.Is(err, os.ErrNotExist) {
		return bundler.Verified{Reads: []lang.Read{{File: file}}}, nil
	}
	key := "packages of jsonnet-bundler in " + home
	if l.session != nil {
		if b, reads, ok := l.session.Recall(key); ok && json.Unmarshal(b, &v.Warnings) == nil {
			v.Reads = reads
			return v, nil
		}
	}

	files := lang.NewRootFS(l.root.Root)
	defer files.Close()
	if v, err = bundler.VerifyIn(lang.Edit(files, lang.Edits(l.root.FS())), home); err != nil {
		return v, err
	}
	if b, err := json.Marshal(v.Warnings); err == nil && l.session != nil {
		l.session.Remember(key, v.Reads, b)
	}
	return v, nil
}
