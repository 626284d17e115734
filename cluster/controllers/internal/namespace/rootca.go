package namespace

import (
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

const rootCAConfigMap = "kube-root-ca.crt"

// NewRootCAPublisher makes the controller that keeps the cluster's CA certificate,
// in PEM, in the ConfigMap kube-root-ca.crt of every namespace.
func NewRootCAPublisher(env controller.Env, ca []byte) (*controller.Controller, error) {
	env = env.WithDefaults()
	toNamespace := func(_ context.Context, c controller.Change) []object.Key {
		if c.Object().Name() != rootCAConfigMap {
			return nil
		}
		return []object.Key{api.Namespace.Key("", c.Object().Namespace())}
	}
	return controller.New(controller.Options{
		Name: "root-ca-publisher", Env: env, Workers: 1,
		Watches: []controller.Watch{{Kind: api.Namespace}, {Kind: api.ConfigMap, Map: toNamespace}},
		Reconciler: controller.Func(func(ctx context.Context, k object.Key) (controller.Result, error) {
			_, ns, err := controller.Live[corev1.Namespace](ctx, env.Client, k)
			if err != nil || ns == nil {
				return controller.Result{}, err
			}
			return controller.Result{}, publishRootCA(ctx, env.Client, k.Name, ca)
		}),
	})
}

func publishRootCA(ctx context.Context, c api.Client, namespace string, ca []byte) error {
	data := map[string]string{corev1.ServiceAccountRootCAKey: string(ca)}
	want, write := &corev1.ConfigMap{Namespace: namespace, Name: rootCAConfigMap}, controller.CreateOperation
	switch live, err := controller.Get[corev1.ConfigMap](ctx, c, api.ConfigMap.Key(namespace, rootCAConfigMap)); {
	case apierrors.IsNotFound(err):
	case err != nil:
		return err
	case maps.Equal(live.Data, data):
		return nil
	case live.Immutable != nil && *live.Immutable:
		return c.Delete(ctx, api.ConfigMap.Key(namespace, rootCAConfigMap), string(live.UID)) // the next pass creates it
	default:
		want, write = live.DeepCopy(), controller.UpdateOperation
	}
	want.Data = data
	op, err := write(api.ConfigMap, want)
	if err == nil {
		_, err = c.Transact(ctx, api.Transaction{Operations: []api.Operation{op}})
	}
	if err != nil && !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return fmt.Errorf("publish the CA certificate in namespace %s: %w", namespace, err)
	}
	return nil
}
