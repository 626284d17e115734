package consensus

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"
)

// checkedSnapshots reports the disk errors of snapshots, which Raft only logs and
// retries for ever.
type checkedSnapshots struct {
	raft.SnapshotStore
	node *Node
}

// Open implements raft.SnapshotStore. The file store verifies the checksum here.
func (s checkedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, content, err := s.SnapshotStore.Open(id)
	if err == nil {
		return meta, content, nil
	}
	if kept, _ := s.List(); errors.Is(err, fs.ErrNotExist) && len(kept) > 0 && kept[0].ID != id {
		return nil, nil, err // a newer one has replaced it
	}
	err = s.node.dir.explainRead(fmt.Errorf("snapshot %s: %w", id, err))
	s.node.fail(err)
	return nil, nil, err
}

// Create implements raft.SnapshotStore.
func (s checkedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration, configurationIndex uint64, trans raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, s.node.reportSnapshotWrite(err)
	}
	return checkedSink{sink, s.node}, nil
}

type checkedSink struct {
	raft.SnapshotSink
	node *Node
}

func (s checkedSink) Write(b []byte) (int, error) {
	n, err := s.SnapshotSink.Write(b)
	return n, s.node.reportSnapshotWrite(err)
}

func (s checkedSink) Close() error { return s.node.reportSnapshotWrite(s.SnapshotSink.Close()) }

// reportSnapshotWrite passes an error on to compactLog.
func (n *Node) reportSnapshotWrite(err error) error {
	if err == nil {
		return nil
	}
	err = n.dir.explainWrite("write snapshot", err)
	select {
	case n.snapshotFailed <- err:
	default:
	}
	return err
}

// checkSnapshotFiles removes unfinished snapshots and returns the index of the newest.
// The file store skips one whose metadata is corrupt, so that is compared with the
// names of the directories, TERM-INDEX-TIME.
func (n *Node) checkSnapshotFiles() (uint64, error) {
	kept, err := n.files.List()
	if err != nil {
		return 0, err
	}
	newest := append(kept, new(raft.SnapshotMeta))[0]
	entries, err := os.ReadDir(n.dir.file("snapshots"))
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		var term, index uint64
		if _, err := fmt.Sscanf(e.Name(), "%d-%d-", &term, &index); err != nil {
			continue
		}
		if strings.HasSuffix(e.Name(), ".tmp") {
			if err := os.RemoveAll(filepath.Join(n.dir.file("snapshots"), e.Name())); err != nil {
				return 0, err
			}
		} else if term >= newest.Term && index > newest.Index || e.Name() == newest.ID && (index != newest.Index || term != newest.Term) {
			return 0, n.dir.explainRead(fmt.Errorf("snapshot %s has invalid metadata", e.Name()))
		}
	}
	return newest.Index, nil
}
