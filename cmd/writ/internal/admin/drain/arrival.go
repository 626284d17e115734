package drain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/sleep"
)

// awaitEarlierMoves keeps a repeated drain from succeeding while the pods of the last one are down.
func (d *drainer) awaitEarlierMoves(ctx context.Context) error {
	volumes, err := controller.List[corev1.PersistentVolume](ctx, d.client, api.PersistentVolume, "")
	if err != nil {
		return err
	}

	for _, v := range volumes {
		hasLeft := volume.MoveTarget(v) == "" && slices.Contains(volume.ListStale(v), d.result.Node)
		if !hasLeft || v.Annotations[volume.MoveProgressAnnotation] == "" {
			continue
		}
		if err := d.awaitPods(ctx, v); err != nil {
			return err
		}
	}
	return nil
}

// awaitPods waits until the pods of a copied volume are ready, and reports their downtime.
func (d *drainer) awaitPods(ctx context.Context, copied *corev1.PersistentVolume) error {
	for start := time.Now(); ; {
		v, obstacle, err := d.readArrival(ctx, copied.Name)
		switch {
		case apierrors.IsServiceUnavailable(err): // The next leader continues the move.
			obstacle = err.Error()
		case err != nil:
			return err
		case obstacle != "":
		case v.Annotations[volume.MoveErrorAnnotation] != "":
			return fmt.Errorf("move %s: %s", volume.Describe(v), v.Annotations[volume.MoveErrorAnnotation])
		default:
			d.reportMove(v)
			return nil
		}

		if d.o.Timeout > 0 && time.Since(start) > d.o.Timeout {
			return fmt.Errorf("%s was copied, but its pods are not ready after %s: %s\nnode %s stays cordoned; run this command again to keep waiting, or uncordon it and move the volume back",
				volume.Describe(copied), d.o.Timeout, terminal.Sanitize(obstacle), d.result.Node)
		}
		if !sleep.For(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}

// readArrival returns a volume, and what its move still waits for.
func (d *drainer) readArrival(ctx context.Context, name string) (_ *corev1.PersistentVolume, obstacle string, _ error) {
	v, err := controller.Get[corev1.PersistentVolume](ctx, d.client, api.PersistentVolume.Key("", name))
	if err != nil {
		return nil, "", err
	}
	if v.Annotations[volume.MoveProgressAnnotation] != "" {
		obstacle = "not all pods have been replaced"
	}
	if !volume.IsClaimed(v) {
		return v, obstacle, nil
	}

	pods, err := controller.List[corev1.Pod](ctx, d.client, api.Pod, v.Spec.ClaimRef.Namespace)
	for _, p := range pods {
		if volume.IsUsedBy(v, p) && !podstate.Ended(p) && !podstate.IsReady(p) {
			obstacle = fmt.Sprintf("pod %s/%s: %s", p.Namespace, p.Name, cmp.Or(podstate.ExplainWait(p), "not ready"))
		}
	}
	return v, obstacle, err
}

func (d *drainer) reportMove(v *corev1.PersistentVolume) {
	d.result.Moved = append(d.result.Moved, v.Name)

	downtime, err := time.ParseDuration(v.Annotations[volume.MoveDowntimeAnnotation])
	if err != nil {
		d.ui.Step("moved", "%s; the server did not report the downtime", volume.Describe(v))
		return
	}
	d.result.DowntimeSeconds[v.Name] = downtime.Seconds()
	d.ui.Step("moved", "%s; downtime %s", volume.Describe(v), downtime)
}
