package network

import (
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestProbeTunnel(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	forEachCarrier(t, func(t *testing.T, a, b *testNode, _, _ *testPod) {
		expect := func(state string, want api.TunnelProbe) {
			t.Helper()
			got, err := a.ProbeTunnel(t.Context(), []Peer{b.peer})
			if err != nil || got[0] != want {
				t.Errorf("%s: got %+v, %v; want %+v", state, got, err, want)
			}
		}
		expect("connected", api.TunnelProbe{})

		must(t, b.machine.do(func() error {
			return netlink.LinkSetMTU(&netlink.Device{Name: "lan"}, underlayMTU-100)
		}))
		expect("with a narrow path", api.TunnelProbe{LostBytes: underlayMTU - tunnelOverhead})

		must(t, b.SetPeers(b.peer.Pods, nil))
		expect("disconnected", api.TunnelProbe{Unanswered: true})
	})
}
