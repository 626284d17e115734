package pod

import (
	"context"

	corev1 "k8s.io/api/core/v1"
)

// Variables describe the environment of a container for a process that runs outside its pod.
type Variables struct {
	Pod       *corev1.Pod
	Container *corev1.Container
	// Bound has the variables that the pod's bindings set on Writ's cluster.
	Bound map[string]string
	// ConfigMap and Secret fetch objects of the pod's namespace.
	ConfigMap func(ctx context.Context, name string) (*corev1.ConfigMap, error)
	Secret    func(ctx context.Context, name string) (*corev1.Secret, error)
}

// Resolve returns the values by name, as a node would set them, but without the variables
// of Services and of the image.
func (v Variables) Resolve(ctx context.Context) (map[string]string, error) {
	w := &Worker{pod: v.Pod, o: Options{ConfigMap: v.ConfigMap, Secret: v.Secret, HostIP: v.Pod.Status.HostIP}}
	w.latest.Store(v.Pod)

	e := &environment{values: map[string]string{}}
	if err := w.resolveVariables(ctx, e, v.Container, v.Bound); err != nil {
		return nil, err
	}
	return e.values, nil
}
