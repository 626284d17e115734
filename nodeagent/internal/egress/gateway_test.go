package egress

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

var (
	podIP  = netip.MustParseAddr("10.64.0.2")
	nodeIP = netip.MustParseAddr("198.51.100.1")
)

// testGateway has no sockets: it resolves every name to one address, and dials pipes.
type testGateway struct {
	*Gateway
	Network
	t       *testing.T
	address string
	rules   []network.Egress
	reports []Report
	dialed  string
}

func newTestGateway(t *testing.T, grants ...*api.GrantSpec) *testGateway {
	g := &testGateway{t: t, address: "192.0.2.1"}
	g.Gateway = New(Options{
		Network: g, APIAddress: func() string { return "server:6443" }, Logger: slog.New(slog.DiscardHandler),
		IsLocal: func(a netip.Addr) bool { return a == nodeIP },
		Report:  func(r Report) { g.reports = append(g.reports, r) },
		LookupIP: func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(g.address)}, nil
		},
		Dial: func(_ context.Context, _, address string) (net.Conn, error) {
			g.dialed = address
			c, _ := net.Pipe()
			return c, nil
		},
	})
	g.setPod("a", grants...)
	return g
}

func (g *testGateway) ProgramEgress(rules []network.Egress) error {
	g.rules = rules
	return nil
}

func (g *testGateway) setPod(uid string, grants ...*api.GrantSpec) {
	if err := g.SetPods(map[netip.Addr]Pod{podIP: {UID: uid, Grants: grants}}); err != nil {
		g.t.Fatal(err)
	}
}

func (g *testGateway) resolves(host string) bool {
	name := dns.ExternalName{Host: host}
	if !g.Authorize(podIP, name) {
		return false
	}
	_, err := g.LookupHost(g.t.Context(), podIP, name)
	return err == nil
}

func (g *testGateway) dial(ip string) net.Conn {
	c, _ := g.connect(g.t.Context(), podIP, netip.AddrPortFrom(netip.MustParseAddr(ip), 443), network.TCP)
	return c
}

func grant(targets ...api.ExternalTarget) *api.GrantSpec { return &api.GrantSpec{External: targets} }

func TestReservedAddressesAreNeverOpened(t *testing.T) {
	g := newTestGateway(t, grant(api.ExternalTarget{Host: "a.example"}, api.ExternalTarget{CIDR: "0.0.0.0/0"}))
	for address, want := range map[string]bool{
		"192.0.2.1": true, "10.1.2.3": true,
		"10.64.3.4": false, "10.96.0.1": false, "10.96.9.9": false, "127.0.0.1": false, "0.0.0.0": false, "::1": false,
		"::ffff:127.0.0.1": false, "169.254.169.254": false, "100.100.100.200": false, "255.255.255.255": false, nodeIP.String(): false,
	} {
		g.address = address
		if resolves, connects := g.resolves("a.example"), g.dial(address) != nil; resolves != want || connects != want {
			t.Errorf("%s: resolves %v, connects %v, want %v", address, resolves, connects, want)
		}
	}
}

func TestNodeAndAPINeedTheirOwnDeclarations(t *testing.T) {
	toAPI := grant(api.ExternalTarget{CIDR: api.APIServiceIP + "/32", Ports: []int32{443}})
	toAPI.ClusterIP = api.APIServiceIP
	g := newTestGateway(t, toAPI, grant(api.ExternalTarget{CIDR: nodeIP.String() + "/32"}))
	if g.dial(nodeIP.String()) == nil {
		t.Error("the node's address is closed although it is declared")
	}
	if g.dial(api.APIServiceIP) == nil || g.dialed != "server:6443" {
		t.Errorf("the API's Service leads to %q", g.dialed)
	}
}

func TestWildcardMatchingAndLimit(t *testing.T) {
	g := newTestGateway(t, grant(api.ExternalTarget{Host: "*.cdn.example"}, api.ExternalTarget{Host: "pay.example"}))
	for host, want := range map[string]bool{"a.cdn.example": true, "a.b.cdn.example": true, "cdn.example": false, "xcdn.example": false, "a.pay.example": false} {
		if got := g.resolves(host); got != want {
			t.Errorf("%s resolves: %v, want %v", host, got, want)
		}
	}
	for i := range maxWildcardNames {
		g.Authorize(podIP, dns.ExternalName{Host: fmt.Sprintf("n%d.cdn.example", i)})
	}
	if g.resolves("new.cdn.example") || !g.resolves("a.cdn.example") || !g.resolves("pay.example") {
		t.Error("the limit must stop new wildcard names, and only those")
	}
}

func TestExpiryKeepsOpenConnections(t *testing.T) {
	declared := grant(api.ExternalTarget{Host: "a.example"})
	g := newTestGateway(t, declared)
	g.resolves("a.example")
	open := g.dial("192.0.2.1")
	expire := func(lifetimes time.Duration) {
		if err := g.expireAnswers(t.Context(), time.Now().Add(lifetimes*answerLifetime)); err != nil {
			t.Fatal(err)
		}
	}
	if expire(2); g.dial("192.0.2.1") == nil {
		t.Error("an address that the name still has was closed")
	}
	g.address = "192.0.2.2"
	if expire(4); g.dial("192.0.2.1") != nil || len(g.rules) != 1 || g.rules[0].To.String() != "192.0.2.2/32" {
		t.Errorf("the old address is still open; rules: %v", g.rules)
	}
	if !g.pods[podIP].stillAllows(open.(*flow).candidates) {
		t.Error("expiry revoked an open connection")
	}

	// Another pod with the same address inherits neither answers nor connections.
	g.setPod("b", declared)
	if _, err := open.Read(make([]byte, 1)); err == nil || len(g.rules) != 0 || g.dial("192.0.2.2") != nil {
		t.Errorf("read: %v; rules: %v", err, g.rules)
	}
}

func TestObserveRecordsEachNameOfASharedAddress(t *testing.T) {
	observed := grant(api.ExternalTarget{Host: "*"}, api.ExternalTarget{CIDR: "0.0.0.0/0"})
	observed.Observed = true
	g := newTestGateway(t, observed, grant(api.ExternalTarget{Host: "declared.example"}))
	for _, host := range []string{"a.example", "b.example", "declared.example"} {
		g.resolves(host)
	}
	g.dial("192.0.2.1")
	g.dial("192.0.2.9")
	var got []string
	for _, r := range g.reports {
		got = append(got, r.Reason+" "+r.Target)
	}
	slices.Sort(got)
	if want := []string{"ObservedAccess 192.0.2.9:443", "ObservedAccess a.example:443", "ObservedAccess b.example:443"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTrafficOutlivesItsPod(t *testing.T) {
	g := newTestGateway(t, &api.GrantSpec{DependencyUID: "d", External: []api.ExternalTarget{{CIDR: "192.0.2.0/24"}}})
	g.dial("192.0.2.1")
	g.CollectTraffic()
	g.dial("192.0.2.1")
	g.setPod("b")
	if got := g.CollectTraffic(); got["d"].Connections != 1 || len(g.traffic) != 0 {
		t.Errorf("collected %v and kept %d counters, want 1 connection and none", got, len(g.traffic))
	}
}

func TestOverlappingDependenciesAreAllCounted(t *testing.T) {
	declare := func(uid string, targets ...api.ExternalTarget) *api.GrantSpec {
		return &api.GrantSpec{DependencyUID: uid, External: targets}
	}
	g := newTestGateway(t,
		declare("wildcard", api.ExternalTarget{Host: "*.example"}),
		declare("host", api.ExternalTarget{Host: "a.example"}),
		declare("same address", api.ExternalTarget{Host: "b.example"}),
		declare("ranges", api.ExternalTarget{CIDR: "192.0.2.0/24"}, api.ExternalTarget{CIDR: "192.0.2.1/32"}),
		declare("other host", api.ExternalTarget{Host: "c.example"}),
		declare("other port", api.ExternalTarget{Host: "a.example", Ports: []int32{80}}),
	)
	g.resolves("a.example")
	g.resolves("b.example")
	g.dial("192.0.2.1")
	g.dial("192.0.2.1")

	got := g.CollectTraffic()
	for uid, want := range map[string]uint64{"wildcard": 2, "host": 2, "same address": 2, "ranges": 2, "other host": 0, "other port": 0} {
		if got[uid].Connections != want {
			t.Errorf("%s has %d connections, want %d", uid, got[uid].Connections, want)
		}
	}
}

func grantPublicHosts() *api.GrantSpec {
	return &api.GrantSpec{DependencyUID: "public", Public: []api.ExternalTarget{{Host: api.AnyPublicHost, Ports: []int32{443}}}}
}

func TestPublicHostsExcludeOtherAddresses(t *testing.T) {
	g := newTestGateway(t)
	pod := Pod{UID: "a", Grants: []*api.GrantSpec{grantPublicHosts()}, Machines: []netip.Addr{netip.MustParseAddr("198.51.100.2")}}
	if err := g.SetPods(map[netip.Addr]Pod{podIP: pod}); err != nil {
		t.Fatal(err)
	}

	// One name has each address in turn, as in DNS rebinding.
	for address, want := range map[string]bool{
		"192.0.2.1": true, "203.0.113.9": true,
		"10.1.2.3": false, "10.64.3.4": false, "127.0.0.1": false, "169.254.169.254": false, "168.63.129.16": false,
		"::ffff:10.1.2.3": false, nodeIP.String(): false, "198.51.100.2": false,
	} {
		g.address, g.reports = address, nil
		if resolves, connects := g.resolves("a.example"), g.dial(address) != nil; resolves != want || connects != want {
			t.Errorf("%s: resolves %v, connects %v, want %v", address, resolves, connects, want)
		}
		if !want && (len(g.reports) != 2 || g.reports[0].NotPublic == "" || g.reports[1].NotPublic == "") {
			t.Errorf("%s: the reports do not say why: %v", address, g.reports)
		}
	}

	open := g.dial("192.0.2.1")
	pod.Machines = []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	if err := g.SetPods(map[netip.Addr]Pod{podIP: pod}); err != nil {
		t.Fatal(err)
	}
	if _, err := open.Read(make([]byte, 1)); err == nil {
		t.Error("a connection survived although its address became a node's")
	}
}

func TestPrivateHostsKeepTheirOwnDeclarations(t *testing.T) {
	for _, c := range []struct {
		target   api.ExternalTarget
		connects bool
	}{
		{api.ExternalTarget{Host: "nas.example", Ports: []int32{443}}, true},
		{api.ExternalTarget{CIDR: "10.1.0.0/16", Ports: []int32{443}}, true},
		{api.ExternalTarget{Host: "nas.example", Ports: []int32{445}}, false},
	} {
		g := newTestGateway(t, grantPublicHosts(), grant(c.target))
		g.address = "10.1.2.3"
		if resolves, connects := g.resolves("nas.example"), g.dial(g.address) != nil; !resolves || connects != c.connects {
			t.Errorf("%v: resolves %v, connects %v", c.target, resolves, connects)
		}
	}
}

func TestPublicHostsAreCountedWithinBounds(t *testing.T) {
	const excess = 10
	g := newTestGateway(t, grantPublicHosts())
	for i := range maxCountedHosts + excess {
		if !g.resolves(fmt.Sprintf("n%d.example", i)) || g.dial(g.address) == nil {
			t.Fatalf("host %d is refused: %v", i, g.reports)
		}
	}
	if names := len(g.pods[podIP].answers); names > maxWildcardNames || len(g.rules) != 1 {
		t.Errorf("the gateway keeps %d names and %d packet rules", names, len(g.rules))
	}

	counts := map[string]uint64{}
	for _, h := range g.ListHosts("public", "*:443") {
		counts[h.Target] = h.Connections
	}
	if len(counts) != maxCountedHosts+1 || counts["n0.example:443"] != 1 || counts[api.OtherHosts] != excess {
		t.Errorf("got %d counters, %d connections to the first host and %d to others", len(counts), counts["n0.example:443"], counts[api.OtherHosts])
	}
}
