package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/writ-dev/writ/internal/sleep"
)

// ErrMembership is wrapped by the errors for changes of membership that are refused.
var ErrMembership = errors.New("membership change refused")

const (
	// MaxMembers leaves room to replace two of five servers.
	MaxMembers = 7
	// promotionLag is how many entries a non-voter may lack when it is promoted.
	promotionLag = 64
	tendInterval = 100 * time.Millisecond
)

// Peer identifies a member.
type Peer struct {
	// ID belongs to a data directory. Address is a host:port; it may be empty or
	// out of date in a cluster of one.
	ID, Address string
}

// encode puts the ID into Raft's address, so that the Dialer can check it. A new
// server at an old address must not vote as the member that it has replaced.
func (p Peer) encode() raft.ServerAddress { return raft.ServerAddress(p.ID + "@" + p.Address) }

func decodePeer(a raft.ServerAddress) Peer {
	id, address, _ := strings.Cut(string(a), "@")
	return Peer{id, address}
}

// Member is a member's state. Only the leader knows Reachable and Lag.
type Member struct {
	Peer
	Voter, Reachable bool
	// Lag is how many of the leader's entries it has not confirmed.
	Lag uint64
}

// Self returns this server.
func (n *Node) Self() Peer { return Peer{n.dir.member, n.options.Address} }

// Position returns this server's current term and the last entry of its log.
func (n *Node) Position() (term, lastIndex uint64) { return n.raft.CurrentTerm(), n.raft.LastIndex() }

func (n *Node) listServers() []raft.Server { return n.raft.GetConfiguration().Configuration().Servers }

func (n *Node) isSoleVoter() bool {
	voters := slices.DeleteFunc(n.Members(), func(m Member) bool { return !m.Voter })
	return len(voters) == 1 && voters[0].ID == n.dir.member
}

// Members returns the latest configuration in this server's log.
func (n *Node) Members() []Member {
	term, last := n.Position()
	var members []Member
	for _, s := range n.listServers() {
		m := Member{Peer: n.Self(), Voter: isVoter(s), Reachable: true}
		if string(s.ID) != m.ID {
			p := n.transport.readProgress(s.ID, term)
			m.Peer, m.Reachable, m.Lag = decodePeer(s.Address), time.Since(p.contact) < 2*n.options.ElectionTimeout, last-min(last, p.matched)
		}
		members = append(members, m)
	}
	return members
}

// HasMoved reports whether the latest configuration has another address for this server.
func (n *Node) HasMoved() bool {
	servers := n.listServers()
	i := findServer(servers, n.dir.member)
	return i >= 0 && servers[i].Address != n.Self().encode()
}

// changeMembers runs one change at a time, on the leader.
func (n *Node) changeMembers(ctx context.Context, change func(t *Term, servers []raft.Server) error) error {
	var refusal error
	err := n.await(ctx, func() raft.Future {
		n.changing.Lock()
		defer n.changing.Unlock()
		t := n.term.Load()
		if t == nil {
			return outcome{raft.ErrNotLeader}
		}
		err := change(t, slices.Clone(n.listServers()))
		if errors.Is(err, ErrMembership) {
			refusal, err = err, nil
		}
		return outcome{err}
	}, func() {})
	if err != nil {
		return err
	}
	return refusal
}

func isVoter(s raft.Server) bool { return s.Suffrage == raft.Voter }

func findServer(servers []raft.Server, id string) int {
	return slices.IndexFunc(servers, func(s raft.Server) bool { return string(s.ID) == id })
}

// AddMember adds a non-voter, which is promoted when it has caught up. For a member
// it updates the address.
func (n *Node) AddMember(ctx context.Context, p Peer) error { return n.putMember(ctx, p, true) }

// MoveMember updates the address of a member, and adds none.
func (n *Node) MoveMember(ctx context.Context, p Peer) error { return n.putMember(ctx, p, false) }

func (n *Node) putMember(ctx context.Context, p Peer, add bool) error {
	return n.changeMembers(ctx, func(_ *Term, servers []raft.Server) error {
		if isNew := findServer(servers, p.ID) < 0; isNew && !add {
			return fmt.Errorf("%w: %s is not a member", ErrMembership, p.ID)
		} else if isNew && len(servers) >= MaxMembers {
			return fmt.Errorf("%w: a cluster has at most %d servers; remove one first", ErrMembership, MaxMembers)
		}
		for _, p := range []Peer{n.Self(), p} {
			if i := findServer(servers, p.ID); i >= 0 && servers[i].Address == p.encode() {
				continue
			}
			// A voter stays one.
			if err := n.raft.AddNonvoter(raft.ServerID(p.ID), p.encode(), 0, 0).Error(); err != nil {
				return err
			}
		}
		return nil
	})
}

// RemoveMember removes a member, unless most of the remaining voters are
// unreachable. Asked to remove itself, the leader hands over and returns
// store.ErrNotLeader.
func (n *Node) RemoveMember(ctx context.Context, id string) error {
	return n.changeMembers(ctx, func(t *Term, servers []raft.Server) error {
		i := findServer(servers, id)
		if i < 0 {
			return fmt.Errorf("%w: %s is not a member", ErrMembership, id)
		}
		rest := slices.Delete(servers, i, i+1)
		if !slices.ContainsFunc(rest, isVoter) {
			return fmt.Errorf("%w: %s is the only voter", ErrMembership, id)
		}
		for asked := time.Now(); !t.hasQuorum(rest, asked); time.Sleep(tendInterval / 10) {
			if time.Since(asked) > 2*n.options.ElectionTimeout {
				return fmt.Errorf("%w: without %s the cluster would lose its quorum; restore or remove the unreachable servers first", ErrMembership, id)
			}
		}
		if id == n.dir.member {
			_ = n.HandOver(ctx) // the caller tries again either way
			return raft.ErrNotLeader
		}
		return n.raft.RemoveServer(raft.ServerID(id), 0, 0).Error()
	})
}

// HandOver makes the most current reachable voter the leader, if this server leads
// and there is one.
func (n *Node) HandOver(ctx context.Context) error {
	others := slices.DeleteFunc(n.Members(), func(m Member) bool { return !m.Voter || !m.Reachable || m.ID == n.dir.member })
	if n.term.Load() == nil || len(others) == 0 {
		return nil
	}
	next := slices.MinFunc(others, func(a, b Member) int { return cmp.Compare(a.Lag, b.Lag) })
	return n.await(ctx, func() raft.Future { return n.raft.LeadershipTransferToServer(raft.ServerID(next.ID), next.encode()) }, func() {})
}

// tendMembers promotes non-voters and helps followers catch up, for the term.
// What fails is tried again.
func (t *Term) tendMembers() {
	n, reachable := t.node, map[string]bool{}
	for !t.Ended() {
		for _, m := range n.Members() {
			p := n.transport.readProgress(raft.ServerID(m.ID), t.Number)
			if reachable[m.ID] && !m.Reachable && p.snapshots == 0 {
				n.options.Logger.Warn("server is unreachable", "member", m.ID, "address", m.Address)
			}
			reachable[m.ID] = m.Reachable
			if m.Reachable && p.snapshots > 2 {
				t.replaceSnapshot(raft.ServerID(m.ID))
			}
			if m.Reachable && !m.Voter && p.matched > 0 && m.Lag <= promotionLag {
				_ = n.changeMembers(t.lasting, func(_ *Term, servers []raft.Server) error {
					i := findServer(servers, m.ID)
					if i < 0 {
						return nil
					}
					return n.raft.AddVoter(servers[i].ID, servers[i].Address, 0, 0).Error()
				})
			}
		}
		sleep.For(t.lasting, tendInterval)
	}
}

// replaceSnapshot ends a loop in which a follower is sent one snapshot again and
// again. Raft remembers the end of the log that the snapshot replaced, and rejects
// entries until a snapshot reaches beyond it (hashicorp/raft issue 697).
func (t *Term) replaceSnapshot(id raft.ServerID) {
	n := t.node
	if _, err := n.Propose(t.lasting, nothing); err == nil {
		_ = n.await(t.lasting, func() raft.Future { return n.raft.Snapshot() }, func() {})
	}
	n.transport.updateProgress(id, t.Number, func(p *progress) { p.snapshots = 0 })
}
