package follow

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/appset"
)

// resolveApplicationSet adds a build whose documents are the generated Applications, so
// that they are validated, compared and followed like written ones.
func (r *resolution) resolveApplicationSet() {
	view := &generatorView{resolution: r, listings: map[string][]string{}, sources: map[string][]byte{}}
	applications, problems := appset.Expand(r.doc.Origin.Value(), view)
	for _, d := range problems {
		d.Object = r.entry.String()
		d.Pos = cmp.Or(d.Pos, r.doc.Origin.Pos)
		if d.Code == lang.CodeNotFollowed {
			r.warnings = append(r.warnings, d)
		} else {
			r.errors = append(r.errors, d)
		}
	}

	r.accounted = append(r.accounted, view.files...)
	r.isPartial = len(problems) > 0
	if !r.isPartial { // otherwise the files may have effects that no build shows
		r.read = append(r.read, view.files...)
	}

	isIdle := !r.isPartial && len(view.listings) > 0 && len(view.files) == 0 && !r.usesClusters
	if len(applications) > 0 {
		b := r.addBuild(cmp.Or(r.doc.Origin.Pos.File, r.tree.root.entry), render.YAML, lang.Overrides{Documents: applications})
		b.target.Namespace = r.namespace()
	} else if r.isPartial {
		r.skipGeneratedCharts()
	} else if isIdle {
		r.warnOfIdle(r.spec.Get("generators"), "its git generator selects no path", "write the patterns relative to the top of the repository")
	}
}

// skipGeneratedCharts keeps the charts for which the template has values from being checked
// with only their defaults.
func (r *resolution) skipGeneratedCharts() {
	for _, source := range listSources(r.spec.Get("template", "spec")) {
		name := source.Get("path")
		dir, ok := r.mapPath(name.Text)
		isChart := ok && dir != "." && r.exists(path.Join(dir, "Chart.yaml"))
		hasValues := len(pickFields(source.Get("helm"), "values", "valuesObject", "valueFiles", "parameters").Fields) > 0
		if isChart && hasValues && r.isOwn(source.Get("repoURL").Text, name.Text) {
			r.skipped = append(r.skipped, dir)
			r.warn(name, "the chart "+dir+" is not checked: its values depend on a generator that is not followed", "")
		}
	}
}

// generatorView is the appset.Repository of one ApplicationSet.
type generatorView struct {
	*resolution
	// files are those that generators have read.
	files []string
	// listings and sources cache ListFiles and ReadSource.
	listings map[string][]string
	sources  map[string][]byte
}

func (v *generatorView) CheckSource(url, name string, paths []string) error {
	from := parseRevision(url, name)
	switch {
	case lang.HasUnknown(url):
		return errors.New("its git generator depends on an unknown value")
	case !v.isOwn(url, paths...):
		return errors.New("its git generator reads another repository, " + url)
	case from.pin != "":
		return errors.New("its git generator is pinned to " + from.pin + ", which need not be the working tree")
	}
	return nil
}

func (v *generatorView) ListFiles(dir string) (files []string, _ error) {
	if cached, ok := v.listings[dir]; ok {
		return cached, nil
	}
	inside, ok := v.mapPath(dir)
	if !ok {
		return nil, errors.New("its git generator searches " + dir + ", which is outside of the module root")
	}

	if v.exists(inside) {
		err := walkFiles(v.tree.FS, inside, func(name string) { files = append(files, path.Join(v.tree.Prefix, name)) })
		if err != nil {
			return nil, fmt.Errorf("its git generator cannot list %s: %w", dir, err)
		}
	}
	v.listings[dir] = files
	return files, nil
}

func (v *generatorView) ReadFile(name string) (lang.Value, error) {
	inside, _ := v.mapPath(name) // it comes from ListFiles
	data, err := lang.ReadSource(v.tree.FS, inside)
	if err != nil {
		return lang.Value{}, fmt.Errorf("its git generator cannot read %s: %w", name, err)
	}

	v.files = append(v.files, inside)
	return lang.Value{Kind: lang.String, Text: string(data), Pos: diag.Position{File: inside}}, nil
}

func (v *generatorView) ReadSource(pos diag.Position) []byte {
	if _, ok := v.sources[pos.File]; !ok {
		v.sources[pos.File], _ = lang.ReadSource(v.tree.FS, pos.File) // it only refines positions
	}
	return v.sources[pos.File]
}

func (v *generatorView) ListClusters() []appset.Cluster { return v.listClusters() }

func (v *generatorView) IsEnabled(key string) bool {
	data, _ := v.findSettings(parametersName)
	return data.Get(key).Text == "true"
}

// walkFiles visits the files below a directory, except those of Git and Writ.
func walkFiles(fsys fs.FS, dir string, visit func(name string)) error {
	return fs.WalkDir(fsys, dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", lockfile.Dir}, d.Name()):
			return fs.SkipDir
		case !d.IsDir():
			visit(name)
		}
		return nil
	})
}
