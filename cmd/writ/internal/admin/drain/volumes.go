package drain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/sleep"
)

// listVolumes returns the volumes that are tied to the node and hold data to keep.
func (d *drainer) listVolumes(ctx context.Context) ([]*corev1.PersistentVolume, error) {
	volumes, err := controller.List[corev1.PersistentVolume](ctx, d.client, api.PersistentVolume, "")
	return slices.DeleteFunc(volumes, func(v *corev1.PersistentVolume) bool {
		return volume.NodeName(v) != d.result.Node || volume.ShouldDelete(v)
	}), err
}

// checkVolumes returns why a pod's volumes keep it from being evicted. Without the
// right to list volumes, every claim counts as local.
func (d *drainer) checkVolumes(p *corev1.Pod, volumes []*corev1.PersistentVolume, mayList bool) (problem string) {
	claims := slices.DeleteFunc(volume.ClaimNames(&p.Spec), func(claim string) bool {
		return mayList && !slices.ContainsFunc(volumes, func(v *corev1.PersistentVolume) bool { return volume.IsUsedBy(v, p) && v.Spec.ClaimRef.Name == claim })
	})
	switch name := p.Namespace + "/" + p.Name; {
	case len(claims) == 0 || podstate.Ended(p) || d.o.MoveVolumesTo != "":
	case !d.o.LeaveVolumes:
		return fmt.Sprintf("can run only here, because of the volume of claim %s; pass --move-volumes-to NODE, or --leave-volumes to stop it until 'writ uncordon'", strings.Join(claims, ", "))
	case !slices.Contains(d.result.Stranded, name):
		d.result.Stranded = append(d.result.Stranded, name)
		d.ui.Warnf("%s will be down: the volume of claim %s ties it to node %s", name, strings.Join(claims, ", "), d.result.Node)
	}
	return ""
}

func (d *drainer) checkTarget(ctx context.Context) error {
	target := d.o.MoveVolumesTo
	if target == "" {
		return nil
	}
	node, err := controller.Get[corev1.Node](ctx, d.client, api.Node.Key("", target))
	if err == nil && (target == d.result.Node || !affinity.IsReady(node) || node.Spec.Unschedulable) {
		return fmt.Errorf("--move-volumes-to %s: choose another node, which is ready and not cordoned", target)
	}
	return err
}

// moveVolumes moves one group at a time, so that a pod is down only for its own data.
func (d *drainer) moveVolumes(ctx context.Context) error {
	if d.o.MoveVolumesTo == "" {
		return nil
	}
	if err := d.awaitEarlierMoves(ctx); err != nil {
		return err
	}

	volumes, err := d.listVolumes(ctx)
	if err != nil {
		return err
	}
	pods, err := controller.List[corev1.Pod](ctx, d.client, api.Pod, "")
	if err != nil {
		return err
	}
	for _, group := range volume.GroupByPods(volumes, pods) {
		users := slices.DeleteFunc(slices.Clone(pods), func(p *corev1.Pod) bool {
			return p.Spec.NodeName != d.result.Node || podstate.Ended(p) || !slices.ContainsFunc(group, func(v *corev1.PersistentVolume) bool { return volume.IsUsedBy(v, p) })
		})
		if i := slices.IndexFunc(users, staysOnNode); i >= 0 {
			return fmt.Errorf("%s cannot move: pod %s/%s uses it and stays on the node; remove that pod's DaemonSet first", volume.Describe(group[0]), users[i].Namespace, users[i].Name)
		}
		if err := d.moveGroup(ctx, group, users); err != nil {
			return fmt.Errorf("move %s to node %s: %w\nnode %s stays cordoned; run this command again, or 'writ uncordon %[4]s' to use the data where it is",
				volume.Describe(group[0]), d.o.MoveVolumesTo, err, d.result.Node)
		}
		for _, v := range group {
			if err := d.awaitPods(ctx, v); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *drainer) moveGroup(ctx context.Context, group []*corev1.PersistentVolume, users []*corev1.Pod) error {
	// This fails on Kubernetes, which would ignore the request.
	if _, err := d.client.ReadVolumeState(ctx, group[0].Name); err != nil {
		return err
	}
	for _, p := range users {
		// The server evicts only pods that come back; --force has allowed the others.
		if metav1.GetControllerOf(p) == nil {
			if err := d.client.Evict(ctx, p.Namespace, p.Name, string(p.UID)); err != nil && !apierrors.IsNotFound(err) {
				return err
			}
		}
	}
	var ops []api.Operation
	for _, v := range group {
		v, err := controller.Get[corev1.PersistentVolume](ctx, d.client, api.PersistentVolume.Key("", v.Name))
		if err != nil {
			return err
		}
		v = v.DeepCopy()
		delete(v.Annotations, volume.MoveErrorAnnotation)
		metav1.SetMetaDataAnnotation(&v.ObjectMeta, volume.MoveAnnotation, d.o.MoveVolumesTo)
		op, err := controller.UpdateOperation(api.PersistentVolume, v)
		if err != nil {
			return err
		}
		ops = append(ops, op)
		d.ui.Step("moving", "%s to node %s; the server continues if this command is interrupted", volume.Describe(v), d.o.MoveVolumesTo)
	}
	if _, err := d.client.Transact(ctx, api.Transaction{Operations: ops}); err != nil {
		return err
	}
	for _, v := range group {
		if err := d.awaitMove(ctx, v.Name); err != nil {
			return err
		}
		d.ui.Step("copied", "%s", volume.Describe(v))
		if v.Annotations[volume.ProvisionedByAnnotation] == "" {
			d.ui.Warnf("PersistentVolume %s is static: name node %s in the nodeAffinity of its source too", v.Name, d.o.MoveVolumesTo)
		}
	}
	for _, p := range users {
		d.result.Evicted = append(d.result.Evicted, p.Namespace+"/"+p.Name)
	}
	return nil
}

func (d *drainer) awaitMove(ctx context.Context, name string) error {
	for {
		v, err := controller.Get[corev1.PersistentVolume](ctx, d.client, api.PersistentVolume.Key("", name))
		switch {
		case apierrors.IsServiceUnavailable(err): // The next leader continues the move.
		case err != nil:
			return err
		case volume.MoveTarget(v) != "":
		case volume.NodeName(v) == d.o.MoveVolumesTo:
			return nil
		default:
			return errors.New(cmp.Or(v.Annotations[volume.MoveErrorAnnotation], "the move was cancelled"))
		}
		if !sleep.For(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}
