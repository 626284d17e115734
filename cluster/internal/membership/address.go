package membership

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/internal/sleep"
)

// searchDelay is the head start of a member's recorded address.
const searchDelay = 100 * time.Millisecond

// DialPeer connects to a member at its recorded address or at one of p.Addresses.
// Raft counts votes and copies by ID, so where a member is found cannot change a quorum.
func (p *Peers) DialPeer(ctx context.Context, to consensus.Peer) (net.Conn, error) {
	others := slices.DeleteFunc(slices.Clone(p.Addresses), func(address string) bool { return address == to.Address })
	if len(others) == 0 {
		return p.dialAddress(ctx, to)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found, failed := make(chan net.Conn), make(chan error, len(others)+1)
	dial := func(address string, delay time.Duration) {
		sleep.For(ctx, delay)
		c, err := p.dialAddress(ctx, consensus.Peer{ID: to.ID, Address: address})
		if err != nil {
			failed <- fmt.Errorf("%s: %w", address, err)
			return
		}
		select {
		case found <- c:
		case <-ctx.Done():
			_ = c.Close()
			failed <- ctx.Err()
		}
	}
	go dial(to.Address, 0)
	for _, address := range others {
		go dial(address, searchDelay)
	}
	var err error
	for range len(others) + 1 {
		select {
		case c := <-found:
			return c, nil
		case err = <-failed:
		}
	}
	return nil, fmt.Errorf("server %s is neither at %s nor at an address of --servers: %w", to.ID, to.Address, err)
}

// recordAddress asks the leader to commit this server's new address.
func (m *Member) recordAddress(ctx context.Context, leader consensus.Peer) error {
	ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
	defer cancel()
	return m.o.Peers.sendMember(ctx, http.MethodPut, leader.Address, m.o.Node.Self())
}

// announceAddress looks for a leader that does not call this server, because it has
// moved or has been removed.
func (m *Member) announceAddress(ctx context.Context) error {
	self, addresses := m.o.Node.Self(), slices.Clone(m.o.Peers.Addresses)
	for _, peer := range m.o.Node.Members() {
		if !slices.Contains(addresses, peer.Address) {
			addresses = append(addresses, peer.Address)
		}
	}
	for _, address := range addresses {
		if leader, _ := m.o.Node.Leader(); leader.ID != "" || address == self.Address {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, 4*m.o.ElectionTimeout)
		err := m.o.Peers.sendMember(attempt, http.MethodPut, address, self)
		cancel()
		if apierrors.IsGone(err) {
			return fmt.Errorf("this server was removed from its cluster; to add it again, delete the contents of %s and run the line that 'writ token create --server' prints", m.o.Data)
		}
		if err == nil {
			break
		}
	}
	return nil
}
