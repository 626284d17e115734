package consensus

import (
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Recover turns the directory of a stopped member into a cluster of one, after the
// quorum is lost for good. It keeps every entry in the log, committed or not. The
// member gets a new ID, so that no former member can reach it, and revisions jump
// ahead as with FromBackup. If it is interrupted, call it again.
func Recover(o Options) error {
	return rewriteDirectory(o, func(n *Node, snapshots raft.SnapshotStore, existing bool) error {
		if !existing {
			return errors.New("it holds no cluster state")
		}
		n.dir.member = rand.Text()
		if err := n.dir.write("member", n.dir.member+"\n"); err != nil {
			return err
		}
		f := &fsm{store: o.Store, fail: n.fail, ahead: aheadOfBackup}
		return raft.RecoverCluster(n.newConfig(), f, n.log, n.log, snapshots, n.transport, n.newSoleConfiguration())
	})
}

// Import makes a new directory a cluster of one with the content of o.Store.
// Revisions jump ahead as with FromBackup.
func Import(o Options) error {
	return rewriteDirectory(o, func(n *Node, snapshots raft.SnapshotStore, existing bool) error {
		if existing {
			return errors.New("it already holds cluster state")
		}
		sink, err := snapshots.Create(raft.SnapshotVersionMax, 1, 1, n.newSoleConfiguration(), 1, n.transport)
		if err != nil {
			return err
		}
		if err := (snapshot{o.Store.View().Ahead(aheadOfBackup)}).Persist(sink); err != nil {
			return err
		}
		return n.log.SetUint64([]byte(currentTermKey), 1)
	})
}

func rewriteDirectory(o Options, rewrite func(n *Node, snapshots raft.SnapshotStore, existing bool) error) error {
	n, err := newNode(o)
	if err != nil {
		return err
	}
	snapshots, existing, err := n.openStores()
	if err == nil {
		err = rewrite(n, snapshots, existing)
	}
	if err = errors.Join(err, n.release()); err != nil {
		return fmt.Errorf("rewrite data directory %s: %w", o.Dir, err)
	}
	return nil
}
