package manifest

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// IsLiveConfig reports whether o is a ConfigMap whose changes reach running pods.
func IsLiveConfig(o object.Object) bool {
	return !o.IsZero() && api.ConfigMap.Is(o) && o.Meta().Annotations[api.AnnotationConfigUpdate] == api.ConfigUpdateLive
}

// ConfigMount is a container's mount of a ConfigMap.
type ConfigMount struct {
	Container, ConfigMap string
	corev1.VolumeMount
	Items []corev1.KeyToPath
	// IsShared says that the volume also has the files of other sources.
	IsShared bool
}

// HasSubPath reports whether the mount is a single file, which gets no updates.
func (m ConfigMount) HasSubPath() bool { return m.SubPath+m.SubPathExpr != "" }

// ListConfigMounts returns those of a pod's containers and sidecars.
func ListConfigMounts(spec *corev1.PodSpec) (mounts []ConfigMount) {
	sources := map[string][]corev1.ConfigMapProjection{}
	isShared := map[string]bool{}
	for _, v := range spec.Volumes {
		isShared[v.Name] = v.Projected != nil && len(v.Projected.Sources) > 1
		if c := v.ConfigMap; c != nil {
			sources[v.Name] = []corev1.ConfigMapProjection{{LocalObjectReference: c.LocalObjectReference, Items: c.Items}}
		}
		for _, s := range cmp.Or(v.Projected, &corev1.ProjectedVolumeSource{}).Sources {
			if s.ConfigMap != nil {
				sources[v.Name] = append(sources[v.Name], *s.ConfigMap)
			}
		}
	}
	sidecars := slices.DeleteFunc(slices.Clone(spec.InitContainers), func(c corev1.Container) bool { return c.RestartPolicy == nil })
	for _, c := range slices.Concat(spec.Containers, sidecars) {
		for _, m := range c.VolumeMounts {
			for _, s := range sources[m.Name] {
				mounts = append(mounts, ConfigMount{c.Name, s.Name, m, s.Items, isShared[m.Name]})
			}
		}
	}
	return mounts
}
