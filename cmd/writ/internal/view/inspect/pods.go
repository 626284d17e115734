package inspect

import (
	"context"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// retryDelay is the pause before a watch or a log that has ended is opened again.
const retryDelay = time.Second

// ListPods returns the pods of a namespace.
func ListPods(ctx context.Context, c api.Client, namespace string) ([]*corev1.Pod, error) {
	list, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: namespace})
	if err != nil {
		return nil, err
	}
	return decodePods(list.Items)
}

// WatchPods passes each pod of a namespace to handle, and again whenever it changes or is gone,
// until ctx ends. It retries after a failure, which it passes to warn, and returns an error only
// if the user may not list pods. A user who may not watch them gets them by polling.
func WatchPods(ctx context.Context, c api.Client, namespace string, handle func(pod *corev1.Pod, isGone bool), warn func(error)) error {
	known := map[types.UID]*corev1.Pod{}
	for {
		err := watchPodsOnce(ctx, c, namespace, known, handle)
		if apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) {
			return err
		}
		if err != nil && ctx.Err() == nil {
			warn(err)
		}
		if !sleep.For(ctx, retryDelay) {
			return nil
		}
	}
}

func watchPodsOnce(ctx context.Context, c api.Client, namespace string, known map[types.UID]*corev1.Pod, handle func(*corev1.Pod, bool)) error {
	o := api.ListOptions{Namespace: namespace}
	list, err := c.List(ctx, api.Pod, o)
	if err != nil {
		return err
	}
	pods, err := decodePods(list.Items)
	if err != nil {
		return err
	}

	exists := map[types.UID]bool{}
	for _, pod := range pods {
		exists[pod.UID] = true
		known[pod.UID] = pod
	}
	for uid, pod := range known {
		if !exists[uid] {
			delete(known, uid)
		}
		handle(pod, !exists[uid])
	}

	events, err := c.Watch(ctx, api.Pod, list.Revision, o)
	if apierrors.IsForbidden(err) {
		return nil
	}
	if err != nil {
		return err
	}
	for e := range events {
		if e.Type != api.Added && e.Type != api.Modified && e.Type != api.Deleted {
			continue
		}
		pod, err := api.Decode[corev1.Pod](e.Object)
		if err != nil {
			continue // the next list reports it
		}

		known[pod.UID] = pod
		if e.Type == api.Deleted {
			delete(known, pod.UID)
		}
		handle(pod, e.Type == api.Deleted)
	}
	return nil
}

// ListOwners returns the key of a pod, followed by the keys of the workloads that control it,
// from the nearest. It needs no access to ReplicaSets.
func ListOwners(ctx context.Context, c api.Client, pod *corev1.Pod) []object.Key {
	keys := []object.Key{api.Pod.Key(pod.Namespace, pod.Name)}
	for _, owner := range pod.OwnerReferences {
		i := slices.IndexFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == owner.Kind && k.APIVersion() == owner.APIVersion })
		if i < 0 || owner.Controller == nil || !*owner.Controller {
			continue
		}

		key := api.Workloads[i].Key(pod.Namespace, owner.Name)
		keys = append(keys, key)
		switch owner.Kind {
		case api.ReplicaSet.Kind:
			if name, ok := strings.CutSuffix(owner.Name, "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]); ok {
				keys = append(keys, api.Deployment.Key(pod.Namespace, name))
			}
		case api.Job.Kind:
			if job, err := c.Get(ctx, key); err == nil && job.Controller() != nil && job.Controller().Kind == api.CronJob.Kind {
				keys = append(keys, api.CronJob.Key(pod.Namespace, job.Controller().Name))
			}
		}
	}
	return keys
}

// AddProvisioned returns keys and the objects of the instances that their Dependencies and
// ServiceInstances have provisioned, directly or not. After an error, the result has what could
// be read.
func AddProvisioned(ctx context.Context, c api.Client, keys []object.Key) (_ []object.Key, failure error) {
	keys = slices.Clone(keys)
	for i := 0; i < len(keys); i++ {
		var provisioned []api.ProvisionedObject
		var err error
		switch key := keys[i]; key {
		case api.DependencyKind.Key(key.Namespace, key.Name):
			provisioned, err = listProvisioned(ctx, c, key)
		case api.ServiceInstanceKind.Key(key.Namespace, key.Name):
			provisioned, err = listInstanceObjects(ctx, c, key)
		}
		if err != nil && !apierrors.IsNotFound(err) {
			failure = err
		}
		for _, o := range provisioned {
			if key := o.Key(keys[i].Namespace); !slices.Contains(keys, key) {
				keys = append(keys, key)
			}
		}
	}
	return keys, failure
}

func listInstanceObjects(ctx context.Context, c api.Client, key object.Key) ([]api.ProvisionedObject, error) {
	o, err := c.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	instance, err := api.Decode[api.ServiceInstance](o)
	if err != nil {
		return nil, err
	}
	return instance.Status.Provisioned, nil
}

func listProvisioned(ctx context.Context, c api.Client, dependency object.Key) ([]api.ProvisionedObject, error) {
	o, err := c.Get(ctx, dependency)
	if err != nil {
		return nil, err
	}
	d, err := api.Decode[api.Dependency](o)
	if err != nil || !d.Spec.Target.Provisions() {
		return nil, err
	}

	o, err = c.Get(ctx, api.OfferKind.Key(d.Namespace, d.TargetService().Name))
	if err != nil {
		return nil, err
	}
	offer, err := api.Decode[api.Offer](o)
	if err != nil || offer.Status.Instance == nil {
		return nil, err
	}
	return offer.Status.Instance.Objects, nil
}
