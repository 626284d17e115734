// Package deploy runs the steps of plan, apply, rollback and delete: it selects the
// cluster, loads the project for it, commits a plan and waits for the result.
package deploy

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Cluster is a cluster that releases are applied to. Callers close it.
type Cluster struct {
	api.Client
	// Direct bypasses the emulation of releases on Kubernetes.
	Direct *client.Client
	// Namespace is that of the kubeconfig context.
	Namespace string
	// Home is the namespace that writ.yaml gives the environment of --env. Only
	// [Connector.Connect] sets it, and it may be empty.
	Home string
	// selected is the project of that environment, or the enclosing one that has the named release.
	selected *project.Project

	ui           *terminal.Printer
	kind         apply.Target
	name, server string
	// contextFlag is what a suggested command needs to select the context, if anything.
	contextFlag string
}

// Close closes idle connections.
func (c *Cluster) Close() { c.Direct.Close() }

// ReadProtocol lets a plan for Writ's cluster check that its members are current.
func (c *Cluster) ReadProtocol(ctx context.Context) (*api.ProtocolReport, error) {
	return c.Direct.ReadProtocol(ctx)
}

// Version lets a plan compare its charts with the cluster.
func (c *Cluster) Version(ctx context.Context) (version.Info, error) { return c.Direct.Version(ctx) }

// String names the cluster for prompts and messages.
func (c *Cluster) String() string { return c.name }

// IsKubernetes reports whether the target is kube.
func (c *Cluster) IsKubernetes() bool { return c.kind == apply.Kube }

// FormatTargetFlag returns what a suggested command needs to select the type of cluster.
func (c *Cluster) FormatTargetFlag() string { return c.kind.FormatFlag() }

// NewLocalCluster wraps the client of writ up.
func NewLocalCluster(ui *terminal.Printer, c *client.Client) *Cluster {
	return &Cluster{Client: c, Direct: c, ui: ui, name: "writ up (" + c.URL() + ")", server: c.URL()}
}

// writClient is for a cluster that is assumed to be Writ's.
type writClient struct{ *client.Client }

// List explains why a cluster serves no release records.
func (c writClient) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	list, err := c.Client.List(ctx, k, o)
	if apierrors.IsNotFound(err) && (k.GVK() == api.ReleaseKind.GVK() || k.GVK() == api.RevisionKind.GVK()) {
		missing := apierrors.NewNotFound(schema.GroupResource{Group: k.Group, Resource: k.Resource}, "")
		missing.ErrStatus.Message = fmt.Sprintf("%s is not a Writ cluster; for Kubernetes, pass --target kube or set the environment's target in %s", c.URL(), render.ProjectFile)
		return nil, missing
	}
	return list, err
}

// FindNamespace finds the namespace of an object, with a note if it is not the context's.
func (c *Cluster) FindNamespace(ctx context.Context, kind api.Kind, name string) (string, error) {
	namespace, err := destination.FindNamespace(ctx, c, kind, c.Namespace, name)
	if err == nil && namespace != c.Namespace {
		found := kind.Resource
		if name != "" {
			found = strings.ToLower(kind.Kind) + " " + name
		}
		c.ui.StepOnce("note", fmt.Sprintf("found %s in namespace %s; using that instead of the context's namespace %s", found, namespace, c.Namespace))
	}
	return namespace, err
}

// Load builds the images of one environment, renders and validates it, and opens its cluster.
func (f Connector) Load(ctx context.Context, p *project.Project) (*project.Environment, *Cluster, error) {
	return f.loadProject(ctx, p, nil)
}

// WithoutBuilds returns a Connector that builds no images, for a command that does not apply the documents.
func (f Connector) WithoutBuilds() Connector {
	f.skipsBuilds = true
	return f
}

// loadProject renders and validates one environment, and opens its cluster. If saved
// is not nil, the documents are rendered for that plan's namespace.
func (f Connector) loadProject(ctx context.Context, p *project.Project, saved *apply.Plan) (*project.Environment, *Cluster, error) {
	if err := p.DiscoverEnvironments(ctx); err != nil {
		return nil, nil, err
	}
	if saved != nil && len(p.Environments) == 0 {
		selectEnvironmentOf(p, saved)
	}

	e, err := p.Environment()
	if err != nil {
		return nil, nil, err
	}
	request, err := f.buildRequest(e, p.Dir)
	if err != nil {
		return nil, nil, err
	}
	p.Mode, p.Check, p.ClassifyInputs = project.SkipChecks, check.Options{Target: request.Target}, true
	platform, err := f.buildImages(ctx, p, request, saved)
	if err != nil {
		return nil, nil, err
	}
	// Tanka's pins are known only after rendering, and rendering needs the
	// namespace. Start with the likely one, and render again if it was wrong.
	unnamed := cmp.Or(e.Namespace, p.File.Namespace, p.Namespace) == ""
	if unnamed && saved != nil {
		setFallbackNamespace(p, saved.Namespace)
	} else if likely, _, err := destination.Connect(request); unnamed && err == nil {
		setFallbackNamespace(p, likely.Namespace)
	}

	p.RefuseMistakes = saved == nil && !f.skipsBuilds // a saved plan has been reviewed as it is
	p.WarnUnread = true
	r, err := p.Load(ctx)
	p.WarnUnread = false // once is enough
	if err != nil {
		return nil, nil, err
	}
	for _, pin := range r.Environments[0].Pins {
		pin.Pos = locate.From(p.Root)(pin.Pos)
		request.Pins = append(request.Pins, pin)
	}
	c, err := f.openCluster(request)
	if err != nil { // invalid documents are reported even without a cluster
		return nil, nil, cmp.Or(r.Validate(ctx), err)
	}
	if f.detectsTarget && f.Target == "" && e.Target == "" {
		if isKubernetes, _ := inspect.IsKubernetes(ctx, c.Direct); isKubernetes { // the next request reports an error
			c.Close()
			f.UI.Step("note", "the cluster is Kubernetes; to apply this plan, pass --target kube")
			f.Target = string(check.Kubernetes)
			return f.loadProject(ctx, p, saved)
		}
	}
	if name, assumed := p.Release(e); unnamed && saved == nil {
		var actual string
		if actual, err = c.FindNamespace(ctx, api.ReleaseKind, name); err == nil && actual != assumed {
			setFallbackNamespace(p, actual)
			r, err = p.Load(ctx)
		}
	}
	if err == nil {
		err = r.Validate(ctx)
	}
	if err == nil {
		err = platform.check(ctx, f.UI, c)
	}
	if err != nil {
		c.Close()
		return nil, nil, err
	}
	return &r.Environments[0], c, nil
}

func setFallbackNamespace(p *project.Project, namespace string) {
	if namespace == "default" {
		namespace = "" // the same documents and digest as without a cluster
	}
	p.FallbackNamespace = namespace
}

// selectEnvironmentOf selects the environment that has the release of a saved plan, if there is one.
func selectEnvironmentOf(p *project.Project, saved *apply.Plan) {
	for _, e := range p.File.Environments {
		if release, _ := p.Release(e); release == saved.Release {
			p.Environments = []string{e.Name}
		}
	}
}
