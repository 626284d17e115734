package project

import (
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// readRepository returns the repository section of writ.yaml, or an empty section.
func (p *Project) readRepository() render.Repository {
	if p.File.Repository == nil {
		return render.Repository{}
	}
	return *p.File.Repository
}

// isExcluded reports whether writ.yaml excludes a path of the module.
func (p *Project) isExcluded(name string) bool {
	return p.File.Repository.Excludes(relativePath(p.subdir, name))
}

// listExcluded returns the existing paths of the module that writ.yaml excludes.
func (l *loader) listExcluded() (names []string) {
	for _, p := range l.readRepository().Exclude {
		matches, _ := fs.Glob(l.root.FS(), path.Join(lang.EscapePattern(l.subdir), p.Pattern)) // reading writ.yaml has validated it
		names = append(names, matches...)
	}
	return names
}

// addReleases replaces the unit of each chart that has releases in writ.yaml by one unit for
// each release.
func (l *loader) addReleases(d *discovery) {
	releases := l.readRepository().Releases
	d.units = slices.DeleteFunc(d.units, func(u render.Unit) bool {
		isChart := u.Language == "" || u.Language == render.Helm
		return isChart && slices.ContainsFunc(releases, func(r render.ChartRelease) bool { return r.Chart == u.Entry })
	})

	for _, r := range releases {
		u := render.Unit{
			Name: fmt.Sprintf("%s (%s)", r.Chart, r.Name), Entry: r.Chart, Language: render.Helm,
			Helm: &lang.HelmSettings{Values: r.Values},
		}
		d.units = append(d.units, u)
		d.names[u.Name] = true
		d.releases[u.Name] = true
	}
}

// checkRepository returns an error for each root, chart and values file in writ.yaml that
// names nothing. A mistake there would otherwise leave programs unchecked.
func (l *loader) checkRepository(targets []render.Target) (errs diag.List) {
	fail := func(pos diag.Position, field, message, hint string) {
		pos.File = path.Join(l.subdir, pos.File)
		errs = append(errs, diag.Diagnostic{Code: "PROJECT", Pos: pos, Path: ".repository." + field, Message: message, Hint: hint})
	}
	exists := func(name string) bool {
		_, err := fs.Stat(l.root.FS(), path.Join(l.subdir, name))
		return err == nil
	}

	repository := l.readRepository()
	for _, root := range repository.Roots {
		hasProgram := slices.ContainsFunc(targets, func(t render.Target) bool { return root.Covers(t.Entry) })
		if !hasProgram && len(l.Units) == 0 {
			fail(root.Pos, "roots", fmt.Sprintf("the root %s has no manifests or programs", root.Pattern), "name a directory that is applied to a cluster, relative to "+render.ProjectFile)
		}
	}

	for _, r := range repository.Releases {
		for _, name := range append([]string{path.Join(r.Chart, chartFile)}, r.Values...) {
			if !exists(name) {
				fail(r.Pos, "charts", name+" does not exist", "write the path relative to "+render.ProjectFile)
			}
		}
	}
	return errs
}
