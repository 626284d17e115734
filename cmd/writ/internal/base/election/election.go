// Package election elects one of several replicas with a Lease.
//
// It reads and writes the Lease as client-go's leaderelection does, so replicas of both
// kinds can compete during an upgrade. That package is not used because it imports a
// client for every Kubernetes API, which adds a third to the build time.
package election

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
)

// A leader stops at most retryPeriod + renewDeadline after its last renewal began.
// That must be less than leaseDuration, after which another replica takes over.
const (
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second
	retryJitter   = 1.2
)

var errHeld = errors.New("another replica holds the Lease")

// Elector is one candidate. All exported fields but KeepWaiting are required.
type Elector struct {
	Client api.Client
	Logger *slog.Logger
	// Namespace and Name are those of the Lease.
	Namespace, Name string
	// Identity is unique among the candidates.
	Identity string
	// KeepWaiting is called after each failed attempt to acquire the Lease, with the Lease as
	// last read, or with the error of a request. If it returns an error, RunTerm returns that.
	KeepWaiting func(lease coordinationv1.LeaseSpec, err error) error

	// A Lease expires by the local clock, counted from when a change was last observed.
	// The times in the Lease come from another machine's clock.
	observed   coordinationv1.LeaseSpec
	observedAt time.Time
	// renewedAt is when the last successful write began, or nil outside of a term.
	renewedAt atomic.Pointer[time.Time]
}

// RunTerm waits for the Lease and calls lead, whose context ends with ctx or when the
// Lease is lost. The Lease is renewed until lead has returned, and is then released.
func (e *Elector) RunTerm(ctx context.Context, lead func(context.Context) error) error {
	if isAcquired, err := e.awaitLease(ctx); !isAcquired {
		return err
	}

	e.Logger.Info("became leader", "lease", e.formatName())
	term, endTerm := context.WithCancel(ctx)
	renewal, stopRenewal := context.WithCancel(context.WithoutCancel(ctx))
	var renewing sync.WaitGroup
	renewing.Go(func() {
		defer endTerm()
		e.keepLease(renewal)
	})

	leadErr := lead(term)
	stopRenewal()
	renewing.Wait()
	e.renewedAt.Store(nil)
	e.Logger.Info("stopped leading", "lease", e.formatName())

	if err := e.releaseLease(context.WithoutCancel(ctx)); err != nil {
		e.Logger.Warn("cannot release the Lease; it will expire", "lease", e.formatName(), "error", err)
	}
	return leadErr
}

// CheckHealth fails if lead is still running long after the Lease has expired.
func (e *Elector) CheckHealth() error {
	if at := e.renewedAt.Load(); at != nil && time.Since(*at) > 2*leaseDuration {
		return fmt.Errorf("still leading, although the Lease %s has expired", e.formatName())
	}
	return nil
}

func (e *Elector) formatName() string { return e.Namespace + "/" + e.Name }

// awaitLease reports whether the Lease was acquired before ctx ended.
func (e *Elector) awaitLease(ctx context.Context) (bool, error) {
	for {
		attempt, cancel := context.WithTimeout(ctx, renewDeadline)
		err := e.claimLease(attempt)
		cancel()
		if err == nil {
			return true, nil
		}

		isContended := errors.Is(err, errHeld) || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err)
		if !isContended && ctx.Err() == nil {
			e.Logger.Warn("cannot acquire the Lease", "lease", e.formatName(), "error", err)
		}

		if e.KeepWaiting != nil && ctx.Err() == nil {
			if isContended {
				err = nil
			}
			if err := e.KeepWaiting(e.observed, err); err != nil {
				return false, err
			}
		}

		if !sleep.For(ctx, wait.Jitter(retryPeriod, retryJitter)) {
			return false, nil
		}
	}
}

// keepLease renews the Lease until it is lost or ctx ends.
func (e *Elector) keepLease(ctx context.Context) {
	for {
		remaining := retryPeriod + renewDeadline - time.Since(*e.renewedAt.Load())
		err := wait.PollUntilContextTimeout(ctx, retryPeriod, remaining, false, func(attempt context.Context) (bool, error) {
			err := e.claimLease(attempt)
			if err != nil && ctx.Err() == nil {
				e.Logger.Warn("cannot renew the Lease", "lease", e.formatName(), "error", err)
			}
			if errors.Is(err, errHeld) {
				return false, err
			}
			return err == nil, nil
		})
		if err != nil {
			return
		}
	}
}

// claimLease makes one attempt to acquire or renew the Lease.
func (e *Elector) claimLease(ctx context.Context) error {
	began := time.Now()
	lease, err := e.readLease(ctx)
	if err != nil {
		return err
	}

	if !equality.Semantic.DeepEqual(lease.Spec, e.observed) {
		e.observed = lease.Spec
		e.observedAt = time.Now()
	}

	if holder := ptr.Deref(lease.Spec.HolderIdentity, ""); holder != e.Identity {
		duration := time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0)) * time.Second
		if holder != "" && began.Sub(e.observedAt) < duration {
			return errHeld
		}

		transitions := ptr.Deref(lease.Spec.LeaseTransitions, 0)
		if lease.ResourceVersion != "" {
			transitions++
		}
		lease.Spec.LeaseTransitions = &transitions
		lease.Spec.AcquireTime = new(metav1.NewMicroTime(began))
	}

	if err := e.writeLease(ctx, lease, e.Identity, leaseDuration); err != nil {
		return err
	}
	e.renewedAt.Store(&began)
	return nil
}

// releaseLease lets another replica take over at once, unless one already has.
func (e *Elector) releaseLease(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, renewDeadline)
	defer cancel()

	for {
		lease, err := e.readLease(ctx)
		if err != nil || ptr.Deref(lease.Spec.HolderIdentity, "") != e.Identity {
			return err
		}

		// A canceled renewal may still commit, and cause a conflict.
		lease.Spec.AcquireTime = new(metav1.NowMicro())
		if err := e.writeLease(ctx, lease, "", time.Second); !apierrors.IsConflict(err) {
			return err
		}
	}
}

// readLease returns a copy of the Lease, or a new one if there is none.
func (e *Elector) readLease(ctx context.Context) (*coordinationv1.Lease, error) {
	o, err := e.Client.Get(ctx, api.Lease.Key(e.Namespace, e.Name))
	if apierrors.IsNotFound(err) {
		return &coordinationv1.Lease{Namespace: e.Namespace, Name: e.Name}, nil
	}
	if err != nil {
		return nil, err
	}

	lease, err := api.Decode[coordinationv1.Lease](o)
	return lease.DeepCopy(), err
}

// writeLease fails if the Lease has changed since it was read.
func (e *Elector) writeLease(ctx context.Context, lease *coordinationv1.Lease, holder string, duration time.Duration) error {
	lease.Spec.HolderIdentity = &holder
	lease.Spec.LeaseDurationSeconds = new(int32(duration / time.Second))
	lease.Spec.RenewTime = new(metav1.NowMicro())
	o, err := api.Encode(api.Lease, lease)
	if err != nil {
		return err
	}

	write := e.Client.Update
	if lease.ResourceVersion == "" {
		write = e.Client.Create
	}
	_, err = write(ctx, o)
	return err
}
