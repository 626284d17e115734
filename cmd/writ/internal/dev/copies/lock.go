package copies

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/election"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

const (
	leaseName = "writ-copy"
	// expiryWait is enough for the Lease of a killed client to expire.
	expiryWait = 25 * time.Second
)

var errRemoved = errors.New("the copy has been removed; run the command again for a new copy")

// busyError says who holds the lock of a copy.
type busyError struct {
	id     Identity
	holder string
}

func (e *busyError) Error() string {
	return fmt.Sprintf("the %s is in use by %s; stop that command, such as a running 'writ up', or wait for it", e.id, terminal.Sanitize(e.holder))
}

// Lock lets one command at a time change a copy. It is a Lease in the copy's namespace. After
// an outage or a laptop's sleep it is acquired again, unless another command has taken it.
type Lock struct {
	// IsNew says that Claim has created the copy.
	IsNew bool

	mark *Mark
	// lost ends with the reason if another command has the lock, or has removed the copy.
	lost    context.Context
	release func()
}

// acquireLock waits for up to patience. If that is zero, it waits only for a holder that may have
// been killed. It returns errRemoved if the mark goes meanwhile.
func acquireLock(ctx context.Context, ui *terminal.Printer, c api.Client, m *Mark, patience time.Duration) (*Lock, error) {
	if m.IsGuest {
		createGuestLease(ctx, c, m)
	}

	w := &lockWaiter{ui: ui, client: c, mark: m, identity: describeProcess(), deadline: time.Now().Add(cmp.Or(patience, expiryWait)), awaitsLiveHolder: patience > 0}
	holding, stop := context.WithCancel(context.WithoutCancel(ctx)) // the clean-up after Ctrl-C needs the lock
	elector := &election.Elector{
		Client: c, Logger: slog.New(slog.DiscardHandler), Namespace: m.Namespace, Name: leaseName, Identity: w.identity,
		KeepWaiting: func(lease coordinationv1.LeaseSpec, err error) error { return w.keepWaiting(holding, lease, err) },
	}

	lost, lose := context.WithCancelCause(context.WithoutCancel(ctx))
	acquired := make(chan struct{})
	var keeper sync.WaitGroup
	keeper.Go(func() {
		var err error
		for err == nil && holding.Err() == nil {
			err = elector.RunTerm(holding, func(term context.Context) error {
				if !w.hasHeld {
					w.hasHeld = true
					close(acquired)
				}
				<-term.Done()
				return nil
			})
		}
		lose(err)
	})

	l := &Lock{mark: m, lost: lost, release: sync.OnceFunc(func() {
		stop()
		keeper.Wait()
		if m.IsGuest {
			deleteGuestLease(context.WithoutCancel(ctx), c, m)
		}
	})}
	select {
	case <-acquired:
		return l, nil
	case <-lost.Done():
		l.Release()
		return nil, context.Cause(lost)
	case <-ctx.Done():
		l.Release()
		return nil, ctx.Err()
	}
}

// createGuestLease makes the mark the owner of the Lease, so that the cluster deletes the Lease
// if a removal is killed before deleteGuestLease. The elector reports any failure.
func createGuestLease(ctx context.Context, c api.Client, m *Mark) {
	owner := metav1.OwnerReference{APIVersion: api.ConfigMap.APIVersion(), Kind: api.ConfigMap.Kind, Name: markName, UID: types.UID(m.uid)}
	meta := metav1.ObjectMeta{Namespace: m.Namespace, Name: leaseName, OwnerReferences: []metav1.OwnerReference{owner}}
	if lease, err := api.Encode(api.Lease, &coordinationv1.Lease{ObjectMeta: meta}); err == nil {
		_, _ = c.Create(ctx, lease)
	}
}

// deleteGuestLease deletes a released Lease if the namespace no longer has a guest.
func deleteGuestLease(ctx context.Context, c api.Client, m *Mark) {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()

	if _, err := c.Get(ctx, m.getHolderKey()); apierrors.IsNotFound(err) {
		_ = c.Delete(ctx, api.Lease.Key(m.Namespace, leaseName), "") // the cluster may have been faster
	}
}

func describeProcess() string {
	machine, _ := os.Hostname() // it only helps to find the process
	return fmt.Sprintf("%s on %s (process %d, %.6s)", host.UserName(), machine, os.Getpid(), rand.Text())
}

// Release lets the next command proceed.
func (l *Lock) Release() { l.release() }

// Hold calls work with a context that also ends if the lock is lost. It then returns why.
func (l *Lock) Hold(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.lost, cancel)()

	err := work(ctx)
	if l.IsLost() {
		return context.Cause(l.lost)
	}
	return err
}

// IsLost reports whether the copy is now another command's, or gone.
func (l *Lock) IsLost() bool { return l.lost.Err() != nil }

// lockWaiter decides how long to wait for a Lease.
type lockWaiter struct {
	ui       *terminal.Printer
	client   api.Client
	mark     *Mark
	identity string
	deadline time.Time

	awaitsLiveHolder, hasHeld bool
	// firstSeen is the Lease at the first attempt that found a holder.
	firstSeen *coordinationv1.LeaseSpec
}

func (w *lockWaiter) keepWaiting(ctx context.Context, lease coordinationv1.LeaseSpec, err error) error {
	if err != nil {
		return w.classifyFailure(ctx, err)
	}
	holder := ptr.Deref(lease.HolderIdentity, "")
	if holder == "" || holder == w.identity {
		return nil // after a write conflict, the next attempt shows who has it
	}

	isAlive := w.firstSeen != nil && !w.firstSeen.RenewTime.Equal(lease.RenewTime)
	if w.hasHeld || isAlive && !w.awaitsLiveHolder || time.Now().After(w.deadline) {
		return &busyError{w.mark.Identity, holder}
	}

	if w.firstSeen == nil {
		w.firstSeen = &lease
		w.ui.Step("waiting", "for %s, which is using the copy, or was killed in the last 15 seconds", terminal.Sanitize(holder))
	}
	return nil
}

func (w *lockWaiter) classifyFailure(ctx context.Context, err error) error {
	live, readErr := w.client.Get(ctx, w.mark.getHolderKey())
	isReplaced := readErr == nil && (live.Meta().UID != w.mark.uid || live.Meta().DeletionTimestamp != "")
	switch {
	case isReplaced || apierrors.IsNotFound(readErr):
		return errRemoved
	case w.hasHeld:
		return nil
	case apierrors.IsForbidden(err):
		return newError(rightsHint, "lock the %s: %v", w.mark.Identity, err)
	case time.Now().After(w.deadline):
		return fmt.Errorf("lock the %s: %w", w.mark.Identity, err)
	}
	return nil
}
