package consensus

import (
	"fmt"
	"runtime"
	"time"

	"github.com/hashicorp/raft"

	"github.com/writ-dev/writ/cluster/store"
)

// Proposals that come while the disk is busy are written together, as one log
// entry: so they share one write, one sync, and one way through Raft. One entry is
// under way at a time. With two, each would have half as much, and cost as much
// processor time; the disk would gain the moment that it takes to apply one.

// groupCommands and groupBytes bound an entry; a larger command has its own.
const (
	groupCommands = 256
	groupBytes    = 1 << 20
)

// proposal is one command that waits for its result.
type proposal struct {
	command store.Command
	size    int
	term    uint64
	answer  chan answer // takes one without blocking
}

type answer struct {
	result store.Result
	err    error
}

// tell answers p and gives its place back.
func (n *Node) tell(p *proposal, a answer) {
	<-n.slots
	p.answer <- a
}

// commitGroups writes what is proposed until the Node ends; then it refuses what
// is left.
func (n *Node) commitGroups() {
	var held *proposal // did not fit into the group before
	for {
		first := held
		if first == nil {
			select {
			case first = <-n.proposals:
			case <-n.ended:
				n.refuse()
				return
			}
		}
		// Whoever is ready to run goes first: what it proposes can still come along.
		// This waits for nobody, and on a server with little to do takes no time.
		runtime.Gosched()
		var group []*proposal
		group, held = n.gather(first)
		results, err := n.commit(group)
		for i, p := range group {
			if err != nil {
				n.tell(p, answer{err: err})
			} else {
				n.tell(p, answer{result: results[i]})
			}
		}
	}
}

// gather returns first and what else is waiting, as far as it fits into one entry.
func (n *Node) gather(first *proposal) (group []*proposal, held *proposal) {
	group = []*proposal{first}
	size := first.size
	for len(group) < groupCommands {
		select {
		case p := <-n.proposals:
			if size += p.size; size > groupBytes || p.term != first.term {
				return group, p
			}
			group = append(group, p)
		default:
			return group, nil
		}
	}
	return group, nil
}

// commit hands one entry to Raft and waits until it is applied.
func (n *Node) commit(group []*proposal) ([]store.Result, error) {
	if err := n.dir.checkFree(n.options.MinFree); err != nil {
		if n.stopUnlessAlone(err); !n.isSoleVoter() { // The next leader can take the write.
			err = fmt.Errorf("%w: %w", store.ErrNotLeader, err)
		}
		return nil, err
	}
	n.mu.RLock()
	if err := n.err; err != nil {
		n.mu.RUnlock()
		return nil, err
	}
	n.futures.Add(1)
	n.mu.RUnlock()

	commands := make([]store.Command, len(group))
	for i, p := range group {
		commands[i] = p.command
	}
	f := n.raft.ApplyLog(raft.Log{Data: store.Encode(commands...), Extensions: encodeTerm(group[0].term)}, 0)
	done := make(chan error, 1)
	go func() {
		defer n.futures.Done()
		done <- f.Error()
	}()
	var err error
	select {
	case err = <-done:
	case <-n.stopped: // without an answer
		return nil, fmt.Errorf("%w: %w", store.ErrOutcomeUnknown, n.Err())
	}
	if n.transfers.stuck(err, time.Now()) {
		n.fail(errTransferStuck)
	}
	if err != nil {
		return nil, n.explain(err)
	}
	if f.Response() == store.ErrNotLeader {
		return nil, store.ErrNotLeader
	}
	results, ok := f.Response().([]store.Result)
	if !ok {
		// The entry is in the log, but this server stopped before it.
		return nil, fmt.Errorf("%w: %w", store.ErrOutcomeUnknown, n.Err())
	}
	return results, nil
}

// refuse answers what is waiting when the Node has ended: nothing more comes.
func (n *Node) refuse() {
	for {
		select {
		case p := <-n.proposals:
			n.tell(p, answer{err: n.Err()})
		default:
			return
		}
	}
}
