package main

import (
	"net"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestReleasedCluster provides what the fixture has stored: the servers' ports,
// the node's address, and /srv for the Source's repository.
func TestReleasedCluster(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	lo, err := netlink.LinkByName("lo")
	must(t, err)
	must(t, netlink.LinkSetUp(lo))
	must(t, netlink.AddrAdd(lo, &netlink.Addr{IPNet: netlink.NewIPNet(net.IPv4(198, 51, 100, 1))}))
	params := releasedScripts(t, nil, "cluster")
	params.Cmds["mountsrv"] = func(ts *testscript.TestScript, _ bool, _ []string) {
		ts.Check(unix.Mount(ts.Getenv("WORK"), "/srv", "", unix.MS_BIND, ""))
	}
	testscript.Run(t, params)
}

// TestReleasedCertificates has its own network, because the fixture has stored the
// authority's port.
func TestReleasedCertificates(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	lo, err := netlink.LinkByName("lo")
	must(t, err)
	must(t, netlink.LinkSetUp(lo))

	testscript.Run(t, releasedScripts(t, nil, "certificates"))
}

// TestReleasedUp has its own network, because the fixture has stored the ports of its URLs.
func TestReleasedUp(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	lo, err := netlink.LinkByName("lo")
	must(t, err)
	must(t, netlink.LinkSetUp(lo))

	testscript.Run(t, releasedScripts(t, nil, "up"))
}
