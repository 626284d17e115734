package copies

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/render/project"
)

// recordTimeout bounds the last step of an apply: reading the URLs and the new objects, and writing the mark.
const recordTimeout = 10 * time.Second

// Apply creates or updates a copy, and waits for it.
func Apply(ctx context.Context, f deploy.Connector, p *project.Project, r Request, o deploy.Options) error {
	c, err := Load(ctx, f, p, r)
	if err != nil {
		return err
	}
	defer c.Close()

	lock, err := c.Claim(ctx, o, o.Timeout)
	if err != nil {
		return err
	}
	defer lock.Release()

	return lock.Hold(ctx, func(ctx context.Context) error {
		if lock.IsNew && !o.Yes { // the user has confirmed the plan of Claim
			o.Yes, o.HidePlan = true, true
		}
		change, err := c.Begin(ctx, lock, o)
		if err != nil {
			return err
		}

		o.Yes, o.HidePlan = true, true
		if err := c.Record(ctx, lock, o, change.Apply(ctx, o)); err != nil {
			return err
		}
		c.printResult(lock.mark)
		return nil
	})
}

// Claim locks the copy, and first creates its mark if there is none. That follows a dry run
// and its confirmation, so that a copy which cannot be applied leaves nothing. patience is that
// of acquireLock.
func (c *Copy) Claim(ctx context.Context, o deploy.Options, patience time.Duration) (*Lock, error) {
	m, err := c.awaitUsableMark(ctx, o.Timeout)
	if err != nil {
		return nil, err
	}
	if err := c.EnsureShared(ctx, !o.Yes); err != nil {
		return nil, err
	}

	for {
		isNew := false
		if m == nil {
			m, isNew, err = c.create(ctx, o)
			if err != nil {
				return nil, err
			}
		}

		lock, err := acquireLock(ctx, c.ui, c.Cluster.Direct, m, patience)
		if err == nil {
			lock.IsNew = isNew
			err = lock.refreshMark(ctx, c.Cluster)
		}
		if !errors.Is(err, errRemoved) {
			return lock, err
		}

		m, err = c.awaitUsableMark(ctx, o.Timeout)
		if err != nil {
			return nil, err
		}
	}
}

// refreshMark reads what the previous holder has left. After an error, the lock is released.
func (l *Lock) refreshMark(ctx context.Context, c *deploy.Cluster) error {
	m, err := readMark(ctx, c.Direct, l.mark.Identity)
	if err == nil && (m == nil || m.isDeleted || m.uid != l.mark.uid) {
		err = errRemoved
	}
	if err != nil {
		l.Release()
		return err
	}

	l.mark = m
	return nil
}

// awaitUsableMark is readMark, but waits for the end of a removal.
func (c *Copy) awaitUsableMark(ctx context.Context, timeout time.Duration) (*Mark, error) {
	m, err := readMark(ctx, c.Cluster.Direct, c.Identity)
	if err != nil || m == nil || !m.isDeleted {
		return m, err
	}

	c.ui.Step("waiting", "for the removal of the earlier copy to end")
	if err := awaitMarkDeletion(ctx, c.Cluster.Direct, m, timeout); err != nil {
		return nil, err
	}
	return readMark(ctx, c.Cluster.Direct, c.Identity)
}

// create returns isNew false if another push has been faster.
func (c *Copy) create(ctx context.Context, o deploy.Options) (_ *Mark, isNew bool, _ error) {
	preview, err := c.plan(ctx, o.Options, nil)
	if err != nil {
		if m, _ := readMark(ctx, c.Cluster.Direct, c.Identity); m != nil { // that has failed the plan
			return m, false, nil
		}
		return nil, false, err
	}

	o.HidePlan = o.Yes
	if err := preview.Confirm(o); err != nil {
		return nil, false, err
	}

	m := &Mark{Format: markFormat, Identity: c.Identity}
	c.renew(m)
	holder, err := encodeHolder(object.Object{}, m, c.holderLabels)
	if err != nil {
		return nil, false, err
	}
	_, err = c.Cluster.Direct.Create(ctx, holder)
	isNew = err == nil
	if !isNew && !apierrors.IsAlreadyExists(err) {
		return nil, false, explainMarkError("create", c.Identity, err)
	}

	m, err = readMark(ctx, c.Cluster.Direct, c.Identity)
	if m == nil && err == nil {
		err = errRemoved
	}
	return m, isNew, err
}

func (c *Copy) renew(m *Mark) {
	m.State = Unfinished
	m.By = host.UserName()
	m.Expires = time.Time{}
	if c.request.Lifetime > 0 {
		m.Expires = time.Now().Add(c.request.Lifetime).UTC().Truncate(time.Second)
	}
}

// Begin plans the locked copy, has the plan confirmed, and records that an apply is under way.
func (c *Copy) Begin(ctx context.Context, lock *Lock, o deploy.Options) (*deploy.Change, error) {
	if c.Identity != lock.mark.Identity {
		return nil, newError("stop the command, and run it again", "the project now describes the %s, not the %s", c.Identity, lock.mark.Identity)
	}

	if lock.mark.State == Removing {
		c.warnOnce("a removal of the copy did not finish, so its delete hooks may have run, and its data may be gone")
	}

	change, err := c.plan(ctx, o.Options, lock.mark)
	if err == nil {
		err = change.Confirm(o)
	}
	if err != nil {
		return nil, err
	}

	c.renew(lock.mark)
	return change, writeMark(ctx, c.Cluster.Direct, lock.mark, c.holderLabels)
}

// Record stores how an apply has ended, and returns its error or that of storing it.
func (c *Copy) Record(ctx context.Context, lock *Lock, o deploy.Options, outcome error) error {
	if ctx.Err() != nil { // the rollout continues, so the state stays unfinished
		return outcome
	}

	m := lock.mark
	switch {
	case outcome != nil:
		m.State = Failed
	case o.NoWait:
		m.State = NotAwaited
	default:
		m.State = Applied
	}

	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	var listErr error
	if outcome == nil {
		m.URLs, listErr = listURLs(ctx, c.Cluster, c.Rendered.Documents)
	}
	_, observeErr := m.observe(ctx, c.Cluster, c.expected)
	return errors.Join(outcome, listErr, observeErr, writeMark(ctx, c.Cluster.Direct, m, nil))
}

func (c *Copy) printResult(m *Mark) {
	for _, url := range m.URLs {
		c.ui.Step("open", "%s", url)
	}

	if m.Expires.IsZero() {
		c.ui.Step("expires", "never")
	} else {
		c.ui.Step("expires", "%s, unless it is applied again", m.Expires.Format("2006-01-02 15:04 MST"))
	}
}
