package apply_test

import (
	"context"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

// delaying loses the response to the first transaction, and delivers the
// transaction only after some more reads. It refuses repetitions.
type delaying struct {
	api.Client
	reads   int
	held    *api.Transaction
	deliver func(api.Transaction)
}

func (d *delaying) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	if t.DryRun {
		return d.Client.Transact(ctx, t)
	} else if d.held != nil {
		return nil, apierrors.NewTooManyRequests("busy", 0)
	}
	d.held = &t
	return nil, apierrors.NewServiceUnavailable("the leader was lost")
}

func (d *delaying) countRead() {
	if d.held != nil {
		if d.reads--; d.reads == 0 {
			d.deliver(*d.held)
		}
	}
}

func (d *delaying) Get(ctx context.Context, k object.Key) (object.Object, error) {
	d.countRead()
	return d.Client.Get(ctx, k)
}

func (d *delaying) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	d.countRead()
	return d.Client.List(ctx, k, o)
}

func TestLateCommit(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for name, test := range map[string]struct {
		commits bool
		others  []string
	}{"alone": {true, nil}, "followed": {true, []string{"2"}}, "beaten": {false, []string{"2"}}, "beaten twice": {false, []string{"2", "3"}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for reads := 1; reads <= 8; reads++ {
				w := newWorld(t)
				c := &delaying{Client: w.user, reads: reads, deliver: func(tx api.Transaction) {
					tx.DryRun = !test.commits
					if _, err := w.user.Transact(t.Context(), tx); err != nil {
						t.Error(err)
					}
					for _, value := range test.others {
						w.apply(bundle(t, configMap("a", "k", value)))
					}
				}}
				res, err := applyWithoutWait(t.Context(), c, w.plan(bundle(t, configMap("a", "k", "1"))), apply.CommitOptions{})
				if test.commits && (err != nil || res.Release != 1) || !test.commits && findStatus(err) != apply.Stale {
					t.Errorf("after %d reads: %+v, %v", reads, res, err)
				}
			}
		})
	}
}

// leaderless fails its first list.
type leaderless struct {
	api.Client
	elected bool
}

func (l *leaderless) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if !l.elected {
		l.elected = true
		return nil, apierrors.NewServiceUnavailable("no leader")
	}
	return l.Client.List(ctx, k, o)
}

func TestWaitBeginsDuringElection(t *testing.T) {
	w := newWorld(t)
	p := w.apply(bundle(t, configMap("a", "k", "1")))
	if err := await(t.Context(), &leaderless{Client: w.user}, p, func(apply.Progress) {}); err != nil {
		t.Error(err)
	}
}
