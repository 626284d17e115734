package server

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

var apiServiceKey = api.Service.Key(api.APIServiceNamespace, api.APIServiceName)

// ensureAPIService creates the Service "kubernetes" if it is missing. It has no
// pods: each node relays its address to the server that the node uses.
func ensureAPIService(ctx context.Context, c api.Client) error {
	if _, err := c.Get(ctx, apiServiceKey); !apierrors.IsNotFound(err) {
		return err
	}
	service, err := api.Encode(api.Service, &corev1.Service{
		Namespace: api.APIServiceNamespace, Name: api.APIServiceName,
		Labels: map[string]string{"component": "apiserver", "provider": "kubernetes"},
		Spec:   corev1.ServiceSpec{ClusterIP: api.APIServiceIP, Ports: []corev1.ServicePort{{Name: "https", Port: api.APIServicePort}}},
	})
	if err != nil {
		return err
	}
	if _, err := c.Create(ctx, service); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create %s: %w", apiServiceKey, err)
	}
	return nil
}

// newAPIServiceController recreates the Service after it was deleted, or after
// a quota or policy rejected it at startup.
func newAPIServiceController(env controller.Env) (*controller.Controller, error) {
	only := func(key object.Key) func(context.Context, controller.Change) []object.Key {
		return func(_ context.Context, c controller.Change) []object.Key {
			if c.Object().Key() != key {
				return nil
			}
			return []object.Key{apiServiceKey}
		}
	}
	return controller.New(controller.Options{
		Name: "kubernetes-service-controller", Env: env.WithDefaults(), Workers: 1,
		Watches: []controller.Watch{
			{Kind: api.Service, Map: only(apiServiceKey)},
			{Kind: api.Namespace, Map: only(api.Namespace.Key("", api.APIServiceNamespace))},
		},
		Reconciler: controller.Func(func(ctx context.Context, _ object.Key) (controller.Result, error) {
			return controller.Result{}, ensureAPIService(ctx, env.Client)
		}),
	})
}
