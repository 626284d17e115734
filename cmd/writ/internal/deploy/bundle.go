package deploy

import (
	"context"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// PrepareBundle returns the decrypted documents of e, with its charts rendered as an
// install or an upgrade of the release.
func (c *Cluster) PrepareBundle(ctx context.Context, p *project.Project, e project.Environment, o apply.Options) (*render.Bundle, error) {
	install, err := p.Decrypt(ctx, e.Bundle, nil)
	if err != nil || !e.HasCharts() {
		return install, err
	}

	renderUpgrade := func() (*render.Bundle, error) { return p.LoadUpgrade(ctx, e) }
	b, err := apply.SelectRendering(ctx, c, install, renderUpgrade, c.completeOptions(o))
	if err != nil {
		return nil, c.explainPlanError(err)
	}
	return p.Decrypt(ctx, b, nil)
}

// restoreBundle returns the documents that a saved plan was made from.
func (c *Cluster) restoreBundle(ctx context.Context, p *project.Project, e project.Environment, saved *apply.Plan) (*render.Bundle, error) {
	// If Helm has installed the objects, the plan can only have been made with Adopt.
	return c.PrepareBundle(ctx, p, e, apply.Options{Release: saved.Release, Namespace: saved.Namespace, Adopt: true})
}
