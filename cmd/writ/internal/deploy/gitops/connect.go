package gitops

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Connect opens the cluster that the flags select, on either target. It sends no request.
func Connect(f deploy.Connector) (*deploy.Cluster, error) {
	c, err := f.Connect()
	if err == nil {
		c.Client = c.Direct // Sources are ordinary objects on Kubernetes too
	}
	return c, err
}

// SelectEnvironment makes f use the cluster of a new Source's environment, if this machine has
// the project. A Source can also be added without a checkout.
func SelectEnvironment(f deploy.Connector, spec api.SourceSpec) (deploy.Connector, error) {
	f.Dir = findCheckout(spec)
	f.Environments = nil
	if spec.Environment == "" {
		return f, nil
	}

	p, err := f.OpenProject()
	if err != nil {
		return f, err
	}
	if slices.Contains(p.File.EnvironmentNames(), spec.Environment) {
		f.Environments = []string{spec.Environment}
		return f, nil
	}
	if f.Context != "" || f.Kubeconfig != "" {
		return f, nil
	}

	problem := fmt.Sprintf("no project here has the environment %s, so its cluster is unknown", spec.Environment)
	if len(p.File.Environments) > 0 {
		return f, diag.List{{Code: "CLUSTER", Message: problem, Hint: "correct --env, or choose the cluster with --context"}}
	}
	f.UI.Step("warning", "%s; choose it with --context", problem)
	return f, nil
}

// findCheckout returns the directory of a Source's project on this machine: in a local
// repository, or at its path in the working directory's. Otherwise it returns "".
func findCheckout(spec api.SourceSpec) string {
	var tops []string
	if address, err := url.Parse(spec.Repo); err == nil && address.Scheme == "file" {
		tops = append(tops, filepath.FromSlash(address.Path))
	}
	if spec.Path != "" {
		tops = append(tops, render.FindSourceRoot(host.ResolveDir(".")))
	}

	for _, top := range tops {
		dir := filepath.Join(top, filepath.FromSlash(spec.Path))
		if _, isInProject := project.FindEnclosing(dir); isInProject {
			return dir
		}
	}
	return ""
}

// FindNamespace returns the namespace of a Source, or with an empty name that of any Source.
// If there is none, it returns the selected environment's namespace, or else the context's.
func FindNamespace(ctx context.Context, c *deploy.Cluster, name string) (string, error) {
	namespace, exists, err := findExisting(ctx, c, name)
	if !exists {
		namespace = cmp.Or(c.Home, namespace)
	}
	return namespace, err
}

// findExisting looks in the environment's namespace, and then in the context's, which it
// also returns if it finds nothing.
func findExisting(ctx context.Context, c *deploy.Cluster, name string) (namespace string, exists bool, err error) {
	if c.Home != "" {
		exists, _ = destination.ObjectExists(ctx, c, api.SourceKind, c.Home, name) // the user may have no rights there
		if exists {
			return c.Home, true, nil
		}
	}

	namespace, err = c.FindNamespace(ctx, api.SourceKind, name)
	if err != nil {
		return "", false, err
	}
	exists, _ = destination.ObjectExists(ctx, c, api.SourceKind, namespace, name) // the next request reports an error
	return namespace, exists, nil
}

// PlaceSource returns the namespace for a Source that may exist already. A new
// Source goes to the environment's namespace, unless the project has yet to create that.
func PlaceSource(ctx context.Context, c *deploy.Cluster, s *api.Source, mayUpdate bool) (string, error) {
	namespace, exists, err := findExisting(ctx, c, s.Name)
	if exists || err != nil {
		return namespace, err
	}

	// An earlier command may have known the environment's namespace. But the Source may also be
	// another team's installation of the same project, so only the user can choose.
	if mayUpdate && c.Home == "" {
		for _, other := range listNamesakes(ctx, c.Direct, s.Name) {
			if hasSameEnvironment(other.Spec, s.Spec) {
				return "", diag.List{{
					Code: "SOURCE", Message: fmt.Sprintf("source %s is not in namespace %s, but namespace %s has one for the same environment", s.Name, namespace, other.Namespace),
					Hint: fmt.Sprintf("pass -n %s to update it, or -n %s to add another", other.Namespace, namespace),
				}}
			}
		}
	}

	if c.Home == "" || c.Home == namespace {
		return namespace, nil
	}
	if _, err := c.Get(ctx, api.Namespace.Key("", c.Home)); apierrors.IsNotFound(err) {
		return namespace, nil
	}
	return c.Home, nil
}

func hasSameEnvironment(a, b api.SourceSpec) bool {
	isSameProject := a.Repo == b.Repo && path.Clean(a.Path) == path.Clean(b.Path)
	return isSameProject && a.Environment != "" && a.Environment == b.Environment
}

// listNamesakes returns the Sources of a name in all namespaces, if the user may list them.
func listNamesakes(ctx context.Context, c *client.Client, name string) []*api.Source {
	all, _ := ListSources(ctx, c, "") // a tenant sees only its own namespaces
	return slices.DeleteFunc(all, func(s *api.Source) bool { return s.Name != name })
}
