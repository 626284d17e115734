package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/hashicorp/raft"
)

const (
	// joinedFile marks a directory that must never become a cluster by itself.
	joinedFile     = "joined"
	currentTermKey = "CurrentTerm"
)

// openStores opens the log and the snapshots, and reports whether they hold anything.
func (n *Node) openStores() (snapshots raft.SnapshotStore, existing bool, err error) {
	logger := raftLogger(n.options.Logger)
	if n.log, err = openLog(n.dir, n.options.SegmentSize, n.options.Keys, logger, n.fail); err != nil {
		return nil, false, err
	}
	// The file store would create it without a sync.
	if err := makeDir(n.dir.file("snapshots")); err != nil {
		return nil, false, err
	}
	if n.files, err = raft.NewFileSnapshotStoreWithLogger(n.dir.path, keptSnapshots, logger); err != nil {
		return nil, false, fmt.Errorf("open snapshots in %s: %w", n.dir.path, err)
	}
	if err := n.checkComplete(); err != nil {
		return nil, false, err
	}
	snapshots = &sealedSnapshots{SnapshotStore: checkedSnapshots{n.files, n}, keys: n.options.Keys}
	if existing, err = raft.HasExistingState(n.log, n.log, snapshots); err != nil {
		return nil, false, fmt.Errorf("read state in %s: %w", n.dir.path, err)
	}
	sealed, err := n.dir.checkSealed(n.options.Keys, !existing)
	if err != nil {
		return nil, false, err
	}
	n.sealed.Store(sealed)
	return snapshots, existing, n.dropBeforeBackup(snapshots)
}

func (n *Node) start() error {
	snapshots, existing, err := n.openStores()
	if err != nil {
		return err
	}
	if err := n.bootstrap(snapshots, existing); err != nil {
		return err
	}
	log := haltingStore{n.log, sync.OnceFunc(func() { close(n.halted) })}
	cached, err := raft.NewLogCache(cachedEntries, log)
	if err != nil {
		return err
	}
	config := n.newConfig()
	config.HeartbeatTimeout++
	config.ElectionTimeout++
	f := &fsm{store: n.options.Store, fail: n.fail, applied: n.countApplied}
	requests := &inbox{n.transport, n, make(chan raft.RPC), make(chan raft.RPC, 1)}
	var starting sync.WaitGroup // the log may end the goroutine
	starting.Go(func() {
		defer recoverDamage(&err)
		n.raft, err = raft.NewRaft(config, f, cached, log, snapshots, requests)
	})
	if starting.Wait(); n.raft == nil {
		return fmt.Errorf("start raft in %s: %w", n.dir.path, cmp.Or(n.Err(), err))
	}
	if n.isSoleVoter() {
		// Lowering the timeout, by however little, starts the election at once.
		_ = n.reloadConfig(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout-- })
	}
	for _, work := range []func(){requests.relayRequests, n.followLeadership, n.commitGroups, n.compactLog, n.stopRaft} {
		n.workers.Go(work)
	}
	return n.Err()
}

// reloadConfig changes Raft's settings. Once the Node runs, hold resealing.
func (n *Node) reloadConfig(change func(*raft.ReloadableConfig)) error {
	c := n.raft.ReloadableConfig()
	change(&c)
	return n.raft.ReloadConfig(c)
}

func (n *Node) newConfig() *raft.Config {
	c, o := raft.DefaultConfig(), n.options
	c.Logger = raftLogger(o.Logger)
	c.LocalID = raft.ServerID(n.dir.member)
	c.BatchApplyCh, c.NoLegacyTelemetry, c.ShutdownOnRemove = true, true, false
	c.MaxAppendEntries, c.TrailingLogs = maxBatch, soleTrailing
	c.SnapshotThreshold, c.SnapshotInterval = o.SnapshotEntries, o.SnapshotInterval
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = o.ElectionTimeout, o.ElectionTimeout, o.ElectionTimeout
	return c
}

func (n *Node) newSoleConfiguration() raft.Configuration {
	return raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(n.dir.member), Address: n.Self().encode()}}}
}

// bootstrap makes a new directory a cluster of one, unless it is to join another.
func (n *Node) bootstrap(snapshots raft.SnapshotStore, existing bool) error {
	if _, err := os.Stat(n.dir.file(joinedFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	switch {
	case existing:
		return n.checkExisting(snapshots, n.newSoleConfiguration())
	case n.options.Join:
		return n.dir.write(joinedFile, "")
	}
	if err := raft.BootstrapCluster(n.newConfig(), n.log, n.log, snapshots, n.transport, n.newSoleConfiguration()); err != nil {
		return fmt.Errorf("bootstrap cluster in %s: %w", n.dir.path, err)
	}
	return nil
}

// checkExisting deals with a directory that has a term but neither log nor
// snapshot. In the first term a kill may have cut the making of the cluster
// short between the two writes, so the second is made now. In a later one the
// contents were lost, and to begin anew would hide that.
func (n *Node) checkExisting(snapshots raft.SnapshotStore, alone raft.Configuration) error {
	last, err := n.log.LastIndex()
	if err != nil {
		return fmt.Errorf("read log in %s: %w", n.dir.path, err)
	}
	kept, err := snapshots.List()
	if err != nil {
		return fmt.Errorf("list snapshots in %s: %w", n.dir.path, err)
	}
	if last != 0 || len(kept) != 0 {
		return nil
	}
	term, err := n.log.GetUint64([]byte(currentTermKey))
	if err != nil {
		return fmt.Errorf("read term in %s: %w", n.dir.path, err)
	}
	if term > 1 {
		return fmt.Errorf("open %s: the Raft log is missing: the directory is initialized but has no entries or snapshots; restore it from a backup, or remove it to start an empty cluster", n.dir.path)
	}
	return n.log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(alone)})
}
