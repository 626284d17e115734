package election

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

// longestRetry is the longest time between two attempts to acquire the Lease.
const longestRetry = 5 * time.Second

func startRegistry(t *testing.T) api.Client {
	t.Helper()
	s := store.New(store.Options{})
	r, err := registry.New(registry.Options{Store: s, Proposer: store.Local(s)})
	if err != nil {
		t.Fatal(err)
	}

	client := r.As(registry.System)
	namespace, err := api.Encode(api.Namespace, &corev1.Namespace{Name: "ops"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Create(t.Context(), namespace); err != nil {
		t.Fatal(err)
	}
	return client
}

func newElector(client api.Client, identity string) *Elector {
	return &Elector{Client: client, Logger: slog.New(slog.DiscardHandler), Namespace: "ops", Name: "sync", Identity: identity}
}

// termRunner is an implementation of RunTerm.
type termRunner func(*Elector, context.Context, func(context.Context) error) error

// replica is a candidate whose connection to the server can be cut.
type replica struct {
	api.Client
	isCut, isLeading atomic.Bool
	stop             context.CancelFunc
}

var errCut = errors.New("connection refused")

func (r *replica) Get(ctx context.Context, key object.Key) (object.Object, error) {
	if r.isCut.Load() {
		return object.Object{}, errCut
	}
	return r.Client.Get(ctx, key)
}

func (r *replica) Update(ctx context.Context, o object.Object) (object.Object, error) {
	if r.isCut.Load() {
		return object.Object{}, errCut
	}
	return r.Client.Update(ctx, o)
}

// checkHandovers passes the Lease from a to b by a partition, and back by a shutdown.
func checkHandovers(t *testing.T, runA, runB termRunner) {
	client := startRegistry(t)
	var leaders atomic.Int32
	start := func(identity string, run termRunner) *replica {
		ctx, stop := context.WithCancel(t.Context())
		r := &replica{Client: client, stop: stop}
		lead := func(term context.Context) error {
			if leaders.Add(1) > 1 {
				t.Errorf("%s is a second leader", identity)
			}
			r.isLeading.Store(true)
			<-term.Done()
			r.isLeading.Store(false)
			leaders.Add(-1)
			return nil
		}

		go func() {
			elector := newElector(r, identity)
			for ctx.Err() == nil {
				if err := run(elector, ctx, lead); err != nil {
					t.Error(err)
				}
			}
		}()
		synctest.Wait()
		return r
	}
	expect := func(after time.Duration, leader *replica, holder string, transitions int32) {
		t.Helper()
		time.Sleep(after)
		lease, err := newElector(client, "").readLease(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		spec := lease.Spec
		if !leader.isLeading.Load() || *spec.HolderIdentity != holder || *spec.LeaseTransitions != transitions {
			t.Fatalf("want %s to lead after %d transitions; the Lease is %v", holder, transitions, &spec)
		}
		if *spec.LeaseDurationSeconds != 15 || time.Since(spec.RenewTime.Time) > retryPeriod+time.Millisecond {
			t.Fatalf("wrong timings at %v: %v", time.Now(), &spec)
		}
	}

	a := start("a", runA)
	b := start("b", runB)
	expect(time.Minute, a, "a", 0)

	a.isCut.Store(true)
	time.Sleep(renewDeadline / 2)
	if !a.isLeading.Load() {
		t.Error("a short outage ended the term")
	}
	a.isCut.Store(false)
	expect(time.Minute, a, "a", 0)

	a.isCut.Store(true)
	expect(leaseDuration+2*longestRetry, b, "b", 1)
	a.isCut.Store(false)
	expect(time.Minute, b, "b", 1)

	b.stop()
	expect(longestRetry, a, "a", 2)
}

func TestHandovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { checkHandovers(t, (*Elector).RunTerm, (*Elector).RunTerm) })
}

func TestSlowShutdownKeepsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := startRegistry(t)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()

		err := newElector(client, "a").RunTerm(ctx, func(context.Context) error {
			stop()
			waiting, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return newElector(client, "b").RunTerm(waiting, func(context.Context) error { return errors.New("b leads while a shuts down") })
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestLostLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newElector(startRegistry(t), "a")
		err := e.RunTerm(t.Context(), func(term context.Context) error {
			lease, err := e.readLease(term)
			if err != nil {
				return err
			}
			if err := e.writeLease(term, lease, "b", time.Hour); err != nil {
				return err
			}

			time.Sleep(retryPeriod + time.Second)
			if term.Err() == nil || e.CheckHealth() != nil {
				t.Errorf("after the loss: term %v, health %v", term.Err(), e.CheckHealth())
			}

			time.Sleep(2 * leaseDuration)
			if e.CheckHealth() == nil {
				t.Error("a leader that does not stop is healthy")
			}
			return nil
		})
		if err := errors.Join(err, e.CheckHealth()); err != nil {
			t.Fatal(err)
		}

		if lease, err := e.readLease(t.Context()); err != nil || *lease.Spec.HolderIdentity != "b" {
			t.Errorf("the successor's Lease is now %v, %v", lease, err)
		}
	})
}
