package consensus

import (
	"context"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// aheadOfBackup is more than what a cluster writes between a backup and the
// loss of what came after.
const aheadOfBackup = 1_000_000_000

// outcome is a raft.Future of what has happened.
type outcome struct{ err error }

func (o outcome) Error() error { return o.err }

// leaveBackup moves the revisions of a restored directory beyond all that
// clients may have seen before it was restored. The state becomes a snapshot
// of a later revision, without a history, so who watches from an old revision
// is told to list anew instead of waiting for that revision to come again.
func (n *Node) leaveBackup(ctx context.Context) error {
	view := n.options.Store.View().Ahead(aheadOfBackup)
	var size counter
	if err := view.Save(&size); err != nil {
		return err
	}
	err := n.await(ctx, func() raft.Future {
		r, w := io.Pipe()
		defer r.Close()
		go func() { _ = w.CloseWithError(view.Save(w)) }()
		return outcome{n.raft.Restore(&raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Size: int64(size)}, r, 0)}
	}, func() {})
	if err != nil {
		return fmt.Errorf("bump revision after restore: %w", err)
	}
	return nil
}

// dropBeforeBackup ends what a kill may have cut short in leaveBackup: a log that
// ends before the newest snapshot takes no further entry, and says nothing that
// the snapshot does not. Nor does one that conflicts with a snapshot from the leader.
func (n *Node) dropBeforeBackup(snapshots raft.SnapshotStore) error {
	kept, err := snapshots.List()
	if err != nil || len(kept) == 0 {
		return err
	}
	first, last, err := n.log.readRange()
	if err != nil || last == 0 || first > kept[0].Index {
		return err
	}
	if last >= kept[0].Index {
		var entry raft.Log
		if err := n.log.GetLog(kept[0].Index, &entry); err != nil || entry.Term == kept[0].Term {
			return err
		}
	}
	return n.log.DeleteRange(first, last)
}

// counter counts what is written to it.
type counter int64

func (c *counter) Write(b []byte) (int, error) {
	*c += counter(len(b))
	return len(b), nil
}
