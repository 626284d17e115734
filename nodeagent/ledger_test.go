package nodeagent

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

func TestLedgerAttributesRemovedEdges(t *testing.T) {
	local, remote, server := netip.MustParseAddr("10.64.0.2"), netip.MustParseAddr("10.64.1.2"), netip.MustParseAddr("10.64.0.3")
	l := &ledger{
		owners: edgeOwners{}, accounts: map[string]api.Traffic{}, readExternal: func() map[string]api.Traffic { return nil },
		readEdges: func() (map[network.Edge]network.Count, error) {
			return map[network.Edge]network.Count{
				{From: local, To: server, Proto: network.TCP, Port: 80}:  {Bytes: 1},
				{From: local, To: server, Proto: network.TCP, Port: 81}:  {Bytes: 10},
				{From: remote, To: server, Proto: network.TCP, Port: 80}: {Bytes: 100},
			}, nil
		},
	}
	grants := []*api.Grant{{Spec: api.GrantSpec{
		Dependency: "default/d", DependencyUID: "d", From: []api.GrantSource{{IP: local.String(), PodUID: "web"}, {IP: remote.String()}},
		Ports: []api.GrantPort{{Endpoints: []api.GrantEndpoint{{IP: server.String(), Port: 80}}}},
	}}}
	for _, step := range []struct {
		name     string
		programs [][]*api.Grant
		want     uint64
	}{
		{"granted", [][]*api.Grant{grants}, 1},
		{"unchanged", nil, 2},
		{"just removed", [][]*api.Grant{nil}, 3},
		{"removed earlier", nil, 3},
		{"granted and removed between collections", [][]*api.Grant{grants, nil}, 4},
	} {
		for _, p := range step.programs {
			l.beginProgram(p, tenants{local: {uid: "web"}})
			l.finishProgram()
		}
		if got, _, err := l.collect(time.Now()); got["d"].Bytes != step.want {
			t.Errorf("%s: got %v, %v; want %d bytes", step.name, got, err, step.want)
		}
	}
}

func TestLedgerEvictionShortensThePeriod(t *testing.T) {
	l := &ledger{accounts: map[string]api.Traffic{}}
	for i := range int64(maxAccounts + 2) {
		l.accounts[fmt.Sprint(i)] = api.Traffic{LastUsed: time.Unix(i, 0)}
	}
	if l.evictAccounts(); len(l.accounts) != maxAccounts || l.since.Unix() != 1 {
		t.Errorf("%d accounts since %d, want %d since 1", len(l.accounts), l.since.Unix(), maxAccounts)
	}
}

func TestLedgerRestartsThePeriodAfterUncountedTraffic(t *testing.T) {
	l := &ledger{
		path:         filepath.Join(t.TempDir(), "traffic"),
		since:        time.Unix(1, 0),
		accounts:     map[string]api.Traffic{},
		readExternal: func() map[string]api.Traffic { return nil },
		readEdges: func() (map[network.Edge]network.Count, error) {
			return map[network.Edge]network.Count{}, network.ErrCountersFull
		},
	}
	_, _, _ = l.collect(time.Unix(2, 0))
	_, _, _ = l.collect(time.Unix(3, 0))

	restarted := &ledger{path: l.path}
	if err := restarted.load(); err != nil || restarted.since.Unix() != 3 {
		t.Errorf("complete since %d, %v; want 3", restarted.since.Unix(), err)
	}
}

func TestLedgerCountsFirstUseWhileNoAgentRan(t *testing.T) {
	client := netip.MustParseAddr("10.64.0.2")
	server := netip.MustParseAddr("10.64.0.3")
	l := &ledger{
		owners:       edgeOwners{},
		accounts:     map[string]api.Traffic{"counted": {Bytes: 10, LastUsed: time.Unix(1, 0)}},
		readExternal: func() map[string]api.Traffic { return nil },
		readEdges:    func() (map[network.Edge]network.Count, error) { return nil, nil },
		inherited: map[network.Edge]network.Count{
			{From: client, To: server, Proto: network.TCP, Port: 80}: {Bytes: 10},
			{From: client, To: server, Proto: network.TCP, Port: 81}: {Bytes: 20},
		},
	}

	var grants []*api.Grant
	for uid, port := range map[string]int32{"counted": 80, "missed": 81, "idle": 82} {
		grants = append(grants, &api.Grant{Spec: api.GrantSpec{
			Dependency:    "default/" + uid,
			DependencyUID: uid,
			From:          []api.GrantSource{{IP: client.String(), PodUID: "web"}},
			Ports:         []api.GrantPort{{Endpoints: []api.GrantEndpoint{{IP: server.String(), Port: port}}}},
		}})
	}

	_, _, _ = l.collect(time.Unix(2, 0)) // before the agent has its Grants
	l.beginProgram(grants, tenants{client: {uid: "web"}})
	l.finishProgram()

	got, _, err := l.collect(time.Unix(3, 0))
	for uid, want := range map[string]uint64{"counted": 10, "missed": 20, "idle": 0} {
		if err != nil || got[uid].Bytes != want {
			t.Errorf("%s: got %d bytes, %v; want %d", uid, got[uid].Bytes, err, want)
		}
	}
}
