package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/writ-dev/writ/cluster/store"
)

// fsm feeds committed entries to the store. Like the store it uses no clock,
// randomness, network or logger.
//
// Raft gives an FSM no way to refuse an entry, so after the first that it
// cannot apply it applies nothing more and makes no snapshot: what is on disk
// stays as it is for a version that understands it.
type fsm struct {
	store *store.Store
	fail  func(error)
	// applied, if set, is told the size of each entry.
	applied func(bytes int)
	// ahead is added to the revision of snapshots.
	ahead uint64
	// broken is why nothing is applied any more. Raft calls Apply, Snapshot and
	// Restore from one goroutine.
	broken error
}

var errStopped = errors.New("an earlier entry could not be applied")

// Apply returns the []store.Result of the entry's commands, or an error if it was
// not applied.
func (f *fsm) Apply(l *raft.Log) any {
	if f.broken != nil {
		return errStopped
	}
	if len(l.Extensions) > 0 && !bytes.Equal(l.Extensions, encodeTerm(l.Term)) {
		return store.ErrNotLeader // see Term.Bind
	}
	if f.applied != nil {
		f.applied(len(l.Data))
	}
	results, err := f.apply(l)
	if err != nil {
		f.broken = fmt.Errorf("log entry %d: %w", l.Index, err)
		f.fail(f.broken)
		return f.broken
	}
	return results
}

func (f *fsm) apply(l *raft.Log) ([]store.Result, error) {
	commands, err := store.Decode(l.Data)
	if err != nil {
		return nil, err
	}
	return f.store.ApplyAll(max(l.Index, f.store.View().Revision()+1), commands)
}

// ApplyBatch makes fsm a raft.BatchingFSM.
func (f *fsm) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	for i, l := range logs {
		if l.Type == raft.LogCommand {
			results[i] = f.Apply(l)
		}
	}
	return results
}

// Snapshot costs a pointer; the work is in Persist, beside further Applies.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.broken != nil {
		return nil, f.broken
	}
	return snapshot{f.store.View().Ahead(f.ahead)}, nil
}

// Restore replaces the store's state.
func (f *fsm) Restore(r io.ReadCloser) error {
	if f.broken != nil {
		return f.broken
	}
	if err := f.store.Restore(r); err != nil {
		f.broken = err
		f.fail(err)
		return err
	}
	return nil
}

type snapshot struct{ view store.Snapshot }

// Persist writes the state. The sink syncs it when closed.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.view.Save(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release has nothing to release.
func (snapshot) Release() {}
