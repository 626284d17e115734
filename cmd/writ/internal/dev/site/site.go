// Package site finds the environment, or the copy of one, that a command about a running
// application refers to, and renders it without building images.
package site

import (
	"cmp"
	"context"

	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/transfer"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Open renders the selected environment and opens its cluster. If the project has several
// environments and none is selected, it takes the environment that runs in the cluster of the flags.
func Open(ctx context.Context, f deploy.Connector, p *project.Project) (transfer.Site, error) {
	if len(p.Environments) > 0 || len(p.File.Environments) < 2 {
		return load(ctx, f, p)
	}

	c, err := f.ConnectToEnvironment(render.Environment{}, p.Dir)
	if err != nil {
		return load(ctx, f, p) // it asks for --env
	}
	defer c.Close()

	return OpenRunning(ctx, f, p, c, cmp.Or(p.Namespace, c.Namespace), p.Namespace != "")
}

// OpenRunning renders what runs of a project in c, which f has opened. home is the namespace of
// the flags or the context, and isNamed says that the user has chosen it.
func OpenRunning(ctx context.Context, f deploy.Connector, p *project.Project, c *deploy.Cluster, home string, isNamed bool) (transfer.Site, error) {
	if err := c.DetectTarget(ctx); err != nil {
		return transfer.Site{}, err
	}
	if c.IsKubernetes() {
		f.Target = string(check.Kubernetes)
	}

	isSelected := len(p.Environments) > 0
	if !isSelected {
		Unpin(p) // an environment's cluster is used only if the user names the environment
	}

	id, err := copies.FindIdentity(ctx, c.Direct, home)
	if err != nil {
		return transfer.Site{}, err
	}
	if id != nil && id.Project == p.File.Name {
		p.Namespace = ""
		selectEnvironment(p, id.Environment)
		return OpenCopy(ctx, f, p, copies.Request{Name: id.Name, Namespace: id.GetHostNamespace(), Unpublished: true})
	}

	f.Dir = p.Dir
	release, err := f.FindRunningRelease(ctx, c, home, isNamed)
	if err != nil {
		return transfer.Site{}, err
	}
	if release != nil {
		selectEnvironment(p, release.Environment)
		home = release.Namespace
	}

	if e, err := p.Environment(); err == nil && cmp.Or(e.Namespace, p.File.Namespace) == "" {
		p.FallbackNamespace = home
		p.Namespace = home
	}
	return load(ctx, f, p)
}

// selectEnvironment keeps the user's own choice.
func selectEnvironment(p *project.Project, name string) {
	if len(p.Environments) == 0 && name != "" {
		p.Environments = []string{name}
	}
}

func load(ctx context.Context, f deploy.Connector, p *project.Project) (transfer.Site, error) {
	rendered, cluster, err := f.WithoutBuilds().Load(ctx, p)
	return transfer.Site{Project: p, Rendered: rendered, Cluster: cluster}, err
}

// OpenCopy renders a copy of the selected environment and opens its cluster.
func OpenCopy(ctx context.Context, f deploy.Connector, p *project.Project, r copies.Request) (transfer.Site, error) {
	if err := copies.ValidateName(r.Name); err != nil {
		return transfer.Site{}, err
	}

	c, err := copies.Load(ctx, f.WithoutBuilds(), p, r)
	if err != nil {
		return transfer.Site{}, err
	}
	return transfer.Site{Project: p, Rendered: &c.Rendered, Cluster: c.Cluster, CopyNamespace: c.Namespace}, nil
}

// Unpin lets the cluster of the flags replace the clusters that a project's environments name.
func Unpin(p *project.Project) {
	for i := range p.File.Environments {
		e := &p.File.Environments[i]
		e.Target = ""
		e.Context = ""
		e.Server = ""
		e.Platform = ""
	}
	p.File.Platform = "" // the nodes decide
}
