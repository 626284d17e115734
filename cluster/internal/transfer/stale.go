package transfer

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/volume"
)

// deleteStaleCopies deletes what finished and failed moves have left on other nodes.
func (m *mover) deleteStaleCopies(ctx context.Context, all []*corev1.PersistentVolume) (result controller.Result) {
	for _, v := range all {
		stale := volume.ListStale(v)
		isMoving := volume.MoveTarget(v) != "" || v.Annotations[volume.MoveProgressAnnotation] != ""
		if isMoving || len(stale) == 0 {
			continue
		}
		next := v.DeepCopy()
		for _, node := range stale {
			if err := m.deleteStaleCopy(ctx, v, node); err != nil {
				m.env.Logger.Warn("delete the stale copy of a volume", "volume", v.Name, "node", node, "error", err)
			} else {
				volume.SetStale(next, node, false)
			}
		}
		if slices.Equal(volume.ListStale(next), stale) || UpdateVolumes(ctx, m.System, next) != nil {
			result.RequeueAfter = staleRetry
		}
	}
	return result
}

// deleteStaleCopy never deletes the only copy, which it may be after 'writ recover'.
func (m *mover) deleteStaleCopy(ctx context.Context, v *corev1.PersistentVolume, node string) error {
	if _, err := m.System.Get(ctx, api.Node.Key("", node)); apierrors.IsNotFound(err) || node == volume.NodeName(v) {
		return nil
	}
	switch current, err := m.Agents.ReadVolumeState(ctx, volume.NodeName(v), v.Name); {
	case err != nil:
		return err
	case !current.Exists && v.Annotations[volume.StateAnnotation] == volume.StateCreated:
		return fmt.Errorf("the data of %s is missing on node %s, so any copy on node %s is kept", volume.Describe(v), volume.NodeName(v), node)
	}
	return m.Agents.DeleteStaleVolume(ctx, node, v.Name)
}
