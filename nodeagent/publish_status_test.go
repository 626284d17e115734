package nodeagent

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

func TestOneAgentPublishesOnEachAddress(t *testing.T) {
	ready := []readyNode{{"a", "127.0.0.1", "127.0.0.1"}, {"b", "127.0.0.1", "127.0.0.1"}, {"c", "127.0.0.2", "127.0.0.2"}}
	for _, c := range []struct {
		self            readyNode
		clusterIP, want string
	}{
		{ready[0], "", "{[127.0.0.1 127.0.0.2] 0 false}"},
		{ready[1], "", "{[127.0.0.1 127.0.0.2] -1 true}"},
		{ready[2], "", "{[127.0.0.1 127.0.0.2] 1 false}"},
		{ready[2], "10.96.3.4", "{[127.96.3.4] -1 true}"},
		{readyNode{"unready", "192.0.2.1", "192.0.2.1"}, "", "{[127.0.0.1 127.0.0.2] -1 false}"},
	} {
		if got := fmt.Sprint(buildRoster(ready, c.self, c.clusterIP)); got != c.want {
			t.Errorf("%s, %q: got %s, want %s", c.self.name, c.clusterIP, got, c.want)
		}
	}
}

type statusCounter struct {
	api.Client
	writes int
}

func (c *statusCounter) UpdateStatus(_ context.Context, o object.Object) (object.Object, error) {
	c.writes++
	return o, nil
}

func TestOverwrittenStatusIsRewrittenSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := new(statusCounter)
		p := &publisher{a: &agent{o: Options{Client: client}}, written: map[types.UID]statusWrite{}}
		for range 600 {
			p.updateStatus(t.Context(), api.Service, new(corev1.Service), "uid", "same")
			time.Sleep(100 * time.Millisecond)
		}
		p.updateStatus(t.Context(), api.Service, new(corev1.Service), "uid", "another")
		if client.writes != 7 {
			t.Errorf("%d writes, want 6 in the minute and 1 for the change", client.writes)
		}
	})
}

func TestFirewallDoesNotMakeNodesSilent(t *testing.T) {
	peers := []network.Peer{{Pods: netip.MustParsePrefix("10.64.1.0/24")}, {Pods: netip.MustParsePrefix("10.64.2.0/24")}}
	misses, _ := missCounts{}.record(peers, []bool{true, false})
	for round := 1; round < 2*maxMisses; round++ {
		var silent []netip.Prefix
		misses, silent = misses.record(peers, []bool{false, false})
		if want := round >= minMisses && round <= maxMisses; len(silent) > 1 || (len(silent) == 1) != want {
			t.Fatalf("after %d rounds, %v are silent", round, silent)
		}
	}
}

func TestServiceKeepsItsLastEndpoints(t *testing.T) {
	near, far := netip.MustParseAddrPort("10.64.0.2:80"), netip.MustParseAddrPort("10.64.1.2:80")
	services := []network.Service{{Endpoints: []netip.AddrPort{far, near}}, {Endpoints: []netip.AddrPort{far}}}
	dropSilent(services, []netip.Prefix{netip.MustParsePrefix("10.64.1.0/24")})
	if got := fmt.Sprint(services[0].Endpoints, services[1].Endpoints); got != "[10.64.0.2:80] [10.64.1.2:80]" {
		t.Errorf("got %s", got)
	}
}
