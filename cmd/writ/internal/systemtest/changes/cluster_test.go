package changes

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/controllers"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/sleep"
)

const namespace = "default"

// cluster is the real store, registry and controllers. It stands in for the nodes, and lets
// its judge see the store after every write.
type cluster struct {
	store  *store.Store
	client *registry.Client
	tasks  sync.WaitGroup

	mu       sync.Mutex // guards all below, and serializes the writes
	proposer store.Proposer
	judge    *judge
	random   *rand.Rand
	started  int
	// stopDelay is how long each pod takes to stop. Zero means a random time.
	stopDelay time.Duration
}

func startCluster(ctx context.Context, j *judge, seed uint64) (*cluster, error) {
	c := &cluster{store: store.New(store.Options{}), judge: j, random: rand.New(rand.NewPCG(seed, 1))}
	c.proposer = store.Local(c.store)
	r, err := registry.New(registry.Options{Store: c.store, Proposer: c})
	if err != nil {
		return nil, err
	}

	c.client = r.As(registry.System)
	if err := c.client.Bootstrap(ctx); err != nil {
		return nil, err
	}

	for _, text := range append([]string{
		`{"apiVersion":"v1","kind":"Node","metadata":{"name":"node","labels":{"kubernetes.io/hostname":"node"}},"status":{"conditions":[{"type":"Ready","status":"True"}]}}`,
		`{"apiVersion":"v1","kind":"Service","metadata":{"name":"kube-dns","namespace":"kube-system"},"spec":{"selector":{"k8s-app":"kube-dns"},"ports":[{"port":53,"protocol":"UDP"}]}}`,
	}, j.router.listObjects()...) {
		o, err := parseDocument(text)
		if err != nil {
			return nil, err
		}
		if _, err := c.client.Create(ctx, o); err != nil {
			return nil, err
		}
	}

	for _, build := range controllers.Select("deployment", "replicaset", "statefulset", "storage", "job", "slices", "offer", "gc", "dependency") {
		loop, err := build(controller.Env{Client: c.client})
		if err != nil {
			return nil, err
		}
		c.tasks.Go(func() { _ = loop.Run(ctx) }) // it ends with ctx
	}

	events, err := c.client.Watch(ctx, api.Pod, c.store.View().Revision(), api.ListOptions{Namespace: namespace})
	if err != nil {
		return nil, err
	}
	c.tasks.Go(func() { c.runPods(ctx, events) })

	kind := api.Ingress
	if j.router.isGateway {
		kind = httpRoute
	}
	routes, err := c.client.Watch(ctx, kind, c.store.View().Revision(), api.ListOptions{Namespace: namespace})
	if err != nil {
		return nil, err
	}
	c.tasks.Go(func() { j.router.serve(ctx, c.client, routes) })
	return c, nil
}

// Propose implements store.Proposer.
func (c *cluster) Propose(ctx context.Context, command store.Command) (store.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	before := c.store.View()
	result, err := c.proposer.Propose(ctx, command)
	if err == nil {
		c.judge.observeWrite(before, c.store.View(), c.random)
	}
	return result, err
}

// withJudge calls f between two writes.
func (c *cluster) withJudge(f func(*judge)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(c.judge)
}

func (c *cluster) chooseDelay(most time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(c.random.Int64N(int64(most)))
}

func (c *cluster) setStopDelay(delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopDelay = delay
}

func (c *cluster) runPods(ctx context.Context, events <-chan api.Event) {
	isStarted, isStopping := map[string]bool{}, map[string]bool{}
	for event := range events {
		if event.Type != api.Added && event.Type != api.Modified {
			continue
		}

		pod := decode[corev1.Pod](event.Object)
		uid := string(pod.UID)
		switch {
		case pod.DeletionTimestamp != nil && !isStopping[uid]:
			isStopping[uid] = true
			c.tasks.Go(func() { c.stopPod(ctx, event.Object, pod.DeletionTimestamp.Time) })
		case hasCondition(pod, api.ConditionGranted) && !isStarted[uid]:
			isStarted[uid] = true
			c.tasks.Go(func() { c.startPod(ctx, event.Object) })
		}
	}
}

// stopPod removes a pod after a random time. One pod in five outlives its grace period, as on a busy node.
func (c *cluster) stopPod(ctx context.Context, pod object.Object, endOfGrace time.Time) {
	delay := c.chooseDelay(15 * time.Second)
	if delay > 12*time.Second {
		delay += time.Until(endOfGrace)
	}

	c.mu.Lock()
	delay = cmp.Or(c.stopDelay, delay)
	c.mu.Unlock()

	if sleep.For(ctx, delay) {
		_, _ = c.client.DeleteWith(ctx, pod.Key(), registry.DeleteOptions{UID: pod.Meta().UID, GracePeriodSeconds: new(int64(0))}) // it may be gone
	}
}

// startPod notes the pod's variables in its status, and ends its start after a random time.
func (c *cluster) startPod(ctx context.Context, o object.Object) {
	if !sleep.For(ctx, networkLag) {
		return
	}

	variables := c.readVariables(decode[corev1.Pod](o))
	c.mu.Lock()
	c.started++
	address := fmt.Sprintf("10.1.%d.%d", c.started/250, c.started%250+1)
	c.mu.Unlock()

	c.changeStatus(ctx, o, func(s *corev1.PodStatus) {
		s.Phase = corev1.PodRunning
		s.PodIP = address
		s.Message = strings.Join(variables, " ")
	})

	delay := c.chooseDelay(4 * time.Second)
	if slices.Contains(variables, "SLOW=true") {
		delay += 15 * time.Second
	}
	if !sleep.For(ctx, delay) {
		return
	}

	isBroken := slices.Contains(variables, "BROKEN=true")
	c.changeStatus(ctx, o, func(s *corev1.PodStatus) {
		switch isJob := slices.Contains(variables, "ONCE=true"); {
		case isJob && isBroken:
			s.Phase = corev1.PodFailed
		case isJob:
			s.Phase = corev1.PodSucceeded
		case !isBroken:
			s.Conditions = append(s.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()})
		}
	})
}

// readVariables returns NAME=VALUE for the pod's own variables and for its Dependencies' variables.
func (c *cluster) readVariables(pod *corev1.Pod) (variables []string) {
	for _, v := range pod.Spec.Containers[0].Env {
		if v.ValueFrom != nil && v.ValueFrom.SecretKeyRef != nil {
			v.Value = readSecret(c.store.View(), v.ValueFrom.SecretKeyRef)
		}
		variables = append(variables, v.Name+"="+v.Value)
	}

	state := readState(c.store.View())
	for _, d := range state.dependencies {
		service := state.services[d.TargetService().Name]
		if d.Spec.Consumer.Name != findWorkload(pod) || service == nil {
			continue
		}

		for name := range d.Spec.ListVariables() {
			for _, port := range service.Spec.Ports {
				if declaresPort(d, port) {
					variables = append(variables, fmt.Sprintf("%s=http://%s:%d", name, service.Name, port.Port))
				}
			}
		}
	}
	return variables
}

// readSecret returns "" for a missing Secret, with which a real pod would not start.
func readSecret(view store.Snapshot, key *corev1.SecretKeySelector) string {
	secret, exists := view.Get(api.Secret.Key(namespace, key.Name))
	if !exists {
		return ""
	}
	return string(decode[corev1.Secret](secret).Data[key.Key])
}

func (c *cluster) changeStatus(ctx context.Context, o object.Object, change func(*corev1.PodStatus)) {
	for ctx.Err() == nil {
		live, exists := c.store.View().Get(o.Key())
		if !exists || live.Meta().UID != o.Meta().UID || live.Meta().DeletionTimestamp != "" {
			return
		}

		pod := decode[corev1.Pod](live).DeepCopy()
		change(&pod.Status)
		updated, err := api.Encode(api.Pod, pod)
		if err != nil {
			panic(err)
		}

		if _, err := c.client.UpdateStatus(ctx, updated); err == nil {
			return
		}
		sleep.For(ctx, time.Millisecond)
	}
}

func hasCondition(pod *corev1.Pod, kind corev1.PodConditionType) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == kind && c.Status == corev1.ConditionTrue })
}

// decode is for objects that the registry has validated.
func decode[T any](o object.Object) *T {
	typed, err := api.Decode[T](o)
	if err != nil {
		panic(err)
	}
	return typed
}
