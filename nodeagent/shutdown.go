package nodeagent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/pod"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// ErrShutdown, as the cause of Run's context, says that the machine is shutting
// down. Pods then stop with their own grace periods, even with Options.KeepPods.
var ErrShutdown = fmt.Errorf("the machine is shutting down: %w", context.Canceled)

// DefaultShutdownTimeout is the default of Options.ShutdownTimeout.
const DefaultShutdownTimeout = 5 * time.Minute

const (
	// balancerDelay is the time that outside load balancers get to see the health check fail.
	balancerDelay = 3 * time.Second
	// announceTimeout is how long the servers may take before they count as unreachable.
	announceTimeout = 3 * time.Second
	// orderingTime is added to the longest grace period when only the agent stops.
	orderingTime = 8 * time.Second
)

func isShutdown(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrShutdown) }

// shutdown is one ordered stop of all pods.
type shutdown struct {
	a *agent
	// isMachine is false if only an agent stops, whose pods cannot outlive it.
	isMachine bool
	// canWithdraw means that a server can take pods out of their Services.
	canWithdraw bool
	timeout     time.Duration
	deadline    time.Time
}

// stopPodsAfter waits until request ends, and stops the pods unless they outlive the
// agent. The agent's other parts keep running in ctx, for hooks, traffic and logs.
func (a *agent) stopPodsAfter(ctx, request context.Context) {
	select {
	case <-request.Done():
	case <-ctx.Done():
		return
	}

	s := &shutdown{a: a, isMachine: isShutdown(request)}
	switch {
	case s.isMachine:
		s.timeout = cmp.Or(a.o.ShutdownTimeout, DefaultShutdownTimeout)
	case a.o.KeepPods:
		return
	case apierrors.IsUnauthorized(context.Cause(request)):
		return // The pods of a revoked node have been replaced, and stop all at once.
	default:
		s.timeout = LongestStopGrace + orderingTime
	}
	s.run(ctx)
}

func (s *shutdown) run(ctx context.Context) {
	pods := s.a.pods.refuseNewPods()
	before := orderShutdown(slices.Collect(maps.Keys(pods)), s.a.grants.all())
	if s.isMachine || s.a.peers.hasPeers() {
		s.announce(ctx)
	} else { // the whole cluster stops
		for _, h := range pods {
			h.worker.SkipPreStopSleep()
		}
	}
	s.deadline = time.Now().Add(s.timeout)

	stopped := map[string]chan struct{}{}
	for uid := range pods {
		stopped[uid] = make(chan struct{})
	}

	var group sync.WaitGroup
	for uid, h := range pods {
		var consumers []chan struct{}
		for _, consumer := range before[uid] {
			consumers = append(consumers, stopped[consumer])
		}
		group.Go(func() {
			defer close(stopped[uid])
			s.stopPod(ctx, h.worker, consumers)
		})
	}
	group.Wait()
}

// announce takes the node out of outside load balancers and of scheduling.
func (s *shutdown) announce(ctx context.Context) {
	a := s.a
	isBalanced := a.publisher.failHealthCheck() && (s.isMachine || !a.o.Address.IsLoopback())
	noticedAt := time.Now().Add(balancerDelay)

	attempt, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	a.node.conditions.add(affinity.NodeShuttingDown, pod.ReasonNodeShutdown, "the node is shutting down and takes no new pods")
	err := a.node.syncConditions(attempt)
	s.canWithdraw = err == nil
	if err != nil {
		a.log.Warn("report the shutdown; pods stop without leaving their Services", "error", err.Error())
	}

	if isBalanced {
		sleep.For(ctx, time.Until(noticedAt))
	}
}

// stopPod stops a pod after its consumers. It stays ready until then, for their last requests.
func (s *shutdown) stopPod(ctx context.Context, w *pod.Worker, consumers []chan struct{}) {
	grace := w.ComputeStopGrace(s.isMachine)

	// A consumer that hangs must not use up the time of a provider with data to save.
	turn, cancel := context.WithDeadline(ctx, s.deadline.Add(-min(grace, s.timeout/2)))
	defer cancel()
	for _, stopped := range consumers {
		select {
		case <-stopped:
		case <-turn.Done():
		}
	}

	if s.canWithdraw {
		w.LeaveServices(ctx, min(grace, time.Until(s.deadline)))
	}
	w.ShutDown(ctx, max(0, min(grace, time.Until(s.deadline))))
}

// refuseNewPods keeps further pods from starting, and returns the present ones by UID.
func (s *podSet) refuseNewPods() map[string]*hostedPod {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isClosed = true
	return maps.Clone(s.pods)
}

// stopUnknownPods stops what is left on the runtime after the workers have ended. An
// agent that has never reached a server has no specs, so it knows no hooks and no order.
func (a *agent) stopUnknownPods(ctx context.Context) error {
	durable, ok := a.o.Runtime.(runtime.Durable)
	if !ok {
		return nil
	}
	const removalTime = 15 * time.Second
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), LongestStopGrace+removalTime)
	defer cancel()

	containers, err := durable.ListContainers(ctx)
	if err != nil {
		return fmt.Errorf("list remaining containers: %w", err)
	}
	errs := make([]error, len(containers))
	var group sync.WaitGroup
	for i, c := range containers {
		a.log.Warn("stopping a remaining container without its hooks", "container", c.ID)
		group.Go(func() { errs[i] = durable.StopContainer(ctx, c.ID, runtime.StopConfig{Grace: LongestStopGrace}) })
	}
	group.Wait()

	// Otherwise the next agent could take an exit code of 0 for success.
	sandboxes, err := durable.ListSandboxes(ctx)
	errs = append(errs, err)
	for _, sandbox := range sandboxes {
		errs = append(errs, durable.RemoveSandbox(ctx, sandbox.ID))
	}
	return errors.Join(errs...)
}
