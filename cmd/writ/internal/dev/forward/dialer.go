package forward

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	// connectTimeout is how long a connection waits for a pod.
	connectTimeout = 15 * time.Second
	// attemptTimeout leaves time for other pods if the node of one is unreachable.
	attemptTimeout = 7 * time.Second
	retryDelay     = 250 * time.Millisecond
	// targetLifetime is how long a list of pods is reused while they accept connections.
	targetLifetime = time.Second
)

type retryPolicy struct {
	timeout, delay time.Duration
}

// serviceDialer connects to the pods behind one port of a Service. It is safe for
// concurrent use.
type serviceDialer struct {
	client *client.Client
	key    portKey
	retry  retryPolicy
	// lookupSlot admits one lookup at a time, so that a burst of connections shares it.
	lookupSlot chan struct{}

	mu        sync.Mutex // guards the fields below
	targets   []target
	lookupErr error
	lookedUp  time.Time
	lifetime  time.Duration
	failedAt  map[target]time.Time
}

func newServiceDialer(c *client.Client, key portKey, retry retryPolicy) *serviceDialer {
	return &serviceDialer{
		client:     c,
		key:        key,
		retry:      retry,
		lookupSlot: make(chan struct{}, 1),
		failedAt:   map[target]time.Time{},
	}
}

// dial connects to a ready pod. It retries until the timeout of the retry policy.
func (d *serviceDialer) dial(ctx context.Context) (*client.PodConn, target, error) {
	deadline := time.Now().Add(d.retry.timeout)

	// The timeout does not interrupt the first attempt, which has its own.
	conn, chosen, err := d.dialOnce(ctx)

	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	for err != nil && !isPermanent(err) && sleep.For(ctx, d.retry.delay) {
		previous := err
		conn, chosen, err = d.dialOnce(ctx)
		if err != nil && ctx.Err() != nil {
			err = previous // it says more than "deadline exceeded"
		}
	}
	return conn, chosen, err
}

func isPermanent(err error) bool {
	return apierrors.IsForbidden(err) || errors.Is(err, client.ErrPortForwardUnsupported)
}

func (d *serviceDialer) dialOnce(ctx context.Context) (*client.PodConn, target, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()

	if err := d.refreshTargets(ctx); err != nil {
		return nil, target{}, err
	}
	chosen, err := d.chooseTarget()
	if err != nil {
		return nil, target{}, err
	}

	conn, err := d.client.DialPod(ctx, d.key.namespace, chosen.pod, chosen.port)
	if err != nil {
		d.recordFailure(chosen)
		return nil, target{}, fmt.Errorf("%s: %w", chosen, err)
	}
	return conn, chosen, nil
}

// refreshTargets looks up the pods unless the last lookup is recent. It fails only if ctx
// ends; the error of a lookup is shared through chooseTarget.
func (d *serviceDialer) refreshTargets(ctx context.Context) error {
	select {
	case d.lookupSlot <- struct{}{}:
		defer func() { <-d.lookupSlot }()
	case <-ctx.Done():
		return fmt.Errorf("find a pod: %w", ctx.Err())
	}

	if d.isFresh() {
		return nil
	}

	targets, err := listTargets(ctx, d.client, d.key)
	if err != nil && ctx.Err() != nil {
		return err
	}

	d.storeTargets(targets, err)
	return nil
}

func (d *serviceDialer) isFresh() bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	return time.Since(d.lookedUp) < d.lifetime
}

func (d *serviceDialer) storeTargets(targets []target, lookupErr error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.targets = targets
	d.lookupErr = lookupErr
	d.lookedUp = time.Now()
	d.lifetime = targetLifetime
	if lookupErr != nil {
		d.lifetime = d.retry.delay
	}

	maps.DeleteFunc(d.failedAt, func(t target, _ time.Time) bool { return !slices.Contains(targets, t) })
}

// chooseTarget returns the first target that has not failed, or else the one that failed
// longest ago.
func (d *serviceDialer) chooseTarget() (target, error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.lookupErr != nil {
		return target{}, d.lookupErr
	}

	compareFailures := func(a, b target) int { return d.failedAt[a].Compare(d.failedAt[b]) }
	return slices.MinFunc(d.targets, compareFailures), nil
}

// recordFailure makes later attempts prefer other pods, and look them up sooner.
func (d *serviceDialer) recordFailure(failed target) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.failedAt[failed] = time.Now()
	d.lifetime = d.retry.delay
}
