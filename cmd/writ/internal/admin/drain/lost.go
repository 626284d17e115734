package drain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/backups"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/sleep"
)

// unreachableDelay is the longest time for which a lost node still counts as ready.
const unreachableDelay = time.Minute

// LostOptions are the flags of writ drain --lost.
type LostOptions struct {
	Lost, Yes       bool
	Backup, KeyFile string
	// RemoveServer removes the server with an ID from the cluster.
	RemoveServer func(ctx context.Context, c *client.Client, id string) (api.MemberStatus, error)
}

func (o Options) validateLost() error {
	switch {
	case !o.Lost && (o.Backup != "" || o.KeyFile != "" || o.Yes):
		return terminal.UsageError("--backup, --key-file and --yes need --lost")
	case o.Lost && (o.Backup == "") != (o.KeyFile == ""):
		return terminal.UsageError("--backup and --key-file need each other")
	case o.Backup != "" && o.MoveVolumesTo == "":
		return terminal.UsageError("--backup needs --move-volumes-to NODE")
	}
	return nil
}

// retirement removes a lost machine: its server, then its Node, and last it restores its
// volumes. In this order, a repeated command finds all that is left to do.
type retirement struct {
	*drainer
	// node is nil if it has been deleted already.
	node     *corev1.Node
	servers  []api.MemberStatus
	recovery *backups.Recovery
	// saved are the volumes to restore, and unused the volumes that never had data.
	saved  []server.BackupVolume
	unused []*corev1.PersistentVolume
	// unsaved describes the volumes whose data stays lost.
	unsaved []string
	steps   []string
}

func (d *drainer) retire(ctx context.Context) (Result, error) {
	r := &retirement{drainer: d}
	for _, plan := range []func(context.Context) error{r.planNode, r.planServers, r.planVolumes} {
		if err := plan(ctx); err != nil {
			return Result{}, err
		}
	}
	if len(r.steps) == 0 {
		return Result{}, fmt.Errorf("the cluster has no node %s, and no volume on it, so it is retired already or the name is wrong; for a machine that had only a server, run 'writ server remove ADDRESS'", d.result.Node)
	}

	fmt.Fprintf(d.ui.Err, "retire the lost machine %s:\n  %s\n", d.result.Node, strings.Join(r.steps, "\n  "))
	if !d.o.Yes {
		if err := d.ui.Confirm("is it off for good? Its pods may otherwise run twice."); err != nil {
			return Result{}, err
		}
	}

	if err := r.removeMachine(ctx); err != nil {
		return d.result, err
	}
	err := r.recoverVolumes(ctx)
	return d.result, err
}

func (r *retirement) addStep(format string, args ...any) {
	r.steps = append(r.steps, terminal.Sanitize(fmt.Sprintf(format, args...)))
}

// planNode refuses a node that still reports to the cluster.
func (r *retirement) planNode(ctx context.Context) error {
	name := r.result.Node
	agents, err := r.client.NodeHealth(ctx)
	if err != nil {
		return fmt.Errorf("ask the nodes' agents: %w", err)
	}
	if slices.ContainsFunc(agents, func(a api.NodeHealth) bool { return a.Name == name && a.Error == "" }) {
		return fmt.Errorf("node %s is not lost, because its agent answers; drain it without --lost, stop its agent, and run this command again", name)
	}

	for start, hasWaited := time.Now(), false; ; hasWaited = true {
		node, err := controller.Get[corev1.Node](ctx, r.client, api.Node.Key("", name))
		switch {
		case apierrors.IsNotFound(err):
			return nil
		case err != nil:
			return err
		case !affinity.IsReady(node):
			r.node = node
			r.addStep("delete node %s with its pods, and revoke its certificate", name)
			return nil
		case time.Since(start) > unreachableDelay:
			return fmt.Errorf("node %s is not lost, because it still reports to the cluster; switch its machine off first", name)
		case !hasWaited:
			r.ui.Step("waiting", "until node %s counts as unreachable, for up to a minute", name)
		}

		if !sleep.For(ctx, time.Second) {
			return ctx.Err()
		}
	}
}

// planServers finds the unreachable server of the node's machine, and names every other
// server that the user may have expected.
func (r *retirement) planServers(ctx context.Context) error {
	status, err := r.client.ClusterStatus(ctx, false)
	if err != nil {
		return err
	}

	for _, m := range status.Members {
		isOnMachine := r.node != nil && m.RunsOn(r.node)
		switch {
		case isOnMachine && m.Error != "":
			r.servers = append(r.servers, m)
			r.addStep("remove server %s", m.Address)
		case isOnMachine:
			r.ui.Warnf("server %s has the node's address and still answers, so it stays", m.Address)
		case m.Error != "":
			r.ui.Warnf("server %s is unreachable, but is not known to be on that machine; if it is lost too, run 'writ server remove %s'", m.Address, m.ID)
		}
	}
	return nil
}

func (r *retirement) planVolumes(ctx context.Context) error {
	volumes, err := r.listLostVolumes(ctx)
	if err != nil || len(volumes) == 0 {
		return err
	}

	if r.o.LeaveVolumes {
		for _, v := range volumes {
			r.addStep("leave %s without its data, so that its pods wait", volume.Describe(v))
		}
		return nil
	}

	if r.o.Backup != "" {
		o := backups.RestoreOptions{Path: r.o.Backup, KeyFile: r.o.KeyFile, Node: r.o.MoveVolumesTo}
		if r.recovery, err = backups.OpenRecovery(ctx, r.ui, r.client, o); err != nil {
			return err
		}
	}

	for _, v := range volumes {
		r.planVolume(v)
	}
	if r.o.MoveVolumesTo == "" || (r.recovery == nil && len(r.unsaved) > 0) {
		return fmt.Errorf("node %s has the data of %s; add --move-volumes-to NODE --backup FILE|DIR --key-file FILE to restore it, or --leave-volumes to restore it later",
			r.result.Node, describeAll(volumes))
	}
	return nil
}

func describeAll(volumes []*corev1.PersistentVolume) string {
	var names []string
	for _, v := range volumes {
		names = append(names, volume.Describe(v))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// listLostVolumes adds to the node's volumes each volume that an interrupted command has
// given to the target without its data.
func (r *retirement) listLostVolumes(ctx context.Context) ([]*corev1.PersistentVolume, error) {
	lost, err := r.listVolumes(ctx)
	if err != nil || r.node != nil || r.o.Backup == "" {
		return lost, err
	}

	all, err := controller.List[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume, "")
	if err != nil {
		return nil, err
	}
	for _, v := range all {
		if volume.NodeName(v) != r.o.MoveVolumesTo || volume.ShouldDelete(v) || v.Annotations[volume.StateAnnotation] != volume.StateCreated {
			continue
		}

		state, err := r.client.ReadVolumeState(ctx, v.Name)
		if err != nil {
			return nil, err
		}
		if !state.Exists {
			lost = append(lost, v)
		}
	}
	return lost, nil
}

func (r *retirement) planVolume(v *corev1.PersistentVolume) {
	if r.recovery != nil {
		if saved, ok := r.recovery.FindData(v); ok {
			r.saved = append(r.saved, saved)
			copied := cmp.Or(saved.Copied, r.recovery.Backup().Created)
			r.addStep("restore %s on node %s as it was at %s; later changes are lost", volume.Describe(v), r.o.MoveVolumesTo, copied.Format(time.RFC3339))
			return
		}
	}

	if v.Annotations[volume.StateAnnotation] == "" {
		r.unused = append(r.unused, v)
		r.addStep("give %s, which no pod has used, to node %s", volume.Describe(v), r.o.MoveVolumesTo)
		return
	}

	r.unsaved = append(r.unsaved, volume.Describe(v))
	r.addStep("leave %s without its data, because the backup lacks it", volume.Describe(v))
}

func (r *retirement) removeMachine(ctx context.Context) error {
	for _, m := range r.servers {
		if _, err := r.o.RemoveServer(ctx, r.client, m.ID); err != nil {
			return fmt.Errorf("remove server %s: %w", m.Address, err)
		}
		r.result.RemovedServers = append(r.result.RemovedServers, m.Address)
		r.ui.Step("removed", "server %s; join another with 'writ token create --server'", m.Address)
	}

	if r.node != nil {
		if err := r.client.Delete(ctx, api.Node.Key("", r.node.Name), string(r.node.UID)); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete node %s: %w", r.node.Name, err)
		}
		r.ui.Step("deleted", "node %s", r.node.Name)
	}

	r.result.Retired = true
	return nil
}

func (r *retirement) recoverVolumes(ctx context.Context) (errs error) {
	for _, v := range r.unused {
		v = v.DeepCopy()
		volume.Reassign(v, r.o.MoveVolumesTo)
		o, err := api.Encode(api.PersistentVolume, v)
		if err == nil {
			_, err = r.client.Update(ctx, o)
		}
		if err != nil {
			return fmt.Errorf("give %s to node %s: %w; run this command again", volume.Describe(v), r.o.MoveVolumesTo, err)
		}
		r.result.Moved = append(r.result.Moved, v.Name)
	}

	if len(r.saved) > 0 {
		r.result.Restored, errs = r.recovery.Restore(ctx, r.saved)
	}
	if len(r.unsaved) > 0 {
		errs = errors.Join(errs, fmt.Errorf("the backup lacks the data of %s, so its pods wait; run this command again with another backup, or delete the claim to start empty", strings.Join(r.unsaved, ", ")))
	}
	return errs
}
