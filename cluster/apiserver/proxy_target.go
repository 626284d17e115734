package apiserver

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/podstate"
)

// proxyTarget is the pod and port that a proxied request goes to.
type proxyTarget struct {
	pod  *corev1.Pod
	port int32
}

// resolvePod finds a pod's port by number or name. The default is its first declared
// port, or else that of the scheme.
func resolvePod(ctx context.Context, c api.Client, key object.Key, scheme, port string) (proxyTarget, error) {
	pod, err := getTyped[corev1.Pod](ctx, c, key)
	if err != nil {
		return proxyTarget{}, err
	}
	if _, err := nodeOf(pod); err != nil {
		return proxyTarget{}, err
	}
	if podstate.Ended(pod) {
		return proxyTarget{}, apierrors.NewBadRequest(fmt.Sprintf("cannot proxy to a completed pod; current phase is %s", pod.Status.Phase))
	}
	if port == "" {
		for _, container := range pod.Spec.Containers {
			if len(container.Ports) > 0 {
				return proxyTarget{pod, container.Ports[0].ContainerPort}, nil
			}
		}
		if scheme == "https" {
			return proxyTarget{pod, 443}, nil
		}
		return proxyTarget{pod, 80}, nil
	}
	number, ok := access.FindTargetPort(corev1.ServicePort{TargetPort: intstr.Parse(port)}, &pod.Spec)
	if !ok || number < 1 || number > 65535 {
		return proxyTarget{}, apierrors.NewBadRequest(fmt.Sprintf("pod %s has no TCP port %q; use a number from 1 to 65535 or the name of a container port", pod.Name, port))
	}
	return proxyTarget{pod, number}, nil
}

// resolveService picks a ready pod that backs a Service. It never reads EndpointSlices
// or Endpoints, because users can write any address into those.
func resolveService(ctx context.Context, c api.Client, key object.Key, port string) (proxyTarget, error) {
	service, err := getTyped[corev1.Service](ctx, c, key)
	if err != nil {
		return proxyTarget{}, err
	}
	refuse := func(reason string) (proxyTarget, error) {
		return proxyTarget{}, apierrors.NewServiceUnavailable(fmt.Sprintf("no endpoints available for service %q: %s", service.Name, reason))
	}
	if len(service.Spec.Selector) == 0 || service.Spec.Type == corev1.ServiceTypeExternalName {
		return refuse("Writ proxies only to the pods that a Service selects")
	}
	i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
		return p.Protocol == corev1.ProtocolTCP && (p.Name == port || strconv.Itoa(int(p.Port)) == port)
	})
	if i < 0 {
		return refuse(fmt.Sprintf("it has no TCP port %q; use %s:PORT with the name or number of one of its ports", port, service.Name))
	}
	pods, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: service.Namespace, LabelSelector: labels.Set(service.Spec.Selector).String()})
	if err != nil {
		return proxyTarget{}, err
	}
	var readErr error
	get := access.GetterFunc(func(k object.Key) (object.Object, bool) {
		o, err := c.Get(ctx, k)
		if err != nil && !apierrors.IsNotFound(err) {
			readErr = err // an unread Offer must not admit every pod
		}
		return o, err == nil
	})
	offer := access.FindOffer(get, service.Namespace, service.Name)
	for _, n := range rand.Perm(len(pods.Items)) {
		pod, err := api.Decode[corev1.Pod](pods.Items[n])
		if err != nil || pod.Spec.NodeName == "" || pod.DeletionTimestamp != nil || podstate.Ended(pod) || !podstate.IsReady(pod) {
			continue
		}
		if number, ok := access.FindTargetPort(service.Spec.Ports[i], &pod.Spec); ok && access.IsBackend(get, offer, pods.Items[n]) {
			return proxyTarget{pod, number}, readErr
		}
	}
	return refuse("none of its pods is ready on that port")
}

func getTyped[T any](ctx context.Context, c api.Client, key object.Key) (*T, error) {
	o, err := c.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return api.Decode[T](o)
}

func (s *Server) resolveProxyTarget(ctx context.Context, key object.Key, scheme, port string) (proxyTarget, error) {
	system := s.o.Registry.As(registry.System)
	if key.Kind == api.Pod.Kind {
		return resolvePod(ctx, system, key, scheme, port)
	}
	return resolveService(ctx, system, key, port)
}
