package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/seal"
)

// testGroup is members with real disks, each with its own key, connected by pipes.
type testGroup struct {
	t       *testing.T
	members []*testMember
	nodes   sync.Map // *Node by ID
	// isolated is the ID of a member that neither sends nor receives.
	isolated atomic.Value
}

type testMember struct {
	*Node
	group   *testGroup
	id      atomic.Value
	keyFile string
	config  Options
}

func (m *testMember) DialPeer(_ context.Context, to Peer) (net.Conn, error) {
	node, ok := m.group.nodes.Load(to.ID)
	if !ok {
		return nil, errors.New("no such member")
	}
	near, far := net.Pipe()
	node.(*Node).Accept(far)
	return cuttableConn{near, func() bool {
		cut := m.group.isolated.Load()
		return cut != nil && (cut == to.ID || cut == m.id.Load())
	}}, nil
}

type cuttableConn struct {
	net.Conn
	isCut func() bool
}

func (c cuttableConn) Write(b []byte) (int, error) {
	if c.isCut() {
		return 0, io.ErrClosedPipe
	}
	return c.Conn.Write(b)
}

func (g *testGroup) check(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *testGroup) retry(try func() error) {
	g.t.Helper()
	err := try()
	for start := time.Now(); err != nil && time.Since(start) < time.Minute; err = try() {
		time.Sleep(20 * time.Millisecond)
	}
	g.check(err)
}

// onLeader repeats a call until it succeeds on a leader that is not isolated.
func (g *testGroup) onLeader(call func(*testMember) error) (leader *testMember) {
	g.t.Helper()
	g.retry(func() error {
		for _, leader = range g.members {
			if leader.term.Load() != nil && g.isolated.Load() != leader.id.Load() {
				return call(leader)
			}
		}
		return errors.New("no leader")
	})
	return leader
}

func (m *testMember) open() {
	m.config.Store = store.New(store.Options{})
	node, err := Open(m.group.t.Context(), m.config)
	m.group.check(err)
	m.group.t.Cleanup(func() { _ = node.Close() })
	m.Node = node
	m.id.Store(node.Self().ID)
	m.group.nodes.Store(node.Self().ID, node)
}

func (g *testGroup) growTo(size int) {
	for i := len(g.members); i < size; i++ {
		m := &testMember{group: g, keyFile: filepath.Join(g.t.TempDir(), "key")}
		keys, err := seal.OpenOrCreateFile(m.keyFile)
		g.check(err)
		m.config = Options{Dir: g.t.TempDir(), Keys: keys, Join: i > 0, Address: fmt.Sprint("host:", i), Network: m, SegmentSize: 1 << 20}
		m.open()
		g.members = append(g.members, m)
		g.onLeader(func(l *testMember) error { return l.AddMember(g.t.Context(), m.Self()) })
	}
	// The leader lists a promotion before any other member has stored it.
	for _, m := range g.members {
		g.retry(func() error {
			if members := m.Members(); len(members) != size || slices.ContainsFunc(members, func(m Member) bool { return !m.Voter }) {
				return fmt.Errorf("members: %+v", members)
			}
			return nil
		})
	}
}

func newPut(name string) store.Command {
	return store.Command{Mutations: []store.Mutation{{
		Key: object.Key{Kind: "Namespace", Name: name}, Object: fmt.Appendf(nil, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":%q}}`, name),
	}}}
}

func (g *testGroup) put(name string) (leader *testMember) {
	g.t.Helper()
	return g.onLeader(func(l *testMember) error { _, err := l.Propose(g.t.Context(), newPut(name)); return err })
}

// expectState waits until all members are byte-equal and have exactly these objects.
func (g *testGroup) expectState(want ...string) {
	g.t.Helper()
	g.retry(func() error {
		states := map[string]bool{}
		for i, m := range g.members {
			var saved bytes.Buffer
			var got []string
			g.check(m.config.Store.View().Save(&saved))
			for o := range m.config.Store.View().List("", "Namespace", "") {
				got = append(got, o.Name())
			}
			if states[saved.String()] = true; len(states) > 1 || !slices.Equal(got, want) {
				return fmt.Errorf("member %d differs: it has %v, want %v", i, got, want)
			}
		}
		return nil
	})
}

func TestGrowAndShrink(t *testing.T) {
	g := &testGroup{t: t}
	g.growTo(1)
	g.check(g.put("a").Reseal(t.Context())) // empties the log, so the others need the encrypted snapshot
	g.growTo(5)
	g.put("b")
	g.expectState("a", "b")
	for len(g.members) > 1 {
		leaving := g.put("b")
		g.onLeader(func(l *testMember) error {
			if findServer(l.listServers(), leaving.Self().ID) < 0 {
				return nil
			}
			return l.RemoveMember(t.Context(), leaving.Self().ID)
		})
		g.check(leaving.Close())
		g.members = slices.DeleteFunc(g.members, func(m *testMember) bool { return m == leaving })
	}
	last := g.put("c")
	if err := last.RemoveMember(t.Context(), last.Self().ID); !errors.Is(err, ErrMembership) {
		t.Errorf("removing the last member: %v", err)
	}
	g.check(last.Close())
	last.open()
	g.expectState("a", "b", "c")
}

func TestLostQuorum(t *testing.T) {
	g := &testGroup{t: t}
	g.growTo(3)
	g.check(g.members[2].Close())
	g.put("a")
	g.onLeader(func(l *testMember) error {
		if err := l.RemoveMember(t.Context(), g.members[1].Self().ID); !errors.Is(err, ErrMembership) {
			return fmt.Errorf("removing one of two live voters: %v", err)
		}
		return nil
	})
	survivor := g.members[1]
	g.check(errors.Join(g.members[0].Close(), survivor.Close()))
	survivor.config.Store = store.New(store.Options{})
	g.check(Recover(survivor.config))
	g.members[0].open() // a former member gets nowhere
	survivor.open()
	g.members = []*testMember{survivor}
	g.growTo(3)
	g.put("b")
	g.expectState("a", "b")
	if revision := survivor.config.Store.View().Revision(); revision < aheadOfBackup {
		t.Errorf("revision %d after recovery", revision)
	}
}

func TestIsolatedLeader(t *testing.T) {
	g := &testGroup{t: t}
	g.growTo(3)
	var term *Term
	old := g.onLeader(func(l *testMember) error {
		if term = l.term.Load(); term == nil {
			return store.ErrNotLeader
		}
		return term.Confirm(t.Context(), time.Now())
	})
	g.isolated.Store(old.Self().ID)
	// Its log diverges beyond the snapshot that it will be sent.
	for range 8 {
		old.raft.Apply(store.Encode(newPut("lost")), 0)
	}
	if err := term.Confirm(t.Context(), time.Now()); !errors.Is(err, store.ErrNotLeader) {
		t.Errorf("an isolated leader confirmed its term: %v", err)
	}
	g.put("a")
	g.onLeader(func(l *testMember) error { return l.Reseal(t.Context()) })
	g.isolated.Store("")
	g.put("b")
	g.expectState("a", "b")

	// What was decided in the old term is not applied in a later one.
	bound, cancel := term.Bind(t.Context())
	defer cancel()
	if _, err := g.put("b").Propose(context.WithoutCancel(bound), newPut("stale")); err == nil {
		t.Error("a proposal of an earlier term was applied")
	}
	g.put("c")
	g.expectState("a", "b", "c")
}

func TestEveryMemberRotatesItsKey(t *testing.T) {
	g := &testGroup{t: t}
	g.growTo(3)
	for _, m := range g.members {
		g.put("a")
		id, err := seal.Rotate(m.keyFile)
		g.check(err)
		_, err = m.config.Keys.Reload(m.keyFile)
		g.check(err)
		g.retry(func() error { return m.Reseal(t.Context()) })
		_, err = seal.Prune(m.keyFile, id.String())
		g.check(errors.Join(err, m.Close()))
		m.config.Keys, err = seal.OpenFile(m.keyFile)
		g.check(err)
		m.open()
	}
	g.put("b")
	g.expectState("a", "b")
}

func TestSnapshotsAnnounceTheirPlaintextSize(t *testing.T) {
	g := &testGroup{t: t}
	keys, err := seal.OpenOrCreateFile(filepath.Join(t.TempDir(), "key"))
	g.check(err)
	snapshots := &sealedSnapshots{SnapshotStore: raft.NewInmemSnapshotStore(), keys: keys}
	for _, size := range []int64{0, 1000, 1<<16 - 1, 1 << 16, 1<<16 + 1, 3 << 16} {
		sink, err := snapshots.Create(1, 1, 1, raft.Configuration{}, 1, nil)
		g.check(err)
		_, err = sink.Write(make([]byte, size))
		g.check(errors.Join(err, sink.Close()))
		if meta, _, err := snapshots.Open(sink.ID()); err != nil || meta.Size != size {
			t.Errorf("%d bytes are announced as %+v, %v", size, meta, err)
		}
	}
}
