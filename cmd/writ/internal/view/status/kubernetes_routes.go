package status

import (
	"context"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/reference"
)

// checkGatewayRoutes reports the Gateway API routes that are refused, or that lack a backend.
func (r *KubernetesReport) checkGatewayRoutes(ctx context.Context, c *client.Client) error {
	discovery, err := c.Discover(ctx)
	if err != nil {
		return err
	}

	seen := map[string]bool{}
	for _, kind := range discovery.Kinds {
		if !reference.IsGatewayRoute(kind.Key("", "")) || seen[kind.Kind] {
			continue
		}
		seen[kind.Kind] = true

		routes, err := c.List(ctx, kind, api.ListOptions{Namespace: r.Namespace})
		if err != nil {
			return err
		}

		for _, route := range routes.Items {
			if s := converge.Of(route, converge.View{}); s.State.Trouble() {
				subject := kind.Kind + " " + route.Namespace() + "/" + route.Name()
				r.AddProblem(health.Workloads, "RouteNotServed", subject, s.Message, "correct its parentRefs and backendRefs, or the Gateway")
			}
		}
	}
	return nil
}
