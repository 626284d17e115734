package deploy

import (
	"context"
	"path"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// PrepareBundle returns the decrypted documents of e, with its charts rendered as an
// install or an upgrade of the release.
func (c *Cluster) PrepareBundle(ctx context.Context, p *project.Project, e project.Environment, o apply.Options) (*render.Bundle, error) {
	charts := project.ChartOptions{LookUp: LookUpIn(c)}
	install, err := p.RenderCharts(ctx, e, charts)
	if err == nil {
		install, err = p.Decrypt(ctx, install, nil)
	}
	if err != nil || !e.HasCharts() {
		return install, err
	}

	charts.IsUpgrade = true
	renderUpgrade := func() (*render.Bundle, error) { return p.RenderCharts(ctx, e, charts) }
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

// LookUpIn returns a [project.ChartOptions.LookUp] that reads a cluster. A kind that it does not serve has no objects.
func LookUpIn(c api.Client) func(context.Context, lang.Lookup) (object.Object, error) {
	return func(ctx context.Context, lookup lang.Lookup) (none object.Object, _ error) {
		apiVersion, kind, namespace, name := lookup[0], lookup[1], lookup[2], lookup[3]
		served, err := c.Kinds(ctx)
		i := slices.IndexFunc(served, func(k api.Kind) bool { return k.Kind == kind && path.Dir(k.APIVersion()) == path.Dir(apiVersion) })
		if i < 0 {
			return none, err
		}
		if !served[i].Namespaced {
			namespace = ""
		}

		if name != "" {
			found, err := c.Get(ctx, served[i].Key(namespace, name))
			if apierrors.IsNotFound(err) {
				return none, nil
			}
			return found, err
		}

		list, err := c.List(ctx, served[i], api.ListOptions{Namespace: namespace})
		if err != nil {
			return none, err
		}
		items := []any{}
		for _, o := range list.Items {
			items = append(items, o.Tree())
		}
		return object.FromTree(map[string]any{"apiVersion": apiVersion, "kind": kind + "List", "metadata": map[string]any{"name": "all"}, "items": items})
	}
}
