package deploy

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
)

// Rotate returns the Binding once the new password is the consumer's. With now, the
// old ones end at once.
func Rotate(ctx context.Context, c api.Client, namespace, name string, now bool) (*api.Binding, error) {
	key := api.BindingKind.Key(namespace, name)
	b, err := controller.Get[api.Binding](ctx, c, key)
	if err != nil {
		return nil, fmt.Errorf("%w; only a Dependency that 'writ get bindings' lists has a password", err)
	}
	request := rand.Text()
	if now {
		request += api.RotateNow
	}
	if err := retry.RetryOnConflict(retry.DefaultBackoff, func() error { return requestRotation(ctx, c, namespace, name, request) }); err != nil {
		return nil, err
	}
	newest := b.Spec.Credentials[len(b.Spec.Credentials)-1].Generation
	err = wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, 2*time.Minute, true, func(ctx context.Context) (_ bool, err error) {
		b, err = controller.Get[api.Binding](ctx, c, key)
		return b != nil && b.Spec.Active > newest, err
	})
	if err != nil {
		return nil, fmt.Errorf("the rotation was requested and continues, but waiting for it failed: %w", err)
	}
	return b, nil
}

func requestRotation(ctx context.Context, c api.Client, namespace, name, request string) error {
	o, err := c.Get(ctx, api.DependencyKind.Key(namespace, name))
	if err != nil {
		return err
	}
	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		return err
	}
	d = d.DeepCopy()
	metav1.SetMetaDataAnnotation(&d.ObjectMeta, api.AnnotationRotate, request)
	if o, err = api.Encode(api.DependencyKind, d); err == nil {
		_, err = c.Update(ctx, o)
	}
	return err
}
