package copies

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render"
)

// checkHostsAreFree fails if a route of another namespace has one of the copy's hosts. Kubernetes
// would accept both, and Writ's cluster does for a user who may write both. What it
// cannot check is a warning for a new copy.
func (c *Copy) checkHostsAreFree(ctx context.Context, isNew bool) error {
	var hosts []string
	for _, d := range c.Rendered.Documents {
		hosts = append(hosts, isolate.ListHosts(d)...)
	}
	if len(hosts) == 0 {
		return nil
	}

	served, err := c.listKinds(ctx)
	if err != nil {
		return err
	}

	var unlisted []string
	for _, kind := range served {
		if !isolate.HasKnownHosts(kind.Key("", "")) {
			continue
		}

		if err := c.checkRoutes(ctx, kind, hosts); apierrors.IsForbidden(err) {
			unlisted = append(unlisted, kind.Resource)
		} else if err != nil {
			return err
		}
	}

	if len(unlisted) > 0 && isNew {
		c.warnOnce(fmt.Sprintf("you may not list %s in all namespaces, so it is unknown whether others have the copy's hosts", phrase.JoinFirst(unlisted, 10)))
	}
	return nil
}

func (c *Copy) checkRoutes(ctx context.Context, kind api.Kind, hosts []string) error {
	routes, err := c.Cluster.Direct.List(ctx, kind, api.ListOptions{})
	if err != nil {
		return fmt.Errorf("list %s: %w", kind.Resource, err)
	}

	for _, route := range routes.Items {
		for _, host := range isolate.ListHosts(render.Document{Object: route}) {
			isOwn := route.Namespace() == c.Namespace && (!c.IsGuest || route.Meta().Labels[isolate.Label] == c.label || route.Controller() != nil)
			if !isOwn && slices.Contains(hosts, host) {
				hint := "choose another name for the copy, or give this environment its own copies.host in " + render.ProjectFile
				return newError(hint, "the host %s belongs to %s in namespace %s; nothing was applied", host, formatName(route), route.Namespace())
			}
		}
	}
	return nil
}
