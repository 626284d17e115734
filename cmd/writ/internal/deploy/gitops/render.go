// Package gitops connects the Git sync loop to the project loader, installs and runs it
// as a controller, and reads, edits and waits for Sources on behalf of writ sync.
package gitops

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/imagepin"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/render/project"
)

type sourceRenderer struct {
	cluster      destination.Syncer
	restrictions Restrictions
}

func (s sourceRenderer) renderSource(ctx context.Context, r gitsync.Request) ([]*gitsync.Rendering, error) {
	if err := checkPath(r); err != nil {
		return nil, err
	}
	result, err := s.loadProject(s.restrictions.confineTools(ctx), r)
	if err != nil {
		return nil, relocateToRepository(s.restrictions.explainCaps(err), r.Tree)
	}
	p, all := result.Project, result.Environments
	readTree := sync.OnceValues(func() (imagepin.Tree, error) {
		files, err := r.ListFiles(ctx)
		return imagepin.Tree{Root: r.Tree, Files: files}, err
	})

	var out []*gitsync.Rendering
	for _, name := range r.Environments {
		i := slices.IndexFunc(all, func(e project.Environment) bool { return e.Spec.Name == name })
		if i < 0 {
			return nil, diag.List{{Code: "SYNC", Message: fmt.Sprintf("unknown environment %q", name), Hint: "correct .spec.environment"}}
		}
		if err := s.cluster.Verify(all[i].Spec); err != nil {
			return nil, relocateToRepository(locate.Error(err, p.Dir), r.Tree)
		}

		var report gitsync.Rendering
		if r.ListFiles != nil {
			report.ImagePins, err = imagepin.Compare(p, all[i], readTree)
			if err != nil {
				return nil, relocateToRepository(err, r.Tree)
			}
		}
		out = append(out, s.buildRendering(p, all[i], r.Tree, report))
	}
	return out, nil
}

// checkPath is for a Source whose path is below a project's directory, and has no writ.yaml. Sync
// applies whole projects, so that path would be a release without the project's policies.
func checkPath(r gitsync.Request) error {
	boundary := render.Boundary(r.Tree)
	dir := filepath.Join(r.Tree, filepath.FromSlash(r.Path))
	if _, err := boundary.Stat(dir); err != nil {
		return diag.List{{Code: "SYNC", Message: "the repository has no directory " + path.Clean(r.Path), Hint: "correct .spec.path"}}
	}

	home, isInProject := boundary.FindProjectRoot(dir)
	if !isInProject || home == dir {
		return nil
	}

	name, _ := filepath.Rel(r.Tree, home) // both are absolute
	problem := fmt.Sprintf("%s is inside the project in %s, whose environments and policies do not apply to it", path.Clean(r.Path), filepath.ToSlash(name))
	hint := fmt.Sprintf("set .spec.path to %s, or give the directory a %s of its own", filepath.ToSlash(name), render.ProjectFile)
	return diag.List{{Code: "SYNC", Message: problem, Hint: hint}}
}

// buildRendering completes report, which has what the Source's status is to say.
func (s sourceRenderer) buildRendering(p *project.Project, e project.Environment, tree string, report gitsync.Rendering) *gitsync.Rendering {
	one := new(report)
	one.Bundle = e.Bundle
	one.Locate = func(err error) error { return relocateToRepository(p.Locate(err), tree) }
	one.Release, one.Namespace = p.Release(e.Spec)
	one.DecryptSecrets = func(ctx context.Context, ageKeys []string) (*render.Bundle, error) {
		b, err := p.Decrypt(s.restrictions.confineTools(ctx), one.Bundle, ageKeys)
		return b, relocateToRepository(err, tree)
	}
	if !e.HasCharts() {
		return one
	}

	one.RenderCharts = func(ctx context.Context, r gitsync.ChartRequest) (_ *gitsync.Rendering, err error) {
		complete := e
		o := project.ChartOptions{IsUpgrade: r.IsUpgrade, LookUp: deploy.LookUpIn(r.Client), FindAgeKeys: r.FindAgeKeys}
		if complete.Bundle, err = p.RenderCharts(s.restrictions.confineTools(ctx), e, o); err != nil {
			return nil, relocateToRepository(s.restrictions.explainCaps(err), tree)
		}
		return s.buildRendering(p, complete, tree, report), nil
	}
	return one
}

func (s sourceRenderer) loadProject(ctx context.Context, r gitsync.Request) (*project.Result, error) {
	dir := filepath.Join(r.Tree, filepath.FromSlash(r.Path))
	c := project.Config{Path: dir, Boundary: r.Tree, ClassifyInputs: true}
	c.Inputs, c.Workers, c.MaxLimits = r.Inputs, true, s.restrictions.resolveLimits()
	c.OpenCache = func() (*cache.Cache, error) { return s.restrictions.openCache(r.Tree) }
	c.RequirePins = true
	c.RefuseMistakes = true
	c.Check.Target, c.FallbackNamespace = s.cluster.Target, r.FallbackNamespace
	p, err := project.Open(c)
	if err != nil {
		return nil, err
	}
	if !slices.Equal(r.Environments, []string{""}) {
		p.Environments = r.Environments
	} else if all := p.File.Environments; len(all) > 0 {
		return nil, diag.List{{
			Code: "SYNC", Message: fmt.Sprintf("the project has %d environments, and none is chosen", len(all)),
			Hint: "set .spec.environment, such as " + all[0].Name,
		}}
	}
	if err := requireImages(p); err != nil {
		return nil, err
	}
	result, err := p.Load(ctx)
	if err == nil || !slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == lockfile.Code }) {
		return result, err
	}
	// A chart that cannot be downloaded may be one that this environment does not use.
	failure := fetch.PinnedCharts(ctx, p.Root, s.restrictions.checkChartRepository)
	if result, err = p.Load(ctx); err != nil {
		return nil, cmp.Or(failure, err)
	}
	return result, nil
}

// requireImages fails if a selected environment would have to build an image.
func requireImages(p *project.Project) error {
	environments, _ := p.File.Selected(p.Environments) // loading reports the error
	for _, e := range environments {
		images := host.ListImagesToBuild(p, e)
		if len(images) == 0 {
			continue
		}

		command := strings.TrimSuffix("writ image pin --env "+e.Name, " --env ")
		return locate.Error(diag.List{{
			Code: "SYNC", Pos: images[0].Pos, Message: fmt.Sprintf("image %s has no reference: Git sync does not build images", images[0].Name),
			Hint: fmt.Sprintf("run '%s' and commit %s, or set a reference in .spec.inputs.%s", command, render.NameImagePinsFile(e.Name), images[0].Input()),
		}}, p.Dir)
	}
	return nil
}

// relocateToRepository makes the paths in err relative to the checkout.
func relocateToRepository(err error, tree string) error {
	err = locate.MapPositions(err, locate.RelativeTo(tree))
	return locate.MapDiagnostics(err, func(d *diag.Diagnostic) {
		d.Message = strings.ReplaceAll(d.Message, tree+string(filepath.Separator), "")
	})
}
