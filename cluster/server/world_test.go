package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/writ-dev/writ/cluster/controllers"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

// world is a control plane in a bubble of its own time, so that hours take
// milliseconds: the real registry with all loops on it, and nodes whose agents
// are played. A pod is ready 2 s after it may start and gone 1 s after it is
// deleted. One with the label ends ends as that says, 10 s later; one whose
// image has "bad" in its name never starts.
type world struct {
	t        *testing.T
	client   *registry.Client
	registry *registry.Registry

	mu   sync.Mutex // guards what follows
	off  map[string]bool
	seen map[string]time.Time
	load int64 // what the ready pods use together, in thousandths of a processor
}

// inWorld runs f in a world with the nodes named, in the namespace default.
func inWorld(t *testing.T, nodes []string, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := store.New(store.Options{})
		r, err := registry.New(registry.Options{Store: s, Proposer: store.Local(s)})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, client: r.As(registry.System), registry: r, off: map[string]bool{}, seen: map[string]time.Time{}}
		if err := w.client.Bootstrap(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes {
			w.node(n)
		}
		agents, err := controller.New(controller.Options{
			Name: "agents", Client: w.client,
			Watches: []controller.Watch{{Kind: api.Pod}}, Reconciler: controller.Func(w.play),
		})
		if err != nil {
			t.Fatal(err)
		}
		stop := w.start(agents)
		defer stop()
		f(w)
	})
}

// start runs loops until stop is called.
func (w *world) start(loops ...*controller.Controller) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var wg sync.WaitGroup
	for _, l := range loops {
		wg.Go(func() {
			if err := l.Run(ctx); err != nil {
				w.t.Error(err)
			}
		})
	}
	return func() { cancel(); wg.Wait() }
}

// serve starts all loops of a control plane.
func (w *world) serve() (stop func()) {
	w.t.Helper()
	loops, err := newControllers(controllers.Options{Env: controller.Env{Client: w.client}, Usage: w.usage})
	if err != nil {
		w.t.Fatal(err)
	}
	return w.start(loops...)
}

// pass lets time pass, and all that is due then happen.
func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// node makes a node whose lease lasts until it is switched off.
func (w *world) node(name string) {
	w.t.Helper()
	w.make(`{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {name: %[1]s}}, status: {allocatable: {cpu: "4", memory: 4Gi, pods: "30"}, conditions: [{type: Ready, status: "True"}]}}`, name)
	w.make(`{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: %s, namespace: kube-node-lease}, spec: {leaseDurationSeconds: 1000000000, holderIdentity: %[1]s, renewTime: "2026-01-01T00:00:00.000000Z"}}`, name)
}

// switchOff ends a node as a power cut does.
func (w *world) switchOff(name string) {
	w.t.Helper()
	w.mu.Lock()
	w.off[name] = true
	w.mu.Unlock()
	w.edit(api.Lease.Key("kube-node-lease", name), func(spec map[string]any) { spec["leaseDurationSeconds"] = 10 })
}

// make creates the object that a document describes.
func (w *world) make(format string, args ...any) object.Object {
	w.t.Helper()
	b, err := yaml.YAMLToJSONStrict(fmt.Appendf(nil, format, args...))
	if err != nil {
		w.t.Fatal(err)
	}
	o, err := object.Parse(b)
	if err == nil {
		o, err = w.client.Create(w.t.Context(), o)
	}
	if err != nil {
		w.t.Fatalf("%v in %s", err, b)
	}
	return o
}

// edit changes an object's spec.
func (w *world) edit(k object.Key, change func(spec map[string]any)) {
	w.t.Helper()
	// The loops write statuses meanwhile.
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		o, err := w.client.Get(w.t.Context(), k)
		if err != nil {
			return err
		}
		tree := o.Tree()
		change(tree["spec"].(map[string]any))
		if o, err = object.FromTree(tree); err != nil {
			return err
		}
		_, err = w.client.Update(w.t.Context(), o)
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

// image gives the first container of an object's pods another image.
func (w *world) image(k object.Key, image string) {
	w.t.Helper()
	w.edit(k, func(spec map[string]any) {
		pod := spec["template"].(map[string]any)["spec"].(map[string]any)
		pod["containers"].([]any)[0].(map[string]any)["image"] = image
	})
}

func list[T any](w *world, k api.Kind) []*T {
	w.t.Helper()
	l, err := w.client.List(w.t.Context(), k, api.ListOptions{Namespace: "default"})
	if err != nil {
		w.t.Fatal(err)
	}
	var out []*T
	for _, o := range l.Items {
		v, err := api.Decode[T](o)
		if err != nil {
			w.t.Fatal(err)
		}
		out = append(out, v)
	}
	return out
}

func one[T any](w *world, k api.Kind) *T {
	w.t.Helper()
	all := list[T](w, k)
	if len(all) != 1 {
		w.t.Fatalf("there are %d %s", len(all), k.Resource)
	}
	return all[0]
}

// pods tells name, image and state of all pods: "web-0 a:1 ready, web-1 a:2".
func (w *world) pods() string {
	w.t.Helper()
	var out []string
	for _, p := range list[corev1.Pod](w, api.Pod) {
		text := p.Name + " " + p.Spec.Containers[0].Image
		switch {
		case p.DeletionTimestamp != nil:
			text += " going"
		case ready(p):
			text += " ready"
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

func (w *world) expect(when, got, want string) {
	w.t.Helper()
	if got != want {
		w.t.Errorf("%s:\n got %s\nwant %s", when, got, want)
	}
}

func ready(p *corev1.Pod) bool { return isTrue(p, corev1.PodReady) }

func isTrue(p *corev1.Pod, t corev1.PodConditionType) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == t && c.Status == corev1.ConditionTrue })
}

// play is what the agent of the pod's node does.
func (w *world) play(ctx context.Context, k object.Key) (controller.Result, error) {
	o, err := w.client.Get(ctx, k)
	if apierrors.IsNotFound(err) {
		return controller.Result{}, nil
	}
	if err != nil {
		return controller.Result{}, err
	}
	p, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return controller.Result{}, err
	}
	if p.Spec.NodeName == "" || w.isOff(p.Spec.NodeName) {
		return controller.Result{}, nil
	}
	uid := string(p.UID)
	ended := p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
	switch {
	case p.DeletionTimestamp != nil:
		return w.after("going "+uid, time.Second, func() error {
			_, err := w.client.DeleteWith(ctx, k, registry.DeleteOptions{UID: uid, GracePeriodSeconds: new(int64)})
			return err
		})
	case ended || !isTrue(p, api.ConditionGranted) || strings.Contains(p.Spec.Containers[0].Image, "bad"):
	case !ready(p):
		return w.after("coming "+uid, 2*time.Second, func() error {
			return w.report(ctx, o, func(s *corev1.PodStatus) {
				s.Phase = corev1.PodRunning
				s.Conditions = append(s.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()})
			})
		})
	case p.Labels["ends"] != "":
		return w.after("ending "+uid, 10*time.Second, func() error {
			return w.report(ctx, o, func(s *corev1.PodStatus) { s.Phase = corev1.PodPhase(p.Labels["ends"]) })
		})
	}
	return controller.Result{}, nil
}

func (w *world) isOff(node string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.off[node]
}

// after does something d after it was first asked for.
func (w *world) after(what string, d time.Duration, do func() error) (controller.Result, error) {
	w.mu.Lock()
	since, ok := w.seen[what]
	if !ok {
		since = time.Now()
		w.seen[what] = since
	}
	w.mu.Unlock()
	if left := d - time.Since(since); left > 0 {
		return controller.Result{RequeueAfter: left}, nil
	}
	return controller.Result{}, do()
}

func (w *world) report(ctx context.Context, o object.Object, change func(*corev1.PodStatus)) error {
	p, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return err
	}
	p = p.DeepCopy()
	change(&p.Status)
	next, err := api.Encode(api.Pod, p)
	if err == nil {
		_, err = w.client.UpdateStatus(ctx, next)
	}
	return err
}
