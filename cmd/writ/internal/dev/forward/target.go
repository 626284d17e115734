package forward

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// target is a port of a pod.
type target struct {
	pod  string
	port uint16
}

func (t target) String() string { return fmt.Sprintf("port %d of pod %s", t.port, t.pod) }

// listTargets returns the ready pods behind a port of a live Service. It returns an error
// if there are none.
func listTargets(ctx context.Context, c *client.Client, key portKey) ([]target, error) {
	live, err := c.Get(ctx, api.Service.Key(key.namespace, key.service))
	if err != nil {
		return nil, fmt.Errorf("get Service: %w", err)
	}
	service, err := api.Decode[corev1.Service](live)
	if err != nil {
		return nil, err
	}

	servicePort, ok := findServicePort(service, key.port)
	if !ok {
		return nil, fmt.Errorf("the Service has no TCP port %d", key.port)
	}
	if reason := ExplainUnforwardable(service, servicePort); reason != "" {
		return nil, errors.New(reason)
	}

	selector := labels.Set(service.Spec.Selector).String()
	pods, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: key.namespace, LabelSelector: selector})
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	return selectTargets(pods.Items, servicePort)
}

func findServicePort(service *corev1.Service, number int32) (corev1.ServicePort, bool) {
	for _, port := range service.Spec.Ports {
		if port.Port == number && isTCP(port) {
			return port, true
		}
	}

	// The clients of a headless Service connect to any port of its pods.
	return corev1.ServicePort{Port: number}, service.Spec.ClusterIP == corev1.ClusterIPNone
}

func selectTargets(pods []object.Object, servicePort corev1.ServicePort) ([]target, error) {
	var targets []target
	hasReadyPod := false

	for _, item := range pods {
		pod, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return nil, err
		}
		if pod.DeletionTimestamp != nil || !podstate.IsReady(pod) {
			continue
		}
		hasReadyPod = true

		if port, ok := access.FindTargetPort(servicePort, &pod.Spec); ok {
			targets = append(targets, target{pod: pod.Name, port: uint16(port)})
		}
	}

	if !hasReadyPod {
		return nil, errors.New("the Service has no ready pod")
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("no ready pod has a port named %q", servicePort.TargetPort.String())
	}
	return targets, nil
}
