package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

func isLiveConfig(o object.Object) bool {
	return !o.IsZero() && api.ConfigMap.Is(o) && o.Meta().Annotations[api.AnnotationConfigUpdate] == api.ConfigUpdateLive
}

// configMount is a container's mount of a ConfigMap.
type configMount struct {
	container, configMap string
	corev1.VolumeMount
	items []corev1.KeyToPath
	// isShared says that the volume also has the files of other sources.
	isShared bool
}

func (m configMount) hasSubPath() bool { return m.SubPath+m.SubPathExpr != "" }

// listConfigMounts returns those of a pod's containers and sidecars.
func listConfigMounts(spec *corev1.PodSpec) (mounts []configMount) {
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
				mounts = append(mounts, configMount{c.Name, s.Name, m, s.Items, isShared[m.Name]})
			}
		}
	}
	return mounts
}

// planLiveConfigs says what a change of a live ConfigMap does, and where it does not arrive.
func (p *planner) planLiveConfigs(ctx context.Context) error {
	checked := map[string]bool{}
	for _, source := range p.items {
		if !isLiveConfig(source.doc) {
			continue
		}
		if namespace := source.Key.Namespace; !checked[namespace] {
			checked[namespace] = true
			if _, err := p.client.List(ctx, api.Pod, api.ListOptions{Namespace: namespace, FieldSelector: "metadata.name=none"}); apierrors.IsForbidden(err) {
				return diag.List{{Code: "LIVE", Pos: source.Pos, Object: source.Key.String(), Message: "live configuration needs the rights to list and update pods", Hint: "ask for the role edit"}}
			}
		}
		if source.Action != Update {
			continue
		}
		source.Why = cmp.Or(source.Why, "running pods get the new files")
		for _, it := range p.items {
			spec, n := workload.ReadPods(it.result)
			if n > 0 && it.Action != Create && restarts(it) == "" && it.Key.Namespace == source.Key.Namespace &&
				slices.ContainsFunc(listConfigMounts(spec), func(m configMount) bool { return m.configMap == source.Key.Name && m.hasSubPath() }) {
				p.warnings = append(p.warnings, fmt.Sprintf("%s mounts %s with subPath, which gets no update until its pods restart; mount the directory", it.Key, source.Key))
			}
		}
	}
	return nil
}
