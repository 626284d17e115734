package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/scheduler"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

// fetchTimeout bounds the pulls of one move.
const fetchTimeout = 30 * time.Minute

// followsVolume reports whether a pod or its replacement is to run wherever v goes.
func followsVolume(p *corev1.Pod, v *corev1.PersistentVolume) bool {
	isGoneForGood := p.DeletionTimestamp != nil && metav1.GetControllerOf(p) == nil
	return volume.IsUsedBy(v, p) && !podstate.Ended(p) && !isGoneForGood
}

func (b *batch) isMoving(p *corev1.Pod) bool {
	return slices.ContainsFunc(b.volumes, func(v *corev1.PersistentVolume) bool { return followsVolume(p, v) })
}

// checkFit fails unless the scheduler could place the pods on the target.
func (b *batch) checkFit(ctx context.Context) error {
	nodes, nodesErr := controller.List[corev1.Node](ctx, b.System, api.Node, "")
	namespaces, namespacesErr := controller.List[corev1.Namespace](ctx, b.System, api.Namespace, "")
	pods, podsErr := b.System.List(ctx, api.Pod, api.ListOptions{})
	if err := errors.Join(nodesErr, namespacesErr, podsErr); err != nil {
		return err
	}

	cluster := scheduler.Snapshot{Nodes: nodes, Namespaces: namespaces}
	var moving, stopping []scheduler.Pod
	for _, o := range pods.Items {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return err
		}
		if !b.isMoving(p) {
			cluster.Bound = append(cluster.Bound, scheduler.Pod{Object: o, Pod: p})
			continue
		}

		p = p.DeepCopy()
		p.Spec.NodeName = ""
		p.Spec.Volumes = nil // they will be on the target
		if p.DeletionTimestamp == nil {
			moving = append(moving, scheduler.Pod{Object: o, Pod: p})
		} else {
			stopping = append(stopping, scheduler.Pod{Object: o, Pod: p})
		}
	}

	if len(moving) == 0 { // otherwise a pod and its replacement would both count
		moving = stopping
	}
	if err := scheduler.CheckFit(cluster, b.target, moving); err != nil {
		return fmt.Errorf("%w; fix that, or choose another node", err)
	}
	return nil
}

// fetchImages keeps pulls out of the downtime. It is a Conflict if the move is cancelled meanwhile.
func (b *batch) fetchImages(ctx context.Context) error {
	pods, err := controller.List[corev1.Pod](ctx, b.System, api.Pod, "")
	if err != nil {
		return err
	}
	pods = slices.DeleteFunc(pods, func(p *corev1.Pod) bool { return !b.isMoving(p) })

	return runWhile(ctx, b.reload, func(ctx context.Context) error { return b.prefetchPods(ctx, pods) })
}

func (b *batch) prefetchPods(ctx context.Context, pods []*corev1.Pod) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()

	if len(pods) == 0 { // a pod without containers tests only the runtime
		return b.Agents.PrefetchImages(ctx, b.target, volume.Prefetch{Pod: &corev1.Pod{}})
	}

	for _, p := range pods {
		request, err := b.buildPrefetch(ctx, p)
		if err != nil {
			return err
		}
		if err := b.Agents.PrefetchImages(ctx, b.target, request); err != nil {
			return fmt.Errorf("pod %s/%s cannot run on node %s: %w", p.Namespace, p.Name, b.target, err)
		}
	}
	return nil
}

// buildPrefetch leaves out a missing pull secret, because the image may be public.
func (b *batch) buildPrefetch(ctx context.Context, p *corev1.Pod) (volume.Prefetch, error) {
	p = p.DeepCopy()
	p.Status = corev1.PodStatus{}
	request := volume.Prefetch{Pod: p, PullSecrets: map[string]*corev1.Secret{}}

	p.Spec.ImagePullSecrets = slices.DeleteFunc(p.Spec.ImagePullSecrets, func(r corev1.LocalObjectReference) bool { return r.Name == "" })
	if len(p.Spec.ImagePullSecrets) == 0 {
		key := api.ServiceAccount.Key(p.Namespace, cmp.Or(p.Spec.ServiceAccountName, "default"))
		account, err := controller.Get[corev1.ServiceAccount](ctx, b.System, key)
		if err == nil {
			p.Spec.ImagePullSecrets = account.ImagePullSecrets
		} else if !apierrors.IsNotFound(err) {
			return request, err
		}
	}

	for _, ref := range p.Spec.ImagePullSecrets {
		secret, err := controller.Get[corev1.Secret](ctx, b.System, api.Secret.Key(p.Namespace, ref.Name))
		if err == nil {
			request.PullSecrets[ref.Name] = secret
		} else if !apierrors.IsNotFound(err) {
			return request, err
		}
	}
	return request, nil
}
