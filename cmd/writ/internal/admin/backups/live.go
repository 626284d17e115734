package backups

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

// inspectClaim reads what the cluster has in the place of a saved volume.
func (r *restorer) inspectClaim(ctx context.Context, saved server.BackupVolume) (live liveClaim) {
	if saved.ClaimObject != nil {
		key := api.PersistentVolumeClaim.Key(saved.ClaimObject.Namespace, cmp.Or(r.o.As, saved.ClaimObject.Name))
		live.claim, live.err = findObject[corev1.PersistentVolumeClaim](ctx, r.client, key)
	}
	if live.err == nil {
		live.volume, live.err = r.findVolume(ctx, saved, live.claim)
	}
	if live.err != nil || live.volume == nil {
		return live
	}

	live.state, live.err = r.readState(ctx, live.volume)
	if live.err == nil && r.o.Replace {
		live.pods, live.err = r.listUsers(ctx, live.volume)
	}
	return live
}

// findObject returns nil for an object that does not exist.
func findObject[T any](ctx context.Context, c api.Client, key object.Key) (*T, error) {
	found, err := controller.Get[T](ctx, c, key)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return found, err
}

// findVolume returns the volume of a claim, or nil. If the claim is nil, --volumes uses the
// saved volume itself, which may have been retained.
func (r *restorer) findVolume(ctx context.Context, saved server.BackupVolume, claim *corev1.PersistentVolumeClaim) (*corev1.PersistentVolume, error) {
	if claim == nil && r.o.Volumes {
		v, err := findObject[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume.Key("", saved.Name))
		if v == nil || v.UID != saved.Volume.UID || volume.ShouldDelete(v) {
			return nil, err
		}
		return v, nil
	}
	if claim == nil || claim.Spec.VolumeName == "" {
		return nil, nil
	}

	v, err := findObject[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume.Key("", claim.Spec.VolumeName))
	if err != nil {
		return nil, err
	}
	if v == nil || !isReservedFor(v, claim) {
		return nil, fmt.Errorf("the claim %s is not bound to its volume %s; see its events, or delete it and run: %s", claim.Name, claim.Spec.VolumeName, r.formatCommand(saved))
	}
	return v, nil
}

// isReservedFor reports whether v is bound to a claim, or is about to be.
func isReservedFor(v *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) bool {
	ref := v.Spec.ClaimRef
	return ref != nil && ref.Namespace == claim.Namespace && ref.Name == claim.Name && (ref.UID == "" || ref.UID == claim.UID)
}

// readState returns nil if the volume's Node was deleted.
func (r *restorer) readState(ctx context.Context, v *corev1.PersistentVolume) (*api.VolumeState, error) {
	node, err := findObject[corev1.Node](ctx, r.client, api.Node.Key("", volume.NodeName(v)))
	if node == nil {
		return nil, err
	}

	state, err := r.client.ReadVolumeState(ctx, v.Name)
	if err != nil {
		return nil, fmt.Errorf("it is unknown whether it has its data: %w", err)
	}
	return &state, nil
}

// listUsers returns the pods that use v, and have not ended.
func (r *restorer) listUsers(ctx context.Context, v *corev1.PersistentVolume) ([]*corev1.Pod, error) {
	pods, err := controller.List[corev1.Pod](ctx, r.client, api.Pod, v.Spec.ClaimRef.Namespace)
	return slices.DeleteFunc(pods, func(p *corev1.Pod) bool {
		return !volume.IsUsedBy(v, p) || p.Spec.NodeName == "" || podstate.Ended(p)
	}), err
}
