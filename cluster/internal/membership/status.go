package membership

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/metrics"
)

// A member has this long to report its status, without and with its digest.
const statusTimeout, digestTimeout = 2 * time.Second, 20 * time.Second

// servePeer answers what another server addresses to this member.
func (m *Member) servePeer(w http.ResponseWriter, r *http.Request) error {
	if self := m.o.Node.Self(); r.URL.Query().Get("id") != self.ID {
		return newRefusal(http.StatusConflict, "another server, %s, has this address", self.ID)
	}
	if r.URL.Path == pathPeerRaft {
		return m.acceptPeer(w, r)
	}
	return writeJSON(w, http.StatusOK, m.describeSelf(r.URL.Query().Get("digest") == "true"))
}

func (m *Member) describeSelf(digest bool) api.MemberStatus {
	view := m.o.Store.View()
	s := api.MemberStatus{Version: m.o.Version, Revision: view.Revision(), Disk: m.measureDisk(), Time: time.Now()}
	s.Features = strings.Join(api.DeclareProtocol(), ",")
	s.Term, _ = m.o.Node.Position()
	s.CertificateExpires, _ = m.o.Credentials.Expiry()
	s.ExternalCertificateExpires = m.o.Credentials.ExternalExpiry()
	s.EncryptionKey, _ = consensus.SealedWith(m.o.RaftDir)
	if hash := sha256.New(); digest && view.Save(hash) == nil {
		s.Digest = fmt.Sprintf("%x", hash.Sum(nil))
	}
	return s
}

func (m *Member) measureDisk() *api.DiskSpace {
	free, minimum, err := m.o.Node.ReadFreeSpace()
	if err != nil {
		return &api.DiskSpace{Path: m.o.Data, Error: err.Error()}
	}
	return &api.DiskSpace{Path: m.o.Data, FreeBytes: int64(free), MinFreeBytes: int64(minimum)}
}

func (m *Member) fetchStatus(ctx context.Context, peer consensus.Peer, digest bool) api.MemberStatus {
	if peer.ID == m.o.Node.Self().ID {
		s := m.describeSelf(digest)
		s.Clock = new(api.ClockOffset)
		return s
	}
	timeout := statusTimeout
	if digest {
		timeout = digestTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no answer within %s", timeout))
	defer cancel()
	start := time.Now()
	s, err := fetchJSON[api.MemberStatus](ctx, m.o.Peers, http.MethodGet, fmt.Sprintf("https://%s%s?id=%s&digest=%t", peer.Address, pathPeerStatus, peer.ID, digest))
	if err != nil {
		s.Error = cmp.Or(context.Cause(ctx), err).Error()
	} else {
		s.Clock = api.MeasureClock(start, s.Time, time.Now())
	}
	return s
}

func (m *Member) serveStatus(w http.ResponseWriter, r *http.Request) error {
	return writeJSON(w, http.StatusOK, m.ReadStatus(r.Context(), r.URL.Query().Get("digest") == "true"))
}

// ReadStatus asks all servers for their status. It needs no quorum.
func (m *Member) ReadStatus(ctx context.Context, digest bool) api.ClusterStatus {
	members := m.o.Node.Members()
	status := api.ClusterStatus{Members: make([]api.MemberStatus, len(members)), Received: time.Now()}
	var all sync.WaitGroup
	for i, member := range members {
		all.Go(func() {
			status.Members[i] = m.fetchStatus(ctx, member.Peer, digest)
		})
	}
	all.Wait()
	var newest uint64
	for _, s := range status.Members {
		newest = max(newest, s.Revision)
	}
	leader, _ := m.o.Node.Leader()
	for i, member := range members {
		s := &status.Members[i]
		s.ID, s.Address, s.Role = member.ID, member.Address, api.RoleVoter
		if member.ID == leader.ID {
			s.Role, status.Leader = api.RoleLeader, leader.ID
		} else if !member.Voter {
			s.Role = api.RoleNonVoter
		}
		if s.Error == "" {
			s.Lag = newest - s.Revision
		}
	}
	_, status.CAExpires = m.o.Credentials.Expiry()
	status.Answered = time.Now()
	return status
}

// CollectMetrics returns this server's current gauges.
func (m *Member) CollectMetrics() *metrics.Set {
	set, self, members := new(metrics.Set), m.describeSelf(false), m.o.Node.Members()
	leader, _ := m.o.Node.Leader()
	leads, number := leader.ID == m.o.Node.Self().ID, map[bool]float64{true: 1}
	set.Gauge("writ_raft_has_leader", "Whether this server knows a leader.").Set(number[leader.ID != ""])
	set.Gauge("writ_raft_is_leader", "Whether this server is the leader.").Set(number[leads])
	set.Gauge("writ_raft_term", "The current term, which grows with each election.").Set(float64(self.Term))
	set.Gauge("writ_raft_members", "The number of servers.").Set(float64(len(members)))
	set.Gauge("writ_store_revision", "The revision of this server's state.").Set(float64(self.Revision))
	set.Gauge("writ_certificate_expiry_timestamp_seconds", "When the first of this server's certificates expires.").Set(float64(self.CertificateExpires.Unix()))
	if leads {
		up := set.Gauge("writ_raft_member_up", "Whether a server answers the leader.", "member")
		lag := set.Gauge("writ_raft_member_lag_entries", "Log entries that a server has not confirmed.", "member")
		for _, member := range members {
			up.Set(number[member.Reachable], member.ID)
			lag.Set(float64(member.Lag), member.ID)
		}
	}
	return set
}
