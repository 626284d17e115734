package deploy

import (
	"cmp"
	"context"
	"slices"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Connector resolves the flags of a command to a project, an environment and a cluster. Every
// command that uses a cluster opens it here.
type Connector struct {
	UI                          *terminal.Printer
	Kubeconfig, Context, Target string
	// Environments are the values of --env.
	Environments []string
	// Dir is where the search for the project begins, for a command that renders nothing.
	// Empty means the working directory.
	Dir string
	// DefaultTarget applies if neither the flags nor the environment name a target.
	DefaultTarget check.Target
	// Writes says that the command may change the cluster, so the cluster is named first.
	Writes bool

	detectsTarget bool
	skipsBuilds   bool
}

// OpenProject opens the project that encloses f.Dir, without rendering it. Outside of any
// project, the result has the defaults.
func (f Connector) OpenProject() (*project.Project, error) {
	dir, isInProject := project.FindEnclosing(f.Dir)
	if !isInProject && len(f.Environments) > 0 {
		return nil, diag.List{{
			Code: "PROJECT", Message: "--env needs a project, and neither this directory nor one above it has a " + render.ProjectFile,
			Hint: "run the command in the project, or choose the cluster with --context",
		}}
	}

	config := project.Config{Path: dir,
		Environments: f.Environments}
	return project.Open(config)
}

// OpenEnvironment is OpenProject with the selected environment. That is zero without --env,
// since an environment's cluster is used only if the user names it.
func (f Connector) OpenEnvironment() (*project.Project, render.Environment, error) {
	p, err := f.OpenProject()
	if err != nil || len(f.Environments) == 0 {
		return p, render.Environment{}, err
	}

	e, err := p.Environment()
	return p, e, err
}

// ResolveRelease returns the first argument, or else the selected environment's release.
func (f Connector) ResolveRelease(args []string) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	if len(f.Environments) == 0 {
		return "", terminal.UsageError("name a release, or select its environment with --env; 'writ history' lists the releases")
	}

	p, e, err := f.OpenEnvironment()
	if err != nil {
		return "", err
	}
	name, _ := p.Release(e)
	return name, nil
}

// FindOnlyRelease returns the release of an enclosing project without environments, or "".
func (f Connector) FindOnlyRelease() string {
	p, err := f.OpenProject()
	if err != nil || !p.File.DescribesRelease || len(p.File.Environments)+len(f.Environments) > 0 {
		return ""
	}

	name, _ := p.Release(render.Environment{})
	return name
}

// Connect opens the cluster of the selected environment, or without one the cluster of the
// flags. It sends no request.
func (f Connector) Connect() (*Cluster, error) {
	if len(f.Environments) == 0 {
		return f.ConnectToEnvironment(render.Environment{}, f.Dir)
	}

	p, e, err := f.OpenEnvironment()
	if err != nil {
		return nil, err
	}
	c, err := f.ConnectToEnvironment(e, p.Dir)
	if err != nil {
		return nil, err
	}

	c.Home = cmp.Or(e.Namespace, p.File.Namespace)
	c.selected = p
	return c, nil
}

// ConnectToEnvironment opens the cluster of an environment of the project in dir. Both may be zero.
func (f Connector) ConnectToEnvironment(e render.Environment, dir string) (*Cluster, error) {
	r, err := f.buildRequest(e, dir)
	if err != nil {
		return nil, err
	}
	return f.openCluster(r)
}

// ConnectToRelease is Connect for a release, and sets namespace if it is empty.
func (f Connector) ConnectToRelease(ctx context.Context, namespace *string, name string) (*Cluster, error) {
	c, err := f.Connect()
	if err != nil {
		return nil, err
	}

	*namespace = cmp.Or(*namespace, c.Home)
	if f.detectsTarget {
		err = c.DetectTarget(ctx)
	}
	if err == nil && *namespace == "" {
		*namespace, err = f.findReleaseNamespace(ctx, c, name)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// findReleaseNamespace looks in the context's namespace, and then where the enclosing project puts
// a release of that name. An empty name stands for the release of a project without environments.
func (f Connector) findReleaseNamespace(ctx context.Context, c *Cluster, name string) (string, error) {
	exists := func(namespace, release string) bool {
		found, _ := destination.ObjectExists(ctx, c, api.ReleaseKind, namespace, release) // the user may have no rights there
		return found
	}

	if p, err := f.OpenProject(); err == nil { // the command does not need the project
		for _, e := range append(slices.Clone(p.File.Environments), render.Environment{}) {
			release, namespace := p.Release(e)
			isNamed := release == name || (name == "" && len(p.File.Environments) == 0)
			if isNamed {
				c.selected = p
			}
			if isNamed && cmp.Or(e.Namespace, p.File.Namespace) != "" && !exists(c.Namespace, release) && exists(namespace, release) {
				return namespace, nil
			}
		}
	}
	return c.FindNamespace(ctx, api.ReleaseKind, name)
}

// ConnectToNamespace is Connect for objects in a namespace. It sets an empty namespace to that
// of the selected environment's release, or without an environment to the context's.
func (f Connector) ConnectToNamespace(ctx context.Context, namespace *string) (*Cluster, error) {
	if len(f.Environments) > 0 {
		release, err := f.ResolveRelease(nil)
		if err != nil {
			return nil, err
		}
		return f.ForReading().ConnectToRelease(ctx, namespace, release)
	}

	c, err := f.Connect()
	if err != nil {
		return nil, err
	}
	*namespace = cmp.Or(*namespace, c.Namespace)
	return c, nil
}

// buildRequest combines the flags with an environment of the project in dir.
func (f Connector) buildRequest(e render.Environment, dir string) (r destination.Request, err error) {
	if f.Target != "" && f.Target != "writ" && f.Target != "kube" {
		return r, terminal.Usagef("--target %q: want writ or kube", f.Target)
	}

	e.Pos = locate.From(dir)(e.Pos)
	e.Target = cmp.Or(e.Target, f.Target, string(f.DefaultTarget))
	r = destination.Request{Kubeconfig: f.Kubeconfig, Context: f.Context, Pins: e.Pins(), Dir: dir}
	r.Target, err = destination.Target(f.Target, e)
	return r, err
}

func (f Connector) openCluster(r destination.Request) (*Cluster, error) {
	if r.Target != check.Kubernetes {
		r.CacheDir = host.ServersDir()
	}

	connection, warnings, err := destination.Connect(r)
	for _, warning := range warnings {
		f.UI.StepOnce("warning", warning)
	}
	if err != nil {
		return nil, err
	}

	c := &Cluster{ui: f.UI, Client: writClient{connection.Client}, Direct: connection.Client, name: connection.String(), server: connection.Server, Namespace: connection.Namespace}
	if r.Target == check.Kubernetes {
		c.Client = &kube.Cluster{Client: connection.Client}
		c.kind = apply.Kube
	}
	if connection.Context != "" && (r.Context != "" || len(r.Pins) > 0) {
		c.contextFlag = " --context " + shellword.Quote(connection.Context)
	}
	if f.Writes {
		f.UI.StepOnce("cluster", c.name)
	}
	return c, nil
}
