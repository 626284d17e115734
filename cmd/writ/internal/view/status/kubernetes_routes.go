package status

import (
	"context"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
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
				r.AddProblem(health.Workloads, codeRouteNotServed, subject, s.Message, "correct its parentRefs and backendRefs, or the Gateway")
			}
		}
	}
	return nil
}

// checkIngressClasses reports the Ingresses without an address whose class does not exist.
func (r *KubernetesReport) checkIngressClasses(ctx context.Context, c *client.Client) error {
	ingresses, err := controller.List[networkingv1.Ingress](ctx, c, api.Ingress, r.Namespace)
	if err != nil {
		return err
	}

	for _, in := range ingresses {
		class := in.Spec.IngressClassName
		if class == nil || len(in.Status.LoadBalancer.Ingress) > 0 {
			continue
		}

		_, err := c.Get(ctx, api.IngressClass.Key("", *class))
		if apierrors.IsNotFound(err) {
			subject := "Ingress " + in.Namespace + "/" + in.Name
			r.AddProblem(health.Workloads, codeRouteNotServed, subject, "the cluster has no IngressClass "+*class, "name a class from 'kubectl get ingressclasses'")
		} else if err != nil {
			return err
		}
	}
	return nil
}
