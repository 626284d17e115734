package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// RunningRelease is the release of a project that a cluster has.
type RunningRelease struct {
	ReleaseName
	// Environment is empty for a project without environments.
	Environment string
	// Namespaces has the release's own namespace, and then the other namespaces of its objects.
	Namespaces []string
}

// FindProjectScope returns the workloads of the enclosing project's release. Outside a project,
// or without a release, it returns the namespace. namespace and home are the results of
// ConnectToObjects, and isNamed says that the user has chosen the namespace.
func (f Connector) FindProjectScope(ctx context.Context, c *Cluster, namespace, home string, isNamed bool) (inspect.Scope, error) {
	scope := inspect.Scope{Namespaces: []string{namespace}}
	if _, isInProject := project.FindEnclosing(f.Dir); !isInProject {
		return scope, nil
	}

	release, err := f.FindRunningRelease(ctx, c, home, isNamed)
	if err != nil {
		return inspect.Scope{}, err
	}
	if release == nil {
		f.UI.Step("note", "no release of this project can be read, so all of namespace %s is used", namespace)
		return scope, nil
	}

	if !isNamed {
		scope.Namespaces = release.Namespaces
	}
	scope.ListObjects = func(ctx context.Context) ([]object.Key, error) {
		return c.listWithHooks(ctx, release.ReleaseName, scope.Namespaces)
	}
	return scope, nil
}

// FindRunningRelease returns the release of the enclosing project, or of its selected environment,
// that a cluster has. It returns nil if the user can read none. home is the namespace of the
// flags or the context, and isNamed says that the user has chosen it.
func (f Connector) FindRunningRelease(ctx context.Context, c *Cluster, home string, isNamed bool) (*RunningRelease, error) {
	// A context's own namespace, such as a copy's, is a choice too.
	isFixed := isNamed || len(f.Environments) > 0 || home != metav1.NamespaceDefault
	candidates, err := f.listReleases(ctx, home, isFixed)
	if err == nil {
		err = c.DetectTarget(ctx)
	}
	if err != nil {
		return nil, err
	}

	var found []RunningRelease
	for _, release := range candidates {
		used, err := c.listReleaseNamespaces(ctx, release.Namespace, release.Name)
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read release %s: %w", release.Name, err)
		}

		others := slices.DeleteFunc(used, func(name string) bool { return name == release.Namespace })
		release.Namespaces = append([]string{release.Namespace}, others...)
		found = append(found, release)
	}

	switch len(found) {
	case 0:
		return nil, nil
	case 1:
		return &found[0], nil
	}
	return nil, terminal.Usagef("the cluster has the releases %s and %s of this project; choose one with --env", found[0].Name, found[1].Name)
}

// listReleases returns the releases that the project, or its selected environment, may have.
func (f Connector) listReleases(ctx context.Context, home string, isFixed bool) (releases []RunningRelease, _ error) {
	p, selected, err := f.OpenEnvironment()
	if err != nil {
		return nil, err
	}

	environments := []render.Environment{selected}
	if len(f.Environments) == 0 {
		if err := p.DiscoverEnvironments(ctx); err != nil {
			return nil, err
		}
		environments = append(environments, p.File.Environments...)
	}

	for _, e := range environments {
		name, namespace := p.Release(e)
		if isFixed {
			namespace = home
		}
		releases = append(releases, RunningRelease{ReleaseName: ReleaseName{namespace, name}, Environment: e.Name})
	}
	return releases, nil
}

// listWithHooks returns a release's objects, and the Jobs and pods that it has run as hooks.
func (c *Cluster) listWithHooks(ctx context.Context, name ReleaseName, namespaces []string) ([]object.Key, error) {
	keys, err := c.listInventory(ctx, name)
	if err != nil {
		return nil, err
	}

	for _, namespace := range namespaces {
		for _, kind := range []api.Kind{api.Job, api.Pod} {
			list, err := c.Direct.List(ctx, kind, api.ListOptions{Namespace: namespace})
			if err != nil {
				return keys, fmt.Errorf("list the hooks: %w", err)
			}

			for _, o := range list.Items {
				if o.Controller() == nil && strings.HasPrefix(o.Meta().Annotations[api.AnnotationHookRun], name.Namespace+"/"+name.Name+"/") {
					keys = append(keys, o.Key())
				}
			}
		}
	}
	return keys, nil
}

func (c *Cluster) listInventory(ctx context.Context, name ReleaseName) (keys []object.Key, _ error) {
	stored, err := c.Get(ctx, api.ReleaseKind.Key(name.Namespace, name.Name))
	if err != nil {
		return nil, err
	}
	release, err := api.Decode[api.Release](stored)
	if err != nil {
		return nil, err
	}

	for _, entry := range release.Spec.Inventory {
		keys = append(keys, object.Key{Group: entry.Group, Kind: entry.Kind, Namespace: entry.Namespace, Name: entry.Name})
	}
	return keys, nil
}
