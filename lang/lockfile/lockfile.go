// Package lockfile reads and encodes writ.lock, which pins by digest what writ fetch
// downloads. The downloads are kept in the module, so that rendering needs no network.
package lockfile

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Paths relative to the module root.
const (
	// Name is the lock file.
	Name = "writ.lock"
	// Dir holds all downloads.
	Dir = ".writ"
	// ChartDir holds the downloaded charts.
	ChartDir = Dir + "/charts"
	// ModuleDir is the default cache of CUE modules.
	ModuleDir = Dir + "/cue"
	// Fallback pins what Name does not. Checks and reviews write it, and it is not committed.
	Fallback = Dir + "/fallback.lock"
)

const (
	// Code is that of all errors about the lock file and its downloads.
	Code = "LOCK001"
	// FetchHint starts the hint of each error that writ fetch fixes.
	FetchHint = "run 'writ fetch'"

	formatVersion = 1
	digestPrefix  = "sha256:"
)

// Request is a chart as a repository's files name it.
type Request struct {
	// Repository is an http, https or oci URL without the chart's name, or "@" and the
	// name of a repository in the user's helm configuration.
	Repository string `yaml:"repository"`
	Name       string `yaml:"name"`
	// Constraint is a version, a range, a tag or a manifest's digest. Empty is the latest.
	Constraint string `yaml:"constraint,omitempty"`
}

func (r Request) String() string {
	return strings.TrimSpace(r.Repository + "/" + r.Name + " " + r.Constraint)
}

// Use is a Request with the place that makes it.
type Use struct {
	Request
	Pos diag.Position
	// IsUndeployed reports whether it is in a program that nothing deploys.
	IsUndeployed bool
	// IsForWrit reports whether it is in a program that Writ may apply, which needs a pin.
	IsForWrit bool
}

// Chart is what a Request was resolved to.
type Chart struct {
	Request `yaml:",inline"`
	Version string `yaml:"version"`
	// Manifest is the digest of the OCI manifest, if the constraint is a tag that may move.
	Manifest string `yaml:"manifest,omitempty"`
	// Digest is "sha256:" and the hash of the archive.
	Digest string `yaml:"digest"`
	// Pos is where the entry was read.
	Pos diag.Position `yaml:"-"`
}

// Path returns where the archive is kept, relative to the module root.
func (c Chart) Path() string {
	return path.Join(ChartDir, strings.TrimPrefix(c.Digest, digestPrefix)+".tgz")
}

// Module is a version of a CUE module.
type Module struct {
	// Path has no major version.
	Path    string `yaml:"module"`
	Version string `yaml:"version"`
	// Digest is the result of DigestTree.
	Digest string `yaml:"digest"`
	// Pos is where the entry was read.
	Pos diag.Position `yaml:"-"`
}

func (m Module) String() string { return m.Path + " " + m.Version }

// Dir returns where a module cache has the module. A cache writes "!x" for "X".
func (m Module) Dir(cache string) string {
	var b strings.Builder
	for _, r := range m.Path + "@" + m.Version {
		if 'A' <= r && r <= 'Z' {
			b.WriteByte('!')
			r += 'a' - 'A'
		}
		b.WriteRune(r)
	}
	return path.Join(cache, "mod", "extract", b.String())
}

// File is the content of a lock file.
type File struct {
	Charts  []Chart  `yaml:"charts,omitempty"`
	Modules []Module `yaml:"cue,omitempty"`
}

// Read returns the lock file of a module, which is empty if there is none.
func Read(r *lang.Reader) (*File, error) { return ReadIn(r, ".") }

// ReadIn is Read for a module in the directory dir.
func ReadIn(r *lang.Reader, dir string) (*File, error) {
	return ReadFiles(r, path.Join(dir, Name), path.Join(dir, Fallback))
}

// ReadFiles merges the lock files that exist. Earlier ones take precedence.
func ReadFiles(r *lang.Reader, names ...string) (*File, error) {
	all := &File{}
	for _, name := range names {
		data, err := r.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, lang.Failure(diag.Position{}, name, err)
		}
		f, err := Parse(name, data)
		if err != nil {
			return nil, err
		}
		f.Charts = slices.DeleteFunc(f.Charts, func(c Chart) bool { _, ok := all.GetChart(c.Request); return ok })
		f.Modules = slices.DeleteFunc(f.Modules, func(m Module) bool { _, ok := all.GetModule(m); return ok })
		all.Charts, all.Modules = append(all.Charts, f.Charts...), append(all.Modules, f.Modules...)
	}
	return all, nil
}

// GetChart returns the entry of a request.
func (f *File) GetChart(request Request) (Chart, bool) {
	if i := slices.IndexFunc(f.Charts, func(c Chart) bool { return c.Request == request }); i >= 0 {
		return f.Charts[i], true
	}
	return Chart{}, false
}

// SetChart adds or replaces an entry.
func (f *File) SetChart(c Chart) {
	f.Charts = append(slices.DeleteFunc(f.Charts, func(old Chart) bool { return old.Request == c.Request }), c)
}

// GetModule returns the entry with the path and version of m.
func (f *File) GetModule(m Module) (Module, bool) {
	if i := slices.IndexFunc(f.Modules, func(have Module) bool { return have.String() == m.String() }); i >= 0 {
		return f.Modules[i], true
	}
	return Module{}, false
}

// SetModule adds or replaces an entry.
func (f *File) SetModule(m Module) {
	f.Modules = append(slices.DeleteFunc(f.Modules, func(old Module) bool { return old.String() == m.String() }), m)
}

// FindChart returns the archive of a chart that is asked for at pos.
func (f *File) FindChart(r *lang.Reader, request Request, pos diag.Position) (string, error) {
	if c, ok := f.GetChart(request); ok {
		if _, err := r.Stat(c.Path()); err == nil {
			return c.Path(), nil
		}
	}
	return "", diag.List{{Code: Code, Pos: pos, Message: "the chart " + request.String() + " is not downloaded", Hint: FetchHint, Cause: diag.NotFetched}}
}

// Encode returns the text of the file, with sorted entries.
func (f *File) Encode() ([]byte, error) {
	sorted := struct {
		Version int `yaml:"version"`
		File    `yaml:",inline"`
	}{formatVersion, File{slices.Clone(f.Charts), slices.Clone(f.Modules)}}
	slices.SortFunc(sorted.Charts, func(a, b Chart) int {
		return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Constraint, b.Constraint))
	})
	slices.SortFunc(sorted.Modules, func(a, b Module) int { return cmp.Compare(a.String(), b.String()) })
	text := bytes.NewBufferString("# Written by 'writ fetch'. Commit this file.\n")
	encoder := yaml.NewEncoder(text)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(sorted), encoder.Close())
	return text.Bytes(), err
}
