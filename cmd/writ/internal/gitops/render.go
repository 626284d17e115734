// Package gitops connects the Git sync loop to the project loader, and reads, edits
// and waits for Sources on behalf of writ sync.
package gitops

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/host"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/locate"
	"github.com/writ-dev/writ/render/project"
)

// AddToServer adds the sync loop to a server's options. allowFile permits file://
// repositories.
func AddToServer(o *server.Options, allowFile bool) error {
	loop, err := gitsync.New(gitsync.Options{Dir: filepath.Join(o.Data, "sync"), AllowFile: allowFile, Render: sourceRenderer{destination.Syncer{Data: o.Data}}.renderSource})
	if err != nil {
		return err
	}
	o.Loops = append(o.Loops, loop.Controller)
	o.Hooks, o.Metrics = loop, loop.Metrics()
	return nil
}

// NewLoop returns a sync loop that runs as a client, with its own cache for each cluster.
func NewLoop(ctx context.Context, c *client.Client) (*gitsync.Loop, error) {
	base, err := host.CacheDir()
	if err != nil {
		return nil, err
	}
	id := url.QueryEscape(c.URL())
	if system, err := c.Get(ctx, api.Namespace.Key("", "kube-system")); err == nil {
		id = system.Meta().UID
	} else if !apierrors.IsForbidden(err) {
		return nil, err
	}
	return gitsync.New(gitsync.Options{Dir: filepath.Join(base, "sync", id), AllowFile: true, Render: sourceRenderer{destination.Syncer{Server: c.URL(), Members: c.Servers}}.renderSource})
}

type sourceRenderer struct{ cluster destination.Syncer }

func (s sourceRenderer) renderSource(ctx context.Context, r gitsync.Request) ([]*gitsync.Rendering, error) {
	result, err := loadProject(ctx, r)
	if err != nil {
		return nil, relocateToRepository(err, r.Tree)
	}
	p, all := result.Project, result.Environments
	var out []*gitsync.Rendering
	for _, name := range r.Environments {
		i := slices.IndexFunc(all, func(e project.Environment) bool { return e.Spec.Name == name })
		if i < 0 {
			return nil, diag.List{{Code: "SYNC", Message: fmt.Sprintf("unknown environment %q", name), Hint: "correct .spec.environment"}}
		}
		if err := s.cluster.Verify(all[i].Spec); err != nil {
			return nil, relocateToRepository(locate.Error(err, p.Dir), r.Tree)
		}
		one := &gitsync.Rendering{Bundle: all[i].Bundle, Locate: func(err error) error { return relocateToRepository(p.Locate(err), r.Tree) }}
		one.Release, one.Namespace = p.Release(all[i].Spec)
		out = append(out, one)
	}
	return out, nil
}

func loadProject(ctx context.Context, r gitsync.Request) (*project.Result, error) {
	dir := filepath.Join(r.Tree, filepath.FromSlash(r.Path))
	if _, err := os.Stat(dir); err != nil {
		return nil, diag.List{{Code: "SYNC", Message: "the repository has no directory " + path.Clean(r.Path), Hint: "correct .spec.path"}}
	}
	c := project.Config{Path: dir, Boundary: r.Tree, ClassifyInputs: true}
	c.Inputs, c.Workers, c.OpenCache = r.Inputs, true, host.OpenCache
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
	for _, i := range p.File.Images {
		if _, ok := r.Inputs[i.Input()]; !ok {
			return nil, locate.Error(diag.List{{
				Code: "SYNC", Pos: i.Pos, Message: fmt.Sprintf("image %s has no reference: Git sync does not build images", i.Name),
				Hint: "build it in CI and set its reference in .spec.inputs." + i.Input(),
			}}, p.Dir)
		}
	}
	return p.Load(ctx)
}

// relocateToRepository makes the paths in err relative to the checkout.
func relocateToRepository(err error, tree string) error {
	err = locate.MapPositions(err, locate.RelativeTo(tree))
	return locate.MapDiagnostics(err, func(d *diag.Diagnostic) {
		d.Message = strings.ReplaceAll(d.Message, tree+string(filepath.Separator), "")
	})
}
