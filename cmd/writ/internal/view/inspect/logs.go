package inspect

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// ErrNoPods means that a workload or a Service exists, but has no pods.
var ErrNoPods = errors.New("has no pods")

// parseLogTarget reads POD or KIND/NAME.
func parseLogTarget(target string) (api.Kind, string, error) {
	if !strings.Contains(target, "/") {
		target = "pod/" + target
	}
	kinds, names, err := ParseResources([]string{target})
	if err != nil {
		return api.Kind{}, "", err
	}
	return kinds[0], names[0], nil
}

// FindPods resolves POD, pod/POD, or the KIND/NAME of a workload or Service to pods.
func FindPods(ctx context.Context, c api.Client, namespace, target string) ([]*corev1.Pod, error) {
	kind, name, err := parseLogTarget(target)
	if err != nil {
		return nil, err
	}
	o, err := c.Get(ctx, kind.Key(namespace, name))
	if apierrors.IsNotFound(err) && kind.Group == api.Group {
		return nil, fmt.Errorf("%s has no logs; name a pod, a workload or a Service", target)
	}
	if err != nil {
		return nil, err
	}
	if kind.Kind == api.Pod.Kind {
		pod, err := api.Decode[corev1.Pod](o)
		return []*corev1.Pod{pod}, err
	}
	listPods := listOwnedPods
	if api.Service.Is(o) {
		listPods = listSelectedPods
	}
	owned, err := listPods(ctx, c, o)
	if err == nil && len(owned) == 0 {
		err = fmt.Errorf("%s %w", o.Key(), ErrNoPods)
	}
	return owned, err
}

// ListOwned returns the pods that a workload controls, and the ReplicaSets or Jobs between them.
func ListOwned(ctx context.Context, c api.Client, workload object.Object) (owned []object.Object, _ error) {
	between := map[string][]api.Kind{api.Deployment.Kind: {api.ReplicaSet}, api.CronJob.Kind: {api.Job}}[workload.Kind()]
	owners := map[string]bool{workload.Meta().UID: true}
	for _, kind := range append(between, api.Pod) {
		list, err := c.List(ctx, kind, api.ListOptions{Namespace: workload.Namespace()})
		if err != nil {
			return nil, err
		}
		for _, o := range list.Items {
			if r := o.Controller(); r != nil && owners[r.UID] {
				owned, owners[o.Meta().UID] = append(owned, o), true
			}
		}
	}
	return owned, nil
}

func listOwnedPods(ctx context.Context, c api.Client, workload object.Object) ([]*corev1.Pod, error) {
	owned, err := ListOwned(ctx, c, workload)
	if apierrors.IsForbidden(err) && api.Deployment.Is(workload) {
		return listDeploymentPods(ctx, c, workload)
	}
	if err != nil {
		return nil, err
	}
	return decodePods(owned)
}

// listDeploymentPods needs no access to ReplicaSets. It relies on their names, which are
// the Deployment's and the hash of its template.
func listDeploymentPods(ctx context.Context, c api.Client, deployment object.Object) ([]*corev1.Pod, error) {
	list, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: deployment.Namespace()})
	if err != nil {
		return nil, err
	}

	return decodePods(slices.DeleteFunc(list.Items, func(pod object.Object) bool {
		replicaSet := deployment.Name() + "-" + pod.Meta().Labels[appsv1.DefaultDeploymentUniqueLabelKey]
		return pod.Controller() == nil || pod.Controller().Name != replicaSet
	}))
}

func listSelectedPods(ctx context.Context, c api.Client, service object.Object) ([]*corev1.Pod, error) {
	s, err := api.Decode[corev1.Service](service)
	if err != nil || len(s.Spec.Selector) == 0 {
		return nil, err
	}
	list, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: s.Namespace, LabelSelector: labels.Set(s.Spec.Selector).String()})
	if err != nil {
		return nil, err
	}
	return decodePods(list.Items)
}

// decodePods ignores objects of other kinds.
func decodePods(objects []object.Object) (pods []*corev1.Pod, _ error) {
	for _, o := range objects {
		if api.Pod.Is(o) {
			pod, err := api.Decode[corev1.Pod](o)
			if err != nil {
				return nil, err
			}
			pods = append(pods, pod)
		}
	}
	return pods, nil
}

func findLogSources(ctx context.Context, c api.Client, q api.LogQuery) ([]api.LogSource, error) {
	pods, err := FindPods(ctx, c, q.Namespace, q.Target())
	if err != nil {
		return nil, err
	}
	return listLogSources(pods, q.Container, q.InitContainers)
}

// listLogSources returns the named container of each pod, or else all of them.
func listLogSources(pods []*corev1.Pod, container string, withInit bool) (sources []api.LogSource, err error) {
	for _, p := range pods {
		containers := p.Spec.Containers
		if withInit || container != "" {
			containers = slices.Concat(p.Spec.InitContainers, containers)
		}
		for _, c := range containers {
			if container == "" || container == c.Name {
				sources = append(sources, api.LogSource{Namespace: p.Namespace, Pod: p.Name, Container: c.Name})
			}
		}
	}
	if len(sources) == 0 {
		return nil, fmt.Errorf("no container named %q", container)
	}
	return sources, nil
}

// readLogLines passes each line of a container's log, without its line end, to use.
func readLogLines(ctx context.Context, c *client.Client, source api.LogSource, o client.LogOptions, use func(line []byte) error) error {
	o.Container = source.Container
	r, err := c.Logs(ctx, source.Namespace, source.Pod, o)
	if err != nil {
		return err
	}
	defer r.Close()
	for lines := bufio.NewReaderSize(r, 64<<10); err == nil; {
		var line []byte
		if line, err = lines.ReadBytes('\n'); len(line) > 0 {
			if err := use(bytes.TrimSuffix(line, []byte{'\n'})); err != nil {
				return err
			}
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}
