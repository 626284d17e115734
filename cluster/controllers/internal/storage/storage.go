// Package storage runs the life cycle of PersistentVolumeClaims and
// PersistentVolumes: immediate binding, phases, expansion, in-use protection
// and reclaiming. It never touches data; that is left to the volume's node.
//
// Claims compete for volumes, so each pass covers all of them. A pass takes one
// step per object, and that write triggers the next pass.
package storage

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/binding"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
)

const component = "persistentvolume-controller"

type reconciler struct {
	controller.Env
	// reported holds the event message of each unbound claim in the last pass.
	reported map[types.UID]string
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	always := func(context.Context, controller.Change) []object.Key {
		return []object.Key{{Kind: "Storage", Name: "all"}}
	}
	return controller.New(controller.Options{
		Name: component,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.PersistentVolumeClaim, Map: always},
			{Kind: api.PersistentVolume, Map: always},
			{Kind: api.StorageClass, Map: always},
			{Kind: api.Node, Map: always},
			{Kind: api.Pod, Map: func(ctx context.Context, c controller.Change) []object.Key {
				if p, err := api.Decode[corev1.Pod](c.Object()); err == nil && len(volume.ClaimNames(&p.Spec)) == 0 {
					return nil
				}
				return always(ctx, c)
			}},
		},
		Reconciler: &reconciler{Env: env},
	})
}

// pass is the state of one reconciliation.
type pass struct {
	*reconciler
	index *binding.Index
	nodes []*corev1.Node
	// volumesOn counts volumes by node name.
	volumesOn map[string]int
	// usedOn maps each claim of a scheduled pod to that pod's node.
	usedOn   map[types.NamespacedName]string
	messages map[types.UID]string
	// external has the claims of pods that wait for another scheduler.
	external map[types.NamespacedName]bool
}

// Reconcile runs one pass.
func (r *reconciler) Reconcile(ctx context.Context, _ object.Key) (controller.Result, error) {
	objects, err := binding.Load(ctx, r.Client)
	if err != nil || len(objects.Claims)+len(objects.Volumes) == 0 {
		return controller.Result{}, err
	}
	p := &pass{
		reconciler: r, index: binding.NewIndex(objects),
		volumesOn: map[string]int{}, usedOn: map[types.NamespacedName]string{}, messages: map[types.UID]string{},
	}
	if p.nodes, err = controller.List[corev1.Node](ctx, r.Client, api.Node, ""); err != nil {
		return controller.Result{}, err
	}
	pods, err := controller.List[corev1.Pod](ctx, r.Client, api.Pod, "")
	if err != nil {
		return controller.Result{}, err
	}
	p.external = findExternalClaims(pods)
	for _, pod := range pods {
		if pod.Spec.NodeName == "" || pod.Status.PodIP == "" { // Without an address, its node does not exist.
			continue
		}
		for _, name := range volume.ClaimNames(&pod.Spec) {
			p.usedOn[types.NamespacedName{Namespace: pod.Namespace, Name: name}] = pod.Spec.NodeName
		}
	}
	var errs []error
	for _, v := range objects.Volumes {
		p.volumesOn[volume.NodeName(v)]++
		errs = append(errs, p.syncVolume(ctx, v))
	}
	for _, c := range objects.Claims {
		errs = append(errs, p.syncClaim(ctx, c))
	}
	r.reported = p.messages
	return controller.Result{}, errors.Join(errs...)
}

// write applies an action to an object unless it has changed since it was read.
func (r *reconciler) write(ctx context.Context, action api.Action, k api.Kind, typed metav1.Object) error {
	op, err := controller.UpdateOperation(k, typed)
	if err != nil {
		return err
	}
	op.Action = action
	_, err = r.Client.Transact(ctx, api.Transaction{Operations: []api.Operation{op}})
	return err
}

// removeFinalizer modifies typed, which must be a copy, and writes it.
func (r *reconciler) removeFinalizer(ctx context.Context, k api.Kind, typed metav1.Object, name string) error {
	i := slices.Index(typed.GetFinalizers(), name)
	if i < 0 {
		return nil
	}
	typed.SetFinalizers(slices.Delete(typed.GetFinalizers(), i, i+1))
	return r.write(ctx, api.ActionUpdate, k, typed)
}
