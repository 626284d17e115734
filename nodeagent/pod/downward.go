package pod

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func (w *Worker) readDownwardFiles(v *volume, items []corev1.DownwardAPIVolumeFile) (files []file, err error) {
	for _, item := range items {
		var value string
		switch {
		case item.FieldRef != nil:
			value, err = w.field(item.FieldRef.FieldPath)
		case item.ResourceFieldRef != nil:
			value, err = w.readResource(item.ResourceFieldRef, "")
		default:
			err = errors.New("needs fieldRef or resourceFieldRef")
		}
		if err != nil {
			return nil, fmt.Errorf("file %s: %w", item.Path, err)
		}
		files = append(files, v.newFile(item.Path, value, item.Mode))
	}
	return files, nil
}

// readResource returns a request or limit in units of the divisor, rounded up.
// A missing limit is the node's allocatable amount.
func (w *Worker) readResource(ref *corev1.ResourceFieldSelector, defaultContainer string) (string, error) {
	name := cmp.Or(ref.ContainerName, defaultContainer)
	containers := slices.Concat(w.pod.Spec.InitContainers, w.pod.Spec.Containers)
	i := slices.IndexFunc(containers, func(c corev1.Container) bool { return c.Name == name })
	if i < 0 {
		return "", fmt.Errorf("resourceFieldRef: the pod has no container %q", name)
	}
	list, rest, _ := strings.Cut(ref.Resource, ".")
	key := corev1.ResourceName(rest)
	amount := containers[i].Resources.Requests[key]
	if list == "limits" {
		if amount = containers[i].Resources.Limits[key]; amount.IsZero() {
			amount = w.o.Allocatable[key]
		}
	}
	divisor := ref.Divisor
	if divisor.Sign() <= 0 {
		divisor.Set(1)
	}
	var scale resource.Scale
	if key == corev1.ResourceCPU {
		scale = resource.Milli
	}
	unit := max(1, divisor.ScaledValue(scale))
	return strconv.FormatInt((amount.ScaledValue(scale)+unit-1)/unit, 10), nil
}

// formatMap writes labels or annotations as sorted key="value" lines.
func formatMap(m map[string]string) string {
	lines := sortedKeys(m)
	for i, key := range lines {
		lines[i] = key + "=" + strconv.Quote(m[key])
	}
	return strings.Join(lines, "\n")
}

// field reads a field of the pod by its path in the downward API.
func (w *Worker) field(path string) (string, error) {
	p := w.latest.Load()
	if name, ok := strings.CutSuffix(path, "']"); ok {
		if key, ok := strings.CutPrefix(name, "metadata.labels['"); ok {
			return p.Labels[key], nil
		}
		if key, ok := strings.CutPrefix(name, "metadata.annotations['"); ok {
			return p.Annotations[key], nil
		}
	}
	switch path {
	case "metadata.name":
		return p.Name, nil
	case "metadata.namespace":
		return p.Namespace, nil
	case "metadata.labels":
		return formatMap(p.Labels), nil
	case "metadata.annotations":
		return formatMap(p.Annotations), nil
	case "metadata.uid":
		return string(p.UID), nil
	case "spec.nodeName":
		return p.Spec.NodeName, nil
	case "spec.serviceAccountName":
		return w.accountName(), nil
	case "status.podIP", "status.podIPs":
		return p.Status.PodIP, nil
	case "status.hostIP", "status.hostIPs":
		return w.o.HostIP, nil
	}
	return "", fmt.Errorf("field %q is not supported", path)
}
