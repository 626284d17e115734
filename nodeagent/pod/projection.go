package pod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	// refreshPeriod is how often projected files are brought up to date.
	refreshPeriod = time.Minute
	// defaultFileMode applies if neither the file nor its volume gives one.
	defaultFileMode int32 = 0o644
)

// asProjection expresses a volume that the agent writes as a projected volume.
// It returns nil for other types.
func asProjection(v *corev1.Volume) *corev1.ProjectedVolumeSource {
	var source corev1.VolumeProjection
	var mode *int32
	switch {
	case v.ConfigMap != nil:
		source.ConfigMap = &corev1.ConfigMapProjection{Items: v.ConfigMap.Items, Optional: v.ConfigMap.Optional}
		source.ConfigMap.Name, mode = v.ConfigMap.Name, v.ConfigMap.DefaultMode
	case v.Secret != nil:
		source.Secret = &corev1.SecretProjection{Items: v.Secret.Items, Optional: v.Secret.Optional}
		source.Secret.Name, mode = v.Secret.SecretName, v.Secret.DefaultMode
	case v.DownwardAPI != nil:
		source.DownwardAPI, mode = &corev1.DownwardAPIProjection{Items: v.DownwardAPI.Items}, v.DownwardAPI.DefaultMode
	default:
		return v.Projected
	}
	return &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{source}, DefaultMode: mode}
}

// refreshVolumes keeps projected files current until ctx ends. A volume whose
// source is unavailable keeps its files.
func (w *Worker) refreshVolumes(ctx context.Context) {
	if w.latest.Load().Annotations[api.AnnotationConfigVersion] != "" {
		w.volumes.requestRefresh()
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.volumes.stale:
		case <-time.After(refreshPeriod):
		}
		version := w.latest.Load().Annotations[api.AnnotationConfigVersion]
		w.volumes.mu.Lock()
		for name, v := range w.volumes.byName {
			if v.projection == nil {
				continue
			}
			if err := w.writeProjection(ctx, v); err != nil && ctx.Err() == nil {
				w.o.Event(corev1.EventTypeWarning, eventFailedMount, fmt.Sprintf("refresh volume %s: %v", name, err))
				version = ""
			}
		}
		w.volumes.mu.Unlock()
		if version != "" && ctx.Err() == nil {
			w.send(func(m *machine) { m.configVersion = version })
		}
	}
}

// writeProjection reads a volume's sources and writes its files if they changed.
func (w *Worker) writeProjection(ctx context.Context, v *volume) error {
	files := []file{}
	for _, source := range v.projection.Sources {
		more, err := w.readSource(ctx, v, source)
		if err != nil {
			return err
		}
		files = append(files, more...)
	}
	if v.files == nil && hasFiles(v.dir, files) {
		v.files = files // Replacing them would empty the subPath mounts of an adopted pod.
	}
	if v.files != nil && slices.Equal(files, v.files) {
		return nil
	}
	if err := replaceFiles(ctx, v.dir, files, w.pod.Spec.SecurityContext); err != nil {
		return err
	}
	v.files = files
	return nil
}

func (w *Worker) readSource(ctx context.Context, v *volume, s corev1.VolumeProjection) ([]file, error) {
	switch {
	case s.ConfigMap != nil:
		data, err := w.configData(ctx, s.ConfigMap.Name, valueOf(s.ConfigMap.Optional))
		if err != nil {
			return nil, err
		}
		return v.selectKeys("configmap "+s.ConfigMap.Name, data, s.ConfigMap.Items, valueOf(s.ConfigMap.Optional))
	case s.Secret != nil:
		data, err := w.secretData(ctx, s.Secret.Name, valueOf(s.Secret.Optional))
		if err != nil {
			return nil, err
		}
		return v.selectKeys("secret "+s.Secret.Name, data, s.Secret.Items, valueOf(s.Secret.Optional))
	case s.DownwardAPI != nil:
		return w.readDownwardFiles(v, s.DownwardAPI.Items)
	case s.ServiceAccountToken != nil:
		path := s.ServiceAccountToken.Path
		t, err := w.renewToken(ctx, v.tokens[path], s.ServiceAccountToken)
		v.tokens[path] = t
		return []file{v.newFile(path, t.value, nil)}, err
	}
	return nil, errors.New("unsupported source in projected volume")
}

func (v *volume) newFile(path, data string, mode *int32) file {
	return file{path, data, fs.FileMode(*cmp.Or(mode, v.projection.DefaultMode, new(defaultFileMode))).Perm()}
}

// selectKeys returns a file for each item, or for each key if there are no items.
func (v *volume) selectKeys(source string, data map[string]string, items []corev1.KeyToPath, optional bool) ([]file, error) {
	var files []file
	if len(items) == 0 {
		for _, key := range sortedKeys(data) {
			files = append(files, v.newFile(key, data[key], nil))
		}
	}
	for _, item := range items {
		if value, ok := data[item.Key]; ok {
			files = append(files, v.newFile(item.Path, value, item.Mode))
		} else if !optional {
			return nil, fmt.Errorf("%s has no key %q", source, item.Key)
		}
	}
	return files, nil
}

// configData returns the contents of a ConfigMap, nothing if it is optional
// and absent.
func (w *Worker) configData(ctx context.Context, name string, optional bool) (map[string]string, error) {
	if name == rootCAConfigMap && w.o.CA != "" {
		return map[string]string{corev1.ServiceAccountRootCAKey: w.o.CA}, nil
	}
	c, err := w.o.ConfigMap(ctx, name)
	if apierrors.IsNotFound(err) && optional {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("get configmap %s: %w", name, err)
	}
	data := maps.Clone(c.Data)
	if data == nil {
		data = map[string]string{}
	}
	for k, v := range c.BinaryData {
		data[k] = string(v)
	}
	return data, nil
}

// secretData is configData for a Secret.
func (w *Worker) secretData(ctx context.Context, name string, optional bool) (map[string]string, error) {
	s, err := w.o.Secret(ctx, name)
	if apierrors.IsNotFound(err) && optional {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("get secret %s: %w", name, err)
	}
	data := make(map[string]string, len(s.Data))
	for k, v := range s.Data {
		data[k] = string(v)
	}
	maps.Copy(data, s.StringData)
	return data, nil
}
