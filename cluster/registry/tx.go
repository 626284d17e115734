package registry

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/custom"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

// attempts bounds how often a write is worked out anew because others were
// faster. Each failed attempt means that somebody else made progress.
const attempts = 100

// patience is how many attempts are made beside everybody else's. A write that
// was overtaken as often waits for its turn: of many that change one object,
// such as a quota, none is unlucky for ever.
const patience = 3

// tx works out one command: a snapshot, and over it what the operations so far
// have staged, so that later operations see earlier ones.
type tx struct {
	r      *Registry
	u      User
	snap   store.Snapshot
	now    time.Time
	staged map[object.Key]*staged
	order  []object.Key
	// orderByKind holds the same keys as order.
	orderByKind map[groupKind][]object.Key
	// relied holds objects that must not have changed although they are not
	// written: the namespaces of new objects.
	relied map[object.Key]uint64
	// kinds are the custom kinds; they are out of date if stagedCRD is set.
	kinds     *custom.Set
	stagedCRD bool
	// warnings are for the client of the present operation.
	warnings []string
	// keptSizes are the warnings of keepGrownSize.
	keptSizes []string
	// outlook is made when it is first asked, with everything staged.
	outlook *access.Outlook
	dryRun  bool
	// attempts counts the open savepoints, and overwrites is their undo log.
	attempts   int
	overwrites []overwrite
	// lastOrphaning is for continueWorkload.
	lastOrphaning *orphaning
}

type groupKind struct{ group, kind string }

type staged struct {
	live object.Object // in the snapshot; zero when absent
	next object.Object // without resourceVersion; zero when deleted
}

func (c *Client) begin() *tx {
	r := c.r
	return &tx{
		r: r, u: c.u, snap: r.o.Store.View(), now: r.o.Now().UTC().Truncate(time.Second),
		staged: map[object.Key]*staged{}, orderByKind: map[groupKind][]object.Key{}, relied: map[object.Key]uint64{},
	}
}

// get returns the object as the next operation sees it.
func (t *tx) get(k object.Key) (object.Object, bool) {
	if s, ok := t.staged[k]; ok {
		return s.next, !s.next.IsZero()
	}
	return t.snap.Get(k)
}

// revision returns the revision of the snapshot's object, 0 when it is not in
// the snapshot.
func (t *tx) revision(k object.Key) uint64 {
	if o, ok := t.snap.Get(k); ok {
		return revisionOf(o)
	}
	return 0
}

// each yields the objects as the next operation sees them, in no set order.
func (t *tx) each(group, kind, namespace string) iter.Seq[object.Object] {
	return func(yield func(object.Object) bool) {
		for o := range t.snap.List(group, kind, namespace) {
			if _, ok := t.staged[o.Key()]; !ok && !yield(o) {
				return
			}
		}
		t.eachStaged(group, kind, namespace)(yield)
	}
}

// eachStaged yields the staged objects that are not removed.
func (t *tx) eachStaged(group, kind, namespace string) iter.Seq[object.Object] {
	return func(yield func(object.Object) bool) {
		for _, k := range t.orderByKind[groupKind{group, kind}] {
			s := t.staged[k]
			if (namespace == "" || k.Namespace == namespace) && !s.next.IsZero() && !yield(s.next) {
				return
			}
		}
	}
}

// stage makes next the object named k; a zero next removes it.
func (t *tx) stage(k object.Key, next object.Object) {
	s, ok := t.staged[k]
	if !ok {
		live, _ := t.snap.Get(k)
		s = &staged{live: live}
		t.staged[k] = s
		t.order = append(t.order, k)
		kind := groupKind{k.Group, k.Kind}
		t.orderByKind[kind] = append(t.orderByKind[kind], k)
	}
	if t.attempts > 0 {
		t.overwrites = append(t.overwrites, overwrite{s, s.next})
	}
	s.next = next
	if isDefinition(k.Group, k.Kind) {
		t.stagedCRD = true
	}
}

// command returns what differs from the snapshot. Objects staged as they
// already are cause no mutation.
func (t *tx) command() store.Command {
	var c store.Command
	for _, k := range t.order {
		s := t.staged[k]
		m := store.Mutation{Key: k}
		switch {
		case s.live.IsZero() && s.next.IsZero():
			continue
		case s.live.IsZero():
			m.Object, m.ExpectAbsent = s.next.JSON(), true
		case s.next.IsZero():
			m.Delete, m.ExpectRevision = true, revisionOf(s.live)
		default:
			if slices.Equal(bare(s.live), s.next.JSON()) {
				continue
			}
			m.Object, m.ExpectRevision = s.next.JSON(), revisionOf(s.live)
		}
		c.Mutations = append(c.Mutations, m)
	}
	if len(c.Mutations) == 0 {
		return c
	}
	for k, revision := range t.relied {
		if _, written := t.staged[k]; !written {
			c.Mutations = append(c.Mutations, store.Mutation{Key: k, ExpectRevision: revision})
		}
	}
	return c
}

// outcome is what one operation came to.
type outcome struct {
	key      object.Key
	object   object.Object // last state when removed
	removed  bool
	created  bool
	warnings []string
	// provisioned is api.TransactionResult.Provisioned, in the first outcome.
	provisioned []object.Object
	// missingApprovals is api.TransactionResult.MissingApprovals, in the first outcome.
	missingApprovals []api.MissingApproval
}

// op is one operation of a write. It may run several times, each time on a new
// tx, and must not keep anything between.
type op func(t *tx) (outcome, error)

// commit runs ops and proposes their result until the store accepts it. The
// errors are one per op; refused says whether there is any.
func (c *Client) commit(ctx context.Context, ops []op, dryRun bool) (outs []outcome, revision uint64, errs []error) {
	for attempt := range attempts {
		if err := ctx.Err(); err != nil {
			return nil, 0, []error{contextError(err)}
		}
		if attempt == patience {
			select {
			case c.r.turn <- struct{}{}:
				defer func() { <-c.r.turn }()
			case <-ctx.Done():
				continue
			}
		}
		t := c.begin()
		t.dryRun = dryRun
		outs, errs = t.run(ops)
		if errs != nil {
			return nil, 0, errs
		}
		cmd := t.command()
		if err := checkSize(cmd); err != nil {
			return nil, 0, []error{err}
		}
		revision = t.snap.Revision()
		if dryRun || len(cmd.Mutations) == 0 {
			return t.finish(outs, 0), revision, nil
		}
		res, err := c.r.o.Proposer.Propose(ctx, cmd)
		if err != nil {
			return nil, 0, []error{proposeError(ctx, err)}
		}
		if len(res.Failed) == 0 {
			c.r.moments.note(t.now, res.Revision)
			c.r.pages.expire(t.now)
			return t.finish(outs, res.Revision), res.Revision, nil
		}
		c.r.o.Logger.Debug("write conflict", "attempt", attempt, "key", cmd.Mutations[res.Failed[0]].Key.String())
		pause(ctx, attempt)
	}
	return nil, 0, []error{apierrors.NewConflict(anyResource, "", fmt.Errorf("write conflict after %d attempts; please try again", attempts))}
}

// checkSize rejects a command that the store would not take, in a dry run too.
func checkSize(cmd store.Command) error {
	if size := cmd.Size(); size > store.MaxTransactionSize {
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the transaction writes %d bytes, and the limit is %d MiB; split the release", size, store.MaxTransactionSize>>20))
	}
	if n := len(cmd.Mutations); n > store.MaxMutations {
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the transaction touches %d objects, and the limit is %d; split the release", n, store.MaxMutations))
	}
	return nil
}

// run returns an error slice as long as ops when any op was refused.
func (t *tx) run(ops []op) ([]outcome, []error) {
	outs, errs := make([]outcome, len(ops)), make([]error, len(ops))
	refused := false
	for i, f := range ops {
		t.warnings = nil
		outs[i], errs[i] = f(t)
		outs[i].warnings = t.warnings
		refused = refused || errs[i] != nil
	}
	if !refused {
		t.provisionAll(outs, errs)
		t.claimHosts(outs, errs)
	}
	if err := t.recordConsent(outs); err != nil {
		errs[0] = err
		return nil, errs
	}
	for i, o := range outs {
		if errs[i] == nil {
			errs[i] = t.dependency(o)
			outs[i].warnings = slices.Concat(outs[i].warnings, t.atOdds(o), t.warnAboutOffer(o))
		}
		if errs[i] == nil {
			errs[i] = t.escalation(o)
		}
		if errs[i] == nil {
			errs[i] = t.checkProtocol(o)
		}
		refused = refused || errs[i] != nil
	}
	if !refused {
		t.statuses(outs, errs)
		refused = slices.ContainsFunc(errs, func(err error) bool { return err != nil })
	}
	if refused {
		return nil, errs
	}
	for i := range outs {
		if errs[i] = t.completeInventory(&outs[i]); errs[i] != nil {
			return nil, errs
		}
	}
	t.markRevokedAddresses()
	if t.dryRun && len(outs) > 0 {
		outs[0].provisioned = t.listProvisionedWorkloads(outs)
		outs[0].missingApprovals = t.listMissingApprovals(outs)
	}
	return outs, nil
}

// finish gives the outcomes' objects their resourceVersion: revision for what
// was written, what it was for the rest. revision 0 is for dry runs.
func (t *tx) finish(outs []outcome, revision uint64) []outcome {
	now := t.r.o.Store.View()
	for i := range outs {
		o := &outs[i]
		s, ok := t.staged[o.key]
		if !ok || o.object.IsZero() {
			continue
		}
		if o.object == s.next {
			if written, ok := now.Written(o.key, revision); ok {
				o.object = written // the store has the same already
				continue
			}
		}
		rev := revision
		if revision == 0 || !o.removed && !s.live.IsZero() && slices.Equal(bare(s.live), o.object.JSON()) {
			rev = revisionOf(s.live)
		}
		o.object = o.object.Versioned(rev)
	}
	return outs
}

// pause waits a little, so that the same writers do not collide again.
func pause(ctx context.Context, attempt int) {
	if attempt < 2 {
		return
	}
	limit := time.Millisecond << min(attempt, 5)
	timer := time.NewTimer(rand.N(limit))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

func revisionOf(o object.Object) uint64 {
	if o.IsZero() {
		return 0
	}
	n, _ := strconv.ParseUint(o.Meta().ResourceVersion, 10, 64)
	return n
}

// bare is the document as it was staged, without resourceVersion.
func bare(o object.Object) []byte { return o.Versioned(0).JSON() }

// metadata returns the tree's metadata, making it where it is missing.
func metadata(tree map[string]any) map[string]any { return child(tree, "metadata") }

// child returns the object under name, making it where it is missing.
func child(tree map[string]any, name string) map[string]any {
	m, ok := tree[name].(map[string]any)
	if !ok {
		m = map[string]any{}
		tree[name] = m
	}
	return m
}
