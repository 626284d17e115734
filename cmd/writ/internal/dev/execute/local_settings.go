package execute

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/nodeagent/pod"
)

// settings are what a container of a workload starts with.
type settings struct {
	variables map[string]string
	// bindings has the entries of each binding, which the container finds below root.
	bindings map[string]map[string]string
	root     string
}

func (s *settings) addEntry(binding, name, value string) {
	if s.bindings[binding] == nil {
		s.bindings[binding] = map[string]string{}
	}
	s.bindings[binding][name] = value
}

// readSettings needs no running pod, so that a workload that crashes can be debugged.
func (s *session) readSettings(ctx context.Context, workload object.Object, container *corev1.Container) (*settings, error) {
	bound, err := s.readBindings(ctx, workload)
	if err != nil {
		return nil, err
	}

	template, _ := api.PodTemplate(workload)
	variables, err := pod.Variables{
		Pod: buildLocalPod(workload, template, len(bound.Bindings) > 0), Container: container, Bound: bound.Variables,
		ConfigMap: func(ctx context.Context, name string) (*corev1.ConfigMap, error) {
			return controller.Get[corev1.ConfigMap](ctx, s.cluster.Direct, api.ConfigMap.Key(s.Namespace, name))
		},
		Secret: s.getSecret,
	}.Resolve(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the variables of %s: %w", inspect.FormatWorkload(workload.Key()), err)
	}

	result := &settings{variables: variables, bindings: map[string]map[string]string{}}
	result.root = path.Clean(cmp.Or(variables[api.BindingRootVariable], api.DefaultBindingRoot))
	for file, value := range bound.Bindings {
		binding, name, _ := strings.Cut(file, "/")
		result.addEntry(binding, name, value)
	}
	return result, s.addMountedBindings(ctx, result, container, template.Spec.Volumes)
}

// readBindings returns nothing on Kubernetes, where the bindings are part of the pod template.
func (s *session) readBindings(ctx context.Context, workload object.Object) (api.BindingFiles, error) {
	if s.cluster.IsKubernetes() {
		return api.BindingFiles{}, nil
	}

	bound, err := s.cluster.Direct.WorkloadBindings(ctx, s.Namespace, api.WorkloadReference{Kind: workload.Kind(), Name: workload.Name()})
	if err == nil && bound.Incomplete != "" {
		return bound, fmt.Errorf("%s; try again when 'writ get dependencies' shows it as ready", bound.Incomplete)
	}
	return bound, err
}

// buildLocalPod returns the pod that the downward API describes.
func buildLocalPod(workload object.Object, template *corev1.PodTemplateSpec, hasBindings bool) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: *template.ObjectMeta.DeepCopy(), Spec: template.Spec, Status: corev1.PodStatus{PodIP: loopback, HostIP: loopback}}
	p.Namespace = workload.Namespace()
	p.Name = workload.Name() + "-local"
	if hasBindings {
		metav1.SetMetaDataAnnotation(&p.ObjectMeta, api.AnnotationBindings, "true")
	}
	return p
}

// addMountedBindings reads the Secrets that a container mounts as bindings.
func (s *session) addMountedBindings(ctx context.Context, result *settings, container *corev1.Container, volumes []corev1.Volume) error {
	for _, m := range container.VolumeMounts {
		i := slices.IndexFunc(volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
		if i < 0 || path.Dir(m.MountPath) != result.root {
			continue
		}

		for _, source := range listSecretSources(volumes[i]) {
			secret, err := s.getSecret(ctx, source.Name)
			if err != nil {
				return fmt.Errorf("read the binding %s: %w", path.Base(m.MountPath), err)
			}

			for _, item := range listItems(source, secret) {
				result.addEntry(path.Base(m.MountPath), item.Path, string(secret.Data[item.Key]))
			}
		}
	}
	return nil
}

func listSecretSources(v corev1.Volume) (sources []corev1.SecretProjection) {
	if v.Secret != nil {
		return []corev1.SecretProjection{{Name: v.Secret.SecretName, Items: v.Secret.Items}}
	}
	if v.Projected == nil {
		return nil
	}

	for _, source := range v.Projected.Sources {
		if source.Secret != nil {
			sources = append(sources, *source.Secret)
		}
	}
	return sources
}

// listItems returns the files of a Secret's volume, which by default are all of its keys.
func listItems(source corev1.SecretProjection, secret *corev1.Secret) (items []corev1.KeyToPath) {
	if len(source.Items) > 0 {
		return source.Items
	}

	for key := range secret.Data {
		items = append(items, corev1.KeyToPath{Key: key, Path: key})
	}
	return items
}

func (s *session) getSecret(ctx context.Context, name string) (*corev1.Secret, error) {
	return controller.Get[corev1.Secret](ctx, s.cluster.Direct, api.Secret.Key(s.Namespace, name))
}
