package project

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/tool"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/content"
)

// salvage is the local part of a failed build. It is only checked, and never part of a Result.
type salvage struct {
	tool.Salvage
	build     Build
	documents []render.Document
	// files are those of a kustomization, relative to the module root.
	files []string
}

// salvageBuilds reads the failed kustomizations, and the charts that lack dependencies.
func (l *loader) salvageBuilds(ctx context.Context, r *Result) (all []*salvage, _ error) {
	var charts []*salvage
	for _, b := range r.builds {
		needsPlugin := b.LacksPlugin && len(b.errors) == 0
		if !b.Failed || b.Bundle != nil || b.Role.isPartial() || needsPlugin {
			continue
		}

		s := &salvage{build: b}
		switch {
		case b.Language == render.Kustomize:
			l.salvageKustomization(ctx, s)
		case b.Language == render.Helm && l.lacksDependencies(path.Join(l.subdir, b.Target.Entry)):
			charts = append(charts, s)
		default:
			continue
		}
		all = append(all, s)
	}
	if len(charts) == 0 {
		return all, ctx.Err()
	}

	if err := l.openRenderer(len(charts)); err != nil {
		return nil, err
	}
	defer l.closeRenderer()

	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, s := range charts {
		g.Go(func() error { return l.salvageChart(ctx, s) })
	}
	return all, g.Wait()
}

func (l *loader) salvageKustomization(ctx context.Context, s *salvage) {
	o := s.build.Target.Options(l.root.FS(), l.subdir, nil)
	reader := lang.NewReader(lang.Program{FS: o.FS})
	s.Salvage = tool.Kustomization{Dir: o.Entry, Overrides: o.Settings.Overrides}.Salvage(reader)
	s.files = listFiles(reader.Reads())
	s.Warnings = append(s.Warnings, content.CheckValues(s.Values)...)
	if len(s.Documents) == 0 {
		return
	}

	o.Settings.Language = string(render.YAML)
	o.Settings.Overrides = &lang.Overrides{Documents: s.Documents}
	if b, _ := render.Render(ctx, o); b != nil { // the build may repair the documents that this rejects
		s.documents = b.Documents
	}
	s.LacksObjects = s.LacksObjects || len(s.documents) < len(s.Documents)
}

func (l *loader) lacksDependencies(dir string) bool {
	reader := lang.NewReader(lang.Program{FS: l.root.FS()})
	downloads, _, _ := tool.ListDependencies(reader, dir) // the build reports these errors
	lock, err := lockfile.Read(reader)
	return err == nil && slices.ContainsFunc(downloads, func(use lockfile.Use) bool {
		_, err := lock.FindChart(reader, use.Request, use.Pos)
		return err != nil
	})
}

func (l *loader) salvageChart(ctx context.Context, s *salvage) error {
	o := s.build.Target.Options(l.root.FS(), l.subdir, nil)
	s.LacksObjects = true
	for _, name := range append([]string{path.Join(o.Entry, "values.yaml")}, o.Settings.Helm.Values...) {
		if yaml.HasExtension(name) {
			errs, warnings := content.CheckValuesFile(o.FS, name)
			s.Errors = append(s.Errors, errs...)
			s.Warnings = append(s.Warnings, warnings...)
		}
	}
	if _, err := fs.Stat(o.FS, path.Join(o.Entry, "templates")); err != nil || len(s.Errors) > 0 {
		return nil
	}

	overrides := lang.Overrides{Pos: diag.Position{File: path.Join(o.Entry, "Chart.yaml")}}
	if o.Settings.Overrides != nil {
		overrides = *o.Settings.Overrides
	} else if len(o.Inputs)+len(o.Offers) > 0 || slices.ContainsFunc(o.Settings.Helm.Values, isProgramFile) {
		return nil // inputs may be secret, and Overrides make all values files YAML
	}
	overrides.StubsDependencies = true
	o.Settings.Overrides = &overrides
	o.Settings.Helm.SkipSchemaValidation = true
	o.Optional = true

	b, err := l.renderProgram(ctx, o)
	if b != nil { // the dependencies may repair the documents that err rejects
		s.documents = b.Documents
		for _, w := range b.Warnings {
			if w.Code == lang.CodeNotFollowed || w.Code == lang.CodeUnused {
				s.Warnings = append(s.Warnings, w)
			}
		}
		return nil
	}
	if problems, ok := errors.AsType[diag.List](err); ok {
		s.Errors = problems
		return nil
	}
	return err
}

func isProgramFile(name string) bool { return !yaml.HasExtension(name) }

// groupNeighbors returns the deployable documents of salvages by environment.
func groupNeighbors(salvages []*salvage) map[string]*check.Neighbors {
	groups := map[string]*check.Neighbors{}
	for _, s := range salvages {
		name := s.build.Target.Environment
		if groups[name] == nil {
			groups[name] = &check.Neighbors{}
		}
		if s.build.Role == Deployable {
			groups[name].Documents = append(groups[name].Documents, s.documents...)
		}
	}
	return groups
}
