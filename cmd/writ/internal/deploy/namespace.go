package deploy

import (
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/render"
)

// ConnectToObjects is ConnectToNamespace, but follows an environment whose objects are all in
// another namespace than home, which is that of its release. It names the namespaces that it
// leaves out.
func (f Connector) ConnectToObjects(ctx context.Context, namespace *string) (_ *Cluster, home string, _ error) {
	if len(f.Environments) == 0 || *namespace != "" {
		c, err := f.ConnectToNamespace(ctx, namespace)
		return c, *namespace, err
	}

	p, e, err := f.OpenEnvironment()
	if err != nil {
		return nil, "", err
	}
	release, _ := p.Release(e)
	c, err := f.ForReading().ConnectToRelease(ctx, &home, release)
	if err != nil {
		return nil, "", err
	}

	*namespace = home
	used, err := c.listReleaseNamespaces(ctx, home, release)
	switch {
	case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
		f.noteOtherNamespaces(home, "units of the project use", listUnitNamespaces(p.File.Units))
	case err != nil:
		f.UI.Step("warning", "it is unknown whether the environment has objects outside namespace %s: %v", home, err)
	case len(used) == 1 && used[0] != home:
		*namespace = used[0]
		f.UI.Step("note", "using namespace %s, which has the environment's objects", used[0])
	default:
		f.noteOtherNamespaces(home, "the environment has objects in", used)
	}
	return c, home, nil
}

func (f Connector) noteOtherNamespaces(home, reason string, used []string) {
	others := slices.DeleteFunc(used, func(name string) bool { return name == home })
	if len(others) > 0 {
		f.UI.Step("note", "reading only namespace %s, but %s %s; select one with -n", home, reason, strings.Join(others, ", "))
	}
}

func (c *Cluster) listReleaseNamespaces(ctx context.Context, home, name string) (namespaces []string, _ error) {
	keys, err := c.listInventory(ctx, ReleaseName{home, name})
	for _, k := range keys {
		namespaces = addNamespace(namespaces, k.Namespace)
	}
	return namespaces, err
}

func listUnitNamespaces(units []render.Unit) (namespaces []string) {
	for _, u := range units {
		namespaces = addNamespace(namespaces, u.Namespace)
	}
	return namespaces
}

func addNamespace(namespaces []string, name string) []string {
	if name == "" || slices.Contains(namespaces, name) {
		return namespaces
	}
	return append(namespaces, name)
}
