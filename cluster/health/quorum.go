package health

import (
	"fmt"

	"github.com/writ-dev/writ/cluster/api"
)

// MaxLag is the lag in revisions that a busy server may have.
const MaxLag = 1000

// ServerStatus is one server's view of all servers.
type ServerStatus struct {
	api.ClusterStatus
	// Server is the address of the server whose view this is.
	Server string `json:"server"`
	// Quorum is true if there is a leader, and it and most voters have answered.
	Quorum          bool `json:"quorum"`
	Voters          int  `json:"voters"`
	ReachableVoters int  `json:"reachableVoters"`
	// CallerClock compares the caller's clock with Server's, unless that is an older one.
	CallerClock *api.ClockOffset `json:"callerClock,omitempty"`
}

// SummarizeServers counts the voters in the view of the server at an address.
func SummarizeServers(view api.ClusterStatus, address string) ServerStatus {
	s := ServerStatus{ClusterStatus: view, Server: address}
	hasLeader := false
	for _, m := range s.Members {
		if m.Role == api.RoleNonVoter {
			continue
		}

		s.Voters++
		if m.Error == "" {
			s.ReachableVoters++
			hasLeader = hasLeader || m.ID == s.Leader
		}
	}

	s.Quorum = hasLeader && s.CountSpareVoters() >= 0
	return s
}

// CountSpareVoters returns how many more voters may fail. It is negative without a majority.
func (s ServerStatus) CountSpareVoters() int { return s.ReachableVoters - s.Voters/2 - 1 }

// CheckQuorum returns an error if the server cannot serve requests.
func (s ServerStatus) CheckQuorum() error {
	switch {
	case s.Quorum:
		return nil
	case s.CountSpareVoters() >= 0:
		return fmt.Errorf("no leader: server %s reaches a majority, so an election is probably under way; try again", s.Server)
	}
	return fmt.Errorf("no quorum: server %s reaches %d of %d voters and needs %d; start or reconnect the others or, if they are lost for good, see 'writ recover --help'; "+api.HintMovedServers,
		s.Server, s.ReachableVoters, s.Voters, s.Voters/2+1)
}
