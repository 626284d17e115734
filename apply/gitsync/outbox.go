package gitsync

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/notify"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// A pass only queues its result. Each receiver has a goroutine of its own while it has
// messages, so none delays a sync or another receiver. The status records what was
// delivered, which keeps a restart from repeating it.

const (
	// maxQueued bounds the messages for one receiver; the oldest are dropped.
	maxQueued = 16
	// maxAttempts, with a delay that doubles from one second, lasts about eight minutes.
	maxAttempts = 10
	// After FlushNotifications, fewer attempts and only short delays are left.
	flushAttempts, maxFlushDelay = 3, 10 * time.Second
)

// outbox has the receivers of one Source.
type outbox struct {
	loop   *Loop
	env    controller.Env
	source object.Object
	uid    types.UID

	// writing is held from reading the deliveries until the status has them.
	writing sync.Mutex

	mu sync.Mutex // guards all below, and the fields of the receivers
	// client has the rights of the Source. It is nil if those are unavailable.
	client    api.Client
	receivers []*receiver
}

type receiver struct {
	spec api.SourceNotification
	// delivery is about the newest message.
	delivery api.SourceDelivery
	queue    []notify.Message
	// posted is signaled when a message joins the queue.
	posted chan struct{}
	// stop is set while the goroutine runs.
	stop context.CancelFunc
	// refused says that the newest message is sent again only on request.
	refused bool
}

// ValidateNotifyHosts checks the entries of Options.NotifyHosts.
func ValidateNotifyHosts(entries ...string) error {
	_, err := notify.ParseHosts(entries)
	return err
}

// FlushNotifications waits until the results of Sync are delivered, or have failed a
// few times. The Loop makes no more attempts than that afterwards.
func (l *Loop) FlushNotifications() {
	l.flush()
	l.senders.Wait()
}

// openOutbox returns the outbox of a Source, with the receivers of its spec.
func (l *Loop) openOutbox(env controller.Env, o object.Object, s *api.Source) *outbox {
	m := l.memory(o.Key())
	l.mu.Lock()
	if m.outbox == nil || m.outbox.uid != s.UID {
		m.outbox.close()
		m.outbox = &outbox{loop: l, env: env, source: o, uid: s.UID}
	}
	b := m.outbox
	l.mu.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	old := b.receivers
	b.receivers = nil
	for _, spec := range s.Spec.Notifications {
		digest := fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q %q", s.Spec.Repo, spec.Type, spec.SecretRef.Name, spec.APIURL, spec.Repository, spec.Context)))
		r := &receiver{spec: spec, posted: make(chan struct{}, 1), delivery: api.SourceDelivery{Type: spec.Type, Secret: spec.SecretRef.Name, Digest: digest}}
		if i := slices.IndexFunc(old, func(r *receiver) bool { return r.delivery.Digest == digest }); i >= 0 {
			r = old[i]
			old = slices.Delete(old, i, i+1)
		} else if i := slices.IndexFunc(s.Status.Notifications, func(d api.SourceDelivery) bool { return d.Digest == digest }); i >= 0 {
			r.delivery = s.Status.Notifications[i]
		}
		b.receivers = append(b.receivers, r)
	}
	stopReceivers(old)
	return b
}

// close drops what is queued. b may be nil.
func (b *outbox) close() {
	if b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		stopReceivers(b.receivers)
	}
}

func stopReceivers(all []*receiver) {
	for _, r := range all {
		if r.stop != nil {
			r.stop()
		}
	}
}

// post queues a message for the receivers to which it is news, and sends it until ctx
// ends. With retry, one that was refused is sent again.
func (b *outbox) post(ctx context.Context, c api.Client, m notify.Message, retry bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.client = c
	for _, r := range b.receivers {
		if !r.accepts(m, retry) {
			continue
		}
		m.Context = cmp.Or(r.spec.Context, "writ/"+m.Namespace+"/"+m.Source)
		r.queueSuperseded(m)
		r.delivery.Revision, r.delivery.State, r.delivery.Delivered, r.refused = m.Revision, m.State, false, false
		r.queue = append(r.queue, m)
		for len(r.queue) > maxQueued {
			b.env.Logger.Warn("notification dropped", logSource, b.source.Key().String(), "type", r.spec.Type, "commit", r.queue[1].Revision)
			r.queue = slices.Delete(r.queue, 1, 2) // the first is being sent
		}
		select {
		case r.posted <- struct{}{}:
		default:
		}
		if r.stop == nil {
			ctx, stop := context.WithCancel(ctx)
			r.stop = stop
			b.loop.senders.Go(func() {
				defer stop()
				b.drain(ctx, r)
			})
		}
	}
}

// queueSuperseded ends the commit status that would stay pending once next is sent.
func (r *receiver) queueSuperseded(next notify.Message) {
	last := git.ParseCommit(r.delivery.Revision)
	isOpen := r.delivery.State == notify.Pending || r.delivery.State == notify.Waiting
	if !isOpen || last.ID == next.Commit || !notify.IsCommitStatus(r.spec) {
		return
	}

	final := next
	final.Revision = r.delivery.Revision
	final.Commit = last.ID
	final.Ref = last.Ref
	final.State = notify.Superseded
	final.Text = fmt.Sprintf("superseded by %.12s", next.Commit)
	r.queue = append(r.queue, final)
}

// accepts reports whether a message is news. A commit that has a result does not become
// pending again, as it would for each retry, restarted pod or drift correction.
func (r *receiver) accepts(m notify.Message, retry bool) bool {
	switch d := r.delivery; {
	case m.Commit == "" && notify.IsCommitStatus(r.spec):
		return false
	case d.Revision != m.Revision:
		return true
	case d.State == m.State:
		return !d.Delivered && len(r.queue) == 0 && (!r.refused || retry)
	default:
		return m.State != notify.Pending || d.State != notify.Success && d.State != notify.Failure
	}
}

func (b *outbox) hasNewer(r *receiver) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(r.queue) > 1
}

// reportDropped records a message that is given up, because the status has only the newest.
func (b *outbox) reportDropped(ctx context.Context, r *receiver, m notify.Message) {
	b.env.Logger.Warn("notification dropped", logSource, b.source.Key().String(), "type", r.spec.Type, "commit", m.Revision)
	b.env.Record(ctx, component, b.source, corev1.EventTypeWarning, "NotificationDropped",
		fmt.Sprintf("%s: %s of %s was not delivered, and a newer result is sent instead", r.spec.Type, m.State, cmp.Or(m.Revision, "the Source")))
}

// drain sends a receiver's messages in order.
func (b *outbox) drain(ctx context.Context, r *receiver) {
	for attempt, more := 1, true; more; attempt++ {
		b.mu.Lock()
		m, c := r.queue[0], b.client
		b.mu.Unlock()
		err := b.send(ctx, c, r.spec, m)
		delay, again := b.loop.chooseDelay(err, attempt)
		if again && b.record(ctx, r, m, err, false) && b.pause(ctx, r, err, delay, attempt) {
			continue
		}
		if err != nil && ctx.Err() == nil && b.hasNewer(r) {
			b.reportDropped(ctx, r, m)
		}
		attempt, more = 0, b.record(ctx, r, m, err, true)
	}
}

func (b *outbox) send(ctx context.Context, c api.Client, spec api.SourceNotification, m notify.Message) error {
	if c == nil {
		return errors.New("the Source has no identity to read its Secret with (fix: see the Ready condition)")
	}
	s, err := secretOf(ctx, c, m.Namespace, spec.SecretRef.Name)
	if err != nil {
		return fmt.Errorf("%w (fix: create it, and let the Source's identity get it)", err)
	}
	return notify.Send(ctx, b.loop.notifyHosts, notify.Receiver{SourceNotification: spec, Secret: s.Data}, m)
}

// chooseDelay returns when to make another attempt, if at all.
func (l *Loop) chooseDelay(err error, attempt int) (delay time.Duration, again bool) {
	e, ok := errors.AsType[*notify.Error](err)
	if !ok || !e.Temporary || attempt >= maxAttempts {
		return 0, false
	}
	return *cmp.Or(e.RetryAfter, new(time.Second<<(attempt-1))), true
}

// pause waits for the next attempt, and reports whether to make it. Retries never delay
// a newer message, unless the server has asked to wait.
func (b *outbox) pause(ctx context.Context, r *receiver, err error, delay time.Duration, attempt int) bool {
	e, ok := errors.AsType[*notify.Error](err)
	yields := !ok || e.RetryAfter == nil
	due, flushing := time.After(delay), b.loop.flushing
	for !yields || !b.hasNewer(r) {
		select {
		case <-due:
			return true
		case <-ctx.Done():
			return false
		case <-r.posted:
		case <-flushing:
			if flushing = nil; attempt >= flushAttempts || delay > maxFlushDelay {
				return false
			}
		}
	}
	return false
}

// record stores the result of an attempt, and reports whether there is more to send.
func (b *outbox) record(ctx context.Context, r *receiver, m notify.Message, err error, isLast bool) (more bool) {
	b.mu.Lock()
	before := r.delivery
	if ctx.Err() != nil {
		r.queue = nil
	} else if r.delivery.Error = ""; err != nil {
		r.delivery.Error = err.Error()
	}
	if isLast && len(r.queue) > 0 {
		if r.queue = r.queue[1:]; len(r.queue) == 0 {
			// A mistake in the settings costs no request, so each pass checks for it again.
			r.delivery.Delivered, r.refused = err == nil, errors.As(err, new(*notify.Error))
		}
	}
	if more = len(r.queue) > 0; !more && isLast {
		r.stop = nil
	}
	after := r.delivery
	b.mu.Unlock()
	if after == before {
		return more
	}
	if after.Error != "" && after.Error != before.Error {
		b.env.Logger.Warn("notification failed", logSource, b.source.Key().String(), "type", after.Type, "commit", m.Revision, "error", after.Error)
		b.env.Record(ctx, component, b.source, corev1.EventTypeWarning, "NotificationFailed", after.Type+": "+after.Error)
	}
	if err := b.writeDeliveries(ctx); err != nil && ctx.Err() == nil && !apierrors.IsNotFound(err) { // the next pass writes them too
		b.env.Logger.Warn("cannot record a notification", logSource, b.source.Key().String(), "error", err)
	}
	return more
}

func (b *outbox) listDeliveries() (all []api.SourceDelivery) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.receivers {
		all = append(all, r.delivery)
	}
	return all
}

// writeDeliveries updates status.notifications and nothing else.
func (b *outbox) writeDeliveries(ctx context.Context) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	live, err := b.env.Client.Get(ctx, b.source.Key())
	if err != nil {
		return err
	}
	s, err := api.Decode[api.Source](live)
	if err != nil || s.UID != b.uid {
		return err
	}
	status := s.Status
	status.Notifications = b.listDeliveries()
	_, err = b.loop.storeStatus(ctx, b.env.Client, live, status)
	return err
}
