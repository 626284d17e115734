package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// countApplied is told the size of every applied entry.
func (n *Node) countApplied(bytes int) {
	if n.unsaved.Add(int64(bytes)) > n.saveAt.Load() {
		select {
		case n.logGrown <- struct{}{}:
		default:
		}
	}
}

// compactLog bounds the log in bytes, which Raft only does in entries.
func (n *Node) compactLog() {
	for {
		select {
		case <-n.ended:
			return
		case <-n.logGrown:
		case err := <-n.snapshotFailed:
			n.stopUnlessAlone(err)
		case <-time.After(time.Second):
			n.stopUnlessAlone(n.dir.checkFree(n.options.MinFree))
		}
		n.resealing.Lock()
		_ = n.reloadConfig(func(c *raft.ReloadableConfig) { c.TrailingLogs = n.chooseTrailing() }) // any number is valid
		n.resealing.Unlock()
		if n.unsaved.Load() > n.saveAt.Load() {
			n.shorten()
		}
	}
}

// stopUnlessAlone stops a member whose disk is full, so that the others carry on
// without it. The only voter keeps serving reads.
func (n *Node) stopUnlessAlone(err error) {
	if err != nil && !n.isSoleVoter() {
		n.fail(err)
	}
}

// chooseTrailing keeps more entries while a follower installs a snapshot. It would
// otherwise need the next one when it is done.
func (n *Node) chooseTrailing() uint64 {
	servers := n.listServers()
	if len(servers) == 1 {
		return soleTrailing
	}
	for _, s := range servers {
		if p := n.transport.readProgress(s.ID, n.raft.CurrentTerm()); p.snapshots > 0 && time.Since(p.contact) < 10*time.Minute {
			return 64 * trailingLogs
		}
	}
	// Whoever asks for a short log gets a short tail, too.
	return uint64(min(trailingLogs, max(cachedEntries, n.options.SnapshotBytes>>13)))
}

// shorten takes a snapshot, so that the log can be cut, when it has grown by half
// of what the last one holds: then a start reads a state and a half at most, and
// what is written twice stays in proportion.
func (n *Node) shorten() {
	grown := n.unsaved.Load()
	if kept, err := n.files.List(); err == nil && len(kept) > 0 && grown < kept[0].Size/2 {
		n.saveAt.Store(kept[0].Size / 2)
		return
	}
	n.unsaved.Add(-grown)
	n.saveAt.Store(n.options.SnapshotBytes)
	err := n.await(context.Background(), func() raft.Future { return n.raft.Snapshot() }, func() {})
	if err != nil && n.Err() == nil {
		n.options.Logger.Warn("take snapshot", "err", err)
	}
}
