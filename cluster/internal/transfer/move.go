package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/sleep"
)

// A move has these steps, each of which can be repeated by the next leader:
//
//  1. Check the target, and let it fetch the images. List it as stale, so that a copy
//     there is never forgotten.
//  2. Evict the pods. volume.MoveAnnotation keeps new ones from starting.
//  3. Copy the data.
//  4. Change the affinity, and list the source as stale, unless the volume has changed.
//  5. Wait until the pods are ready. Only then is the stale copy deleted.
//
// A failure before step 4 ends the move, and the pods start again where they were.

const (
	component = "volume-mover"
	// evictionTimeout bounds the wait for disruption budgets and grace periods.
	evictionTimeout = 10 * time.Minute
	evictionPoll    = 250 * time.Millisecond
	staleRetry      = 15 * time.Second
)

var moveKey, staleKey = object.Key{Kind: "Volumes", Name: "move"}, object.Key{Kind: "Volumes", Name: "stale"}

type mover struct {
	Volumes
	env controller.Env
}

// NewMover returns the controller that moves volumes, and deletes their stale copies and the
// claims that failed replacements have left empty.
func (t Volumes) NewMover(env controller.Env) (*controller.Controller, error) {
	return controller.New(controller.Options{
		Name: component, Env: env, Reconciler: &mover{t, env.WithDefaults()},
		Watches: []controller.Watch{{Kind: api.PersistentVolume, Map: func(_ context.Context, c controller.Change) (keys []object.Key) {
			if annotations := c.Object().Meta().Annotations; annotations[volume.MoveAnnotation] != "" {
				return []object.Key{moveKey}
			} else if annotations[volume.MoveProgressAnnotation] != "" {
				return []object.Key{arrivalKey}
			} else if annotations[volume.StaleAnnotation] != "" {
				return []object.Key{staleKey}
			} else if annotations[volume.AwaitsAnnotation] != "" {
				return []object.Key{keptKey}
			}
			return nil
		}}},
	})
}

// Reconcile moves the volumes that share one source and target, all or none.
func (m *mover) Reconcile(ctx context.Context, key object.Key) (controller.Result, error) {
	all, err := controller.List[corev1.PersistentVolume](ctx, m.System, api.PersistentVolume, "")
	if err != nil {
		return controller.Result{}, err
	}
	if key == staleKey {
		return m.deleteStaleCopies(ctx, all), nil
	}
	if key == keptKey {
		return m.settleKeptVolumes(ctx, all), nil
	}
	if key == arrivalKey {
		return m.observeArrivals(ctx, all)
	}
	first := slices.IndexFunc(all, func(v *corev1.PersistentVolume) bool { return volume.MoveTarget(v) != "" })
	if first < 0 {
		return controller.Result{}, nil
	}
	b := &batch{mover: m, source: volume.NodeName(all[first]), target: volume.MoveTarget(all[first])}
	for _, v := range all {
		if volume.NodeName(v) == b.source && volume.MoveTarget(v) == b.target {
			b.volumes = append(b.volumes, v.DeepCopy())
		}
	}
	if b.source != b.target {
		err = b.copyVolumes(ctx)
	}
	if ctx.Err() != nil || apierrors.IsConflict(err) {
		return controller.Result{}, errors.Join(ctx.Err(), err)
	}
	return controller.Result{RequeueAfter: time.Millisecond}, b.finish(ctx, err)
}

type batch struct {
	*mover
	source, target string
	volumes        []*corev1.PersistentVolume
}

func (b *batch) copyVolumes(ctx context.Context) error {
	if err := b.checkPods(ctx); err != nil {
		return err
	}
	if err := b.fetchImages(ctx); err != nil {
		return err
	}
	if err := b.checkPods(ctx); err != nil { // a pull can take minutes
		return err
	}
	if err := b.prepareTarget(ctx); err != nil {
		return err
	}
	if err := b.evictPods(ctx); err != nil {
		return err
	}
	return runWhile(ctx, b.checkUnchanged, b.copyData)
}

func (b *batch) copyData(ctx context.Context) error {
	for _, v := range b.volumes {
		if err := b.copyVolume(ctx, v); err != nil {
			return fmt.Errorf("copy %s: %w", volume.Describe(v), err)
		}
	}
	return nil
}

// checkUnchanged is a Conflict if finish would discard the copy, as after a cancellation.
func (b *batch) checkUnchanged(ctx context.Context) error {
	for _, v := range b.volumes {
		now, err := b.getVolume(ctx, v.Name)
		if err != nil || now.ResourceVersion != v.ResourceVersion {
			return apierrors.NewConflict(corev1.Resource(api.PersistentVolume.Resource), v.Name, errors.New("it changed during the copy"))
		}
	}
	return nil
}

// runWhile runs a task, and cancels it if a periodic check fails.
func runWhile(ctx context.Context, check, task func(context.Context) error) error {
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error)
	go func() { done <- task(running) }()

	for {
		select {
		case err := <-done:
			return err
		case <-time.After(evictionPoll):
		}

		if err := check(ctx); err != nil {
			cancel()
			<-done
			return err
		}
	}
}

// listPods returns the pods that use the volumes, and have not ended.
func (b *batch) listPods(ctx context.Context) ([]*corev1.Pod, error) {
	list, err := b.System.List(ctx, api.Pod, api.ListOptions{FieldSelector: "spec.nodeName=" + b.source})
	if err != nil {
		return nil, err
	}
	var pods []*corev1.Pod
	for _, o := range list.Items {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return nil, err
		}
		if !podstate.Ended(p) && slices.ContainsFunc(b.volumes, func(v *corev1.PersistentVolume) bool { return volume.IsUsedBy(v, p) }) {
			pods = append(pods, p)
		}
	}
	return pods, nil
}

// checkPods fails if a pod would not come back on the target.
func (b *batch) checkPods(ctx context.Context) error {
	node, err := controller.Get[corev1.Node](ctx, b.System, api.Node.Key("", b.target))
	if err != nil {
		return err
	}
	if !affinity.IsReady(node) || node.Spec.Unschedulable {
		return fmt.Errorf("node %s is cordoned or not ready; choose another", b.target)
	}
	pods, err := b.listPods(ctx)
	if err != nil {
		return err
	}
	for _, p := range pods {
		if metav1.GetControllerOf(p) == nil && p.DeletionTimestamp == nil {
			return fmt.Errorf("pod %s/%s has no controller to replace it; delete it first", p.Namespace, p.Name)
		}
		for _, claim := range volume.ClaimNames(&p.Spec) {
			if !slices.ContainsFunc(b.volumes, func(v *corev1.PersistentVolume) bool { return volume.IsUsedBy(v, p) && v.Spec.ClaimRef.Name == claim }) {
				return fmt.Errorf("pod %s/%s also uses the claim %s; move them together with 'writ drain %s --move-volumes-to %s'", p.Namespace, p.Name, claim, b.source, b.target)
			}
		}
	}
	return b.checkFit(ctx)
}

// prepareTarget finds what it can before any pod stops.
func (b *batch) prepareTarget(ctx context.Context) error {
	var needed int64
	for _, v := range b.volumes {
		if slices.Contains(volume.ListStale(v), b.target) {
			if err := b.deleteStaleCopy(ctx, v, b.target); err != nil {
				return err
			}
		}
		from, fromErr := b.Agents.ReadVolumeState(ctx, b.source, v.Name)
		to, toErr := b.Agents.ReadVolumeState(ctx, b.target, v.Name)
		switch needed += from.Bytes; {
		case fromErr != nil || toErr != nil:
			return errors.Join(fromErr, toErr)
		case !from.Exists && v.Annotations[volume.StateAnnotation] != "":
			return fmt.Errorf("the data of %s is missing on node %s; restore it first", volume.Describe(v), b.source)
		case to.Exists:
			return fmt.Errorf("node %s has a directory %s from an earlier use; move it aside", b.target, v.Name)
		}
		if err := volume.CheckSpace(b.target, needed, to.FreeBytes); err != nil {
			return err
		}
	}
	for _, v := range b.volumes {
		volume.SetStale(v, b.target, true)
		if err := b.recordDeparture(ctx, v); err != nil {
			return err
		}
	}
	if err := UpdateVolumes(ctx, b.System, b.volumes...); err != nil {
		return err
	}
	return b.reload(ctx)
}

// reload reads the volumes again. It is a Conflict if the move was cancelled.
func (b *batch) reload(ctx context.Context) error {
	for i, v := range b.volumes {
		now, err := b.getVolume(ctx, v.Name)
		if err != nil || now.UID != v.UID || volume.MoveTarget(now) != b.target || volume.NodeName(now) != b.source {
			return apierrors.NewConflict(corev1.Resource(api.PersistentVolume.Resource), v.Name, errors.New("its move was cancelled"))
		}
		b.volumes[i] = now.DeepCopy()
	}
	return nil
}

func (b *batch) evictPods(ctx context.Context) error {
	for start := time.Now(); ; {
		pods, err := b.listPods(ctx)
		if err != nil {
			return err
		}
		if err := b.reload(ctx); err != nil || len(pods) == 0 {
			return err
		}
		for _, p := range pods {
			why := errors.New("it is still terminating")
			if p.DeletionTimestamp == nil {
				_, why = b.System.Evict(ctx, p.Namespace, p.Name, registry.DeleteOptions{UID: string(p.UID)})
			}
			if why == nil {
				why = errors.New("it is created again on that node")
			}
			// Waiting for a budget would keep the other pods down.
			if apierrors.IsTooManyRequests(why) || time.Since(start) > evictionTimeout {
				return fmt.Errorf("evict pod %s/%s: %v", p.Namespace, p.Name, why)
			}
		}
		if !sleep.For(ctx, evictionPoll) {
			return ctx.Err()
		}
	}
}

func (b *batch) copyVolume(ctx context.Context, v *corev1.PersistentVolume) error {
	if state, err := b.Agents.ReadVolumeState(ctx, b.source, v.Name); err != nil || !state.Exists && v.Annotations[volume.StateAnnotation] == "" {
		return err
	}
	stream, err := b.Agents.OpenVolumes(ctx, b.source, []string{v.Name}, true)
	if err != nil {
		return err
	}
	defer stream.Close()
	return b.Agents.WriteVolume(ctx, b.target, v.Name, stream)
}

// finish ends the copy. The write fails if a volume has changed during the copy:
// a pod may have used it between a cancellation and a new request.
func (b *batch) finish(ctx context.Context, failure error) error {
	kind, reason, message := corev1.EventTypeNormal, "VolumeCopied", fmt.Sprintf("copied from node %s to %s", b.source, b.target)
	for _, v := range b.volumes {
		delete(v.Annotations, volume.MoveAnnotation)
		delete(v.Annotations, volume.MoveErrorAnnotation)
		delete(v.Annotations, volume.MoveDowntimeAnnotation)
		if failure != nil {
			kind, reason, message = corev1.EventTypeWarning, "VolumeMoveFailed", fmt.Sprintf("%v; the data stays on node %s", failure, b.source)
			v.Annotations[volume.MoveErrorAnnotation] = message
		} else {
			volume.Reassign(v, b.target)
			b.recordCopy(v)
		}
	}
	if err := UpdateVolumes(ctx, b.System, b.volumes...); err != nil {
		return err
	}
	for _, v := range b.volumes {
		b.recordEvent(ctx, v, kind, reason, message)
	}
	return nil
}

func (m *mover) recordEvent(ctx context.Context, v *corev1.PersistentVolume, kind, reason, message string) {
	if o, err := api.Encode(api.PersistentVolume, v); err == nil {
		m.env.Record(ctx, component, o, kind, reason, message)
	}
}
