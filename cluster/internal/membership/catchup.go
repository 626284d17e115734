package membership

import (
	"context"

	"github.com/writ-dev/writ/internal/sleep"
)

// HasLeader reports whether this server knows a leader, which may be itself.
func (m *Member) HasLeader() bool {
	leader, _ := m.o.Node.Leader()
	return leader.ID != ""
}

// CatchUp waits briefly until this server's store has the revision that the leader's
// has now, and reports whether it does.
func (m *Member) CatchUp(ctx context.Context) bool {
	if term := m.serving.Load(); term != nil && !term.Ended() {
		return true
	}

	leader, _ := m.o.Node.Leader()
	if leader.ID == "" || leader.ID == m.o.Node.Self().ID {
		return false
	}
	status := m.fetchStatus(ctx, leader, false)
	if status.Error != "" {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	for m.o.Store.View().Revision() < status.Revision {
		if !sleep.For(ctx, pollInterval) {
			return false
		}
	}
	return true
}
