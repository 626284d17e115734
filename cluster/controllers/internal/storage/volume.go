package storage

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

func (p *pass) syncVolume(ctx context.Context, v *corev1.PersistentVolume) error {
	phase, err := p.computePhase(ctx, v)
	if err != nil {
		return err
	}
	reclaimed := v.Annotations[volume.StateAnnotation] == volume.StateDeleted
	hasNode := slices.ContainsFunc(p.nodes, func(n *corev1.Node) bool { return n.Name == volume.NodeName(v) })
	switch {
	case phase != v.Status.Phase:
		v = v.DeepCopy()
		v.Status = corev1.PersistentVolumeStatus{Phase: phase, LastPhaseTransitionTime: &metav1.Time{Time: p.Now()}}
		return p.write(ctx, api.ActionUpdateStatus, api.PersistentVolume, v)
	case phase == corev1.VolumeBound:
	case volume.ShouldDelete(v) && !reclaimed && hasNode:
		// The object is the node's only instruction to delete the data.
	case v.DeletionTimestamp != nil:
		return p.removeFinalizer(ctx, api.PersistentVolume, v.DeepCopy(), volume.Finalizer)
	case reclaimed:
		return p.write(ctx, api.ActionDelete, api.PersistentVolume, v.DeepCopy())
	}
	return nil
}

// computePhase reads the claim again: Released can destroy data, and the
// index's claims are older than its volumes.
func (p *pass) computePhase(ctx context.Context, v *corev1.PersistentVolume) (corev1.PersistentVolumePhase, error) {
	if !volume.IsClaimed(v) {
		return corev1.VolumeAvailable, nil
	}
	ref := v.Spec.ClaimRef
	claim, err := p.Client.Get(ctx, api.PersistentVolumeClaim.Key(ref.Namespace, ref.Name))
	if apierrors.IsNotFound(err) || err == nil && claim.Meta().UID != string(ref.UID) {
		return corev1.VolumeReleased, nil
	}
	return corev1.VolumeBound, err
}
