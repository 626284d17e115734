package tool

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	source "github.com/writ-dev/writ/lang/yaml"
)

// dependency is a subchart that is not vendored in its parent's charts directory.
type dependency struct {
	lockfile.Use
	// dir is the directory of a file:// dependency, or "" for a download.
	dir string
	// parent is the path of the chart that gets it, relative to the outermost one.
	parent string
}

// locateCopy returns where a file:// dependency goes, relative to the outermost chart.
func (d dependency) locateCopy() string {
	return path.Join(d.parent, "charts", lang.Digest([]byte(d.dir))[:12])
}

// ListDependencies returns what the chart in dir needs and has not vendored: downloads,
// and the directories of file:// dependencies. It includes what those directories need.
func ListDependencies(r *lang.Reader, dir string) (downloads []lockfile.Use, dirs []string, _ error) {
	all, err := resolveDependencies(r, []string{dir}, ".")
	for _, d := range all {
		if d.dir == "" {
			downloads = append(downloads, d.Use)
		} else {
			dirs = append(dirs, d.dir)
		}
	}
	return downloads, dirs, err
}

// resolveDependencies lists the dependencies of the last chart in stack, recursively.
func resolveDependencies(r *lang.Reader, stack []string, parent string) (all []dependency, _ error) {
	dir := stack[len(stack)-1]
	declared, locked := readDependencies(r, dir, "requirements.yaml"), "requirements.lock"
	if len(declared) == 0 {
		declared, locked = readDependencies(r, dir, "Chart.yaml"), "Chart.lock"
	}
	if len(declared) == 0 {
		return nil, nil
	}
	vendored := listVendored(r, dir)
	for i, use := range declared {
		d := dependency{Use: use, parent: parent}
		local, isLocal := strings.CutPrefix(d.Repository, "file://")
		if vendored[d.Name] || d.Repository == "" {
			continue
		} else if !isLocal {
			if err := d.applyLock(readDependencies(r, dir, locked), i, dir); err != nil {
				return nil, err
			}
			all = append(all, d)
			continue
		}
		if d.dir = path.Join(dir, local); path.IsAbs(local) || !fs.ValidPath(d.dir) {
			return nil, lang.Failure(d.Pos, d.Repository, lang.ErrOutside)
		} else if slices.Contains(stack, d.dir) || len(stack) > maxArchiveDepth || len(all) > maxDependencies {
			return nil, diag.List{{Code: codeFailed, Pos: d.Pos, Message: "chart dependencies form a cycle or are too many: " + strings.Join(append(stack, d.dir), " -> "), Hint: "remove one of them"}}
		} else if _, err := r.Stat(path.Join(d.dir, "Chart.yaml")); err != nil {
			return nil, lang.Failure(d.Pos, path.Join(d.dir, "Chart.yaml"), err)
		}
		inner, err := resolveDependencies(r, append(slices.Clip(stack), d.dir), d.locateCopy())
		if err != nil {
			return nil, err
		}
		all = append(append(all, d), inner...)
	}
	return all, nil
}

const maxDependencies = 1000

// readDependencies returns the entries of a file. helm reports it if it is malformed.
func readDependencies(r *lang.Reader, dir, name string) (uses []lockfile.Use) {
	name = path.Join(dir, name)
	if _, err := r.Stat(name); err != nil { // the directory's listing is in the read set
		return nil
	}
	data, _ := r.ReadFile(name)
	documents, _, _ := source.ParseValues(name, data)
	if len(documents) == 0 {
		return nil
	}
	for _, v := range documents[0].Get("dependencies").Items {
		request := lockfile.Request{Repository: strings.TrimRight(v.Get("repository").Text, "/"), Name: v.Get("name").Text, Constraint: v.Get("version").Text}
		if alias, ok := strings.CutPrefix(request.Repository, "alias:"); ok {
			request.Repository = "@" + alias
		}
		uses = append(uses, lockfile.Use{Request: request, Pos: v.Pos})
	}
	return uses
}

// applyLock takes the version from Chart.lock, whose entries are in the order of the
// dependencies unless it is out of date.
func (d *dependency) applyLock(locked []lockfile.Use, index int, dir string) error {
	if len(locked) == 0 {
		return nil
	}
	allowed, err := semver.NewConstraint(cmp.Or(d.Constraint, "*"))
	for _, l := range slices.Concat(locked[min(index, len(locked)):], locked) {
		if l.Name != d.Name || l.Repository != d.Repository && !strings.HasPrefix(d.Repository, "@") {
			continue
		}
		if version, invalid := semver.NewVersion(l.Constraint); l.Constraint == d.Constraint || err == nil && invalid == nil && allowed.Check(version) {
			d.Request = l.Request
			return nil
		}
	}
	return diag.List{{
		Code: codeExternal, Pos: d.Pos, Message: fmt.Sprintf("%s has no version for the dependency %s", locked[0].Pos.File, d.Request),
		Hint: "run 'helm dependency update " + shellword.Quote(dir) + "' in the module root, or delete that file",
	}}
}

// listVendored returns the names of the charts in the charts directory of dir.
func listVendored(r *lang.Reader, dir string) map[string]bool {
	names := map[string]bool{}
	entries, _ := r.ReadDir(path.Join(dir, "charts")) // copying the chart reports errors
	for _, e := range entries {
		var metadata Metadata
		switch name := path.Join(dir, "charts", e.Name()); {
		case strings.HasPrefix(e.Name(), "_") || strings.HasPrefix(e.Name(), "."): // helm ignores these
		case path.Ext(name) == ".tgz":
			data, _ := r.ReadFile(name)
			metadata, _ = ReadMetadata(data)
		case !e.Type().IsRegular():
			data, _ := r.ReadFile(path.Join(name, "Chart.yaml"))
			_ = yaml.Unmarshal(data, &metadata)
		}
		names[metadata.Name] = true
	}
	return names
}

// Metadata identifies a chart.
type Metadata struct{ Name, Version string }

// ReadMetadata reads the Chart.yaml of a chart's archive.
func ReadMetadata(data []byte) (m Metadata, _ error) {
	stream, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return m, err
	}
	for archive := tar.NewReader(io.LimitReader(stream, lang.MaxTotalSize)); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return m, errors.New("it has no Chart.yaml")
		} else if err != nil {
			return m, err
		}
		if _, inside, _ := strings.Cut(strings.ReplaceAll(header.Name, `\`, "/"), "/"); inside == "Chart.yaml" {
			text, err := io.ReadAll(archive)
			if err == nil {
				err = yaml.Unmarshal(text, &m)
			}
			return m, err
		}
	}
}

// copyChart copies the chart with the dependencies that it has not vendored, and verifies
// whatever writ fetch has downloaded.
func (f *chartFiles) copyChart() error {
	if err := lockfile.VerifyArchive(f.reader, f.chart.Path); err != nil {
		return err
	}
	if err := f.copyOwnFiles(); err != nil || f.file == f.chart.Path {
		return err
	}
	all, err := resolveDependencies(f.reader, []string{f.chart.Path}, ".")
	problems := diag.From(err)
	for _, d := range all {
		if d.dir != "" {
			err = f.walkChart(d.dir, func(name string) error {
				data, err := f.reader.ReadFile(name)
				if err != nil {
					return lang.Failure(d.Pos, name, err)
				}
				return f.injectFile(name, path.Join(d.locateCopy(), strings.TrimPrefix(name, d.dir+"/")), data)
			})
		} else {
			err = f.injectDownload(d)
		}
		problems = append(problems, diag.From(err)...)
	}
	return problems.Err()
}

func (f *chartFiles) injectDownload(d dependency) error {
	lock, err := lockfile.Read(f.reader)
	if err != nil {
		return err
	}
	name, err := FindDownload(f.reader, lock, lockfile.Use{Request: d.Request, Pos: d.Pos})
	if err != nil && diag.From(err)[0].Cause != diag.NotFetched {
		return err
	}
	if err != nil {
		return diag.List{{
			Code: codeExternal, Pos: d.Pos, Message: "the dependency " + d.Request.String() + " is neither downloaded nor vendored",
			Cause: diag.NotFetched,
			Hint:  lockfile.FetchHint + ", or vendor it with 'helm dependency build " + shellword.Quote(path.Dir(d.Pos.File)) + "'",
		}}
	}
	if err := lockfile.VerifyArchive(f.reader, name); err != nil {
		return err
	}
	data, _ := f.reader.ReadFile(name) // it was read to be verified
	return f.injectFile(name, path.Join(d.parent, "charts", path.Base(name)), data)
}

// injectFile puts the module's file name into the private copy of the chart, at target.
func (f *chartFiles) injectFile(name, target string, data []byte) error {
	if err := f.writeFile(path.Join(moduleDir, f.chart.Path, target), data); err != nil {
		return fmt.Errorf("copy %s: %w", name, err)
	}
	return f.inspectFile(name, data, 0)
}
