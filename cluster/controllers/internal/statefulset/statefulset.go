// Package statefulset keeps the numbered pods of each StatefulSet: NAME-0,
// NAME-1 and so on, each of which is there at most once, and comes back under
// its name.
//
// What to do is worked out by a pure function from the StatefulSet, its
// revisions and its pods. With OrderedReady a pod is created when those before
// it are ready, and removed when those after it are gone. A rolling update goes
// from the last pod to the first, one at a time, and waits for each.
//
// What does not work is never waited for when there is something newer: a pod
// that is not ready and of another revision than it should be is replaced out
// of order, so that going back repairs what a bad template has broken.
//
// An orphan with the name and labels of one of its pods is adopted. Any other pod
// with such a name is in the way until it is gone.
package statefulset

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/adoption"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/internal/revision"
	"github.com/writ-dev/writ/cluster/object"
)

const component = "statefulset-controller"

type reconciler struct {
	controller.Env
	adopter adoption.Adopter
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	r := &reconciler{env, adoption.Adopter{Env: env, Component: component, Owner: api.StatefulSet, Child: api.Pod, Prepare: hasPodName}}
	return controller.New(controller.Options{
		Name: component,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.StatefulSet},
			r.adopter.Watch(),
			{Kind: api.PersistentVolumeClaim, Map: r.mapRemoval},
		},
		Reconciler: r,
		Workers:    4,
	})
}

// Reconcile takes the next step for a StatefulSet.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, s, err := controller.Live[appsv1.StatefulSet](ctx, r.Client, k)
	if err != nil {
		return controller.Result{}, err
	}
	if s == nil {
		return controller.Result{}, nil
	}
	if adopted, err := r.adopter.AdoptWithRevisions(ctx, o); adopted || err != nil {
		return controller.Result{}, err
	}
	history, err := revision.Read(ctx, r.Client, o)
	if err != nil {
		return controller.Result{}, err
	}
	in := input{set: s, now: r.Now()}
	var ops []api.Operation
	if in.update, ops, err = history.Present(api.StatefulSet, o, &s.Spec.Template); err != nil {
		return controller.Result{}, err
	}
	var known bool
	if in.current, known = history.Find(s.Status.CurrentRevision); !known {
		in.current = in.update
	}
	if in.pods, in.taken, err = r.pods(ctx, o); err != nil {
		return controller.Result{}, err
	}
	claims, err := r.loadClaims(ctx, o, in)
	if err != nil {
		return controller.Result{}, err
	}
	p := plan(in)
	p.create = slices.DeleteFunc(p.create, claims.hasDoomedClaim)
	ops = append(ops, history.Forget(s.Spec.RevisionHistoryLimit, in.uses)...)
	err = r.Commit(ctx, component, o, len(p.create), func(n int) ([]api.Operation, error) {
		more, err := p.operations(o, claims, n)
		return slices.Concat(ops, more), err
	})
	if err != nil {
		return controller.Result{}, fmt.Errorf("step %s: %w", k, err)
	}
	if p.blocked != "" {
		r.Record(ctx, component, o, corev1.EventTypeWarning, "FailedCreate", "Waiting for the existing pod "+p.blocked+" to be deleted")
	}
	return controller.Result{RequeueAfter: p.again}, nil
}

// pods returns the pods that o controls, by their number, and the numbers whose
// names other pods have.
func (r *reconciler) pods(ctx context.Context, o object.Object) (map[int]pod, map[int]bool, error) {
	list, err := controller.Find(ctx, r.Client, api.Pod, o.Namespace(), index.ByNamePrefix(o.Namespace(), o.Name()))
	if err != nil {
		return nil, nil, err
	}
	pods, taken := map[int]pod{}, map[int]bool{}
	for _, item := range list {
		n, ok := parsePodName(o.Name(), item.Name())
		if !ok {
			continue
		}
		if !controller.IsControlledBy(item, o) {
			taken[n] = true
			continue
		}
		typed, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return nil, nil, err
		}
		pods[n] = pod{item, typed}
	}
	return pods, taken, nil
}

func podName(set string, number int) string { return fmt.Sprintf("%s-%d", set, number) }

func parsePodName(set, name string) (number int, ok bool) {
	number, err := strconv.Atoi(strings.TrimPrefix(name, set+"-"))
	return number, err == nil && number >= 0 && name == podName(set, number)
}

func hasPodName(set object.Object, orphan *unstructured.Unstructured) bool {
	_, ok := parsePodName(set.Name(), orphan.GetName())
	return ok
}

// operations puts the decision into one transaction that creates n pods.
func (p *decision) operations(o object.Object, claims claimSet, n int) ([]api.Operation, error) {
	ops, err := claims.operations(p.create[:n])
	if err != nil {
		return nil, err
	}
	for _, v := range p.delete {
		ops = append(ops, controller.DeleteOperation(v.object))
	}
	for _, c := range p.create[:n] {
		pod := newPod(o, c)
		addClaimVolumes(pod, claims.set.Spec.VolumeClaimTemplates)
		op, err := controller.CreateOperation(api.Pod, pod)
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	op, changed, err := controller.StatusOperation(o, p.status)
	if err != nil {
		return nil, err
	}
	if changed {
		ops = append(ops, op)
	}
	return ops, nil
}

// newPod makes a pod with the name, the host name and the labels that stay the
// same through its lives.
func newPod(o object.Object, c creation) *corev1.Pod {
	t := c.revision.Template.DeepCopy()
	name := podName(o.Name(), c.number)
	labels := maps.Clone(t.Labels)
	labels[appsv1.StatefulSetPodNameLabel] = name
	labels[appsv1.PodIndexLabel] = strconv.Itoa(c.number)
	labels[appsv1.StatefulSetRevisionLabel] = c.revision.Name
	t.Spec.Hostname, t.Spec.Subdomain = name, c.service
	return &corev1.Pod{
		Name: name, Namespace: o.Namespace(), Labels: labels, Annotations: t.Annotations, Finalizers: t.Finalizers,
		OwnerReferences: []metav1.OwnerReference{controller.ControllerReference(api.StatefulSet, o)},
		Spec:            t.Spec,
	}
}
