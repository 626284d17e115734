package nodeagent

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

// The Grants of a Service reach a node one by one, but its pods share one load balancer.
func TestBalancerSendsNobodyToARefusedEndpoint(t *testing.T) {
	blue := []api.GrantEndpoint{{IP: "10.64.1.1", Port: 80, PodUID: "blue"}}
	green := []api.GrantEndpoint{{IP: "10.64.1.2", Port: 80, PodUID: "green"}}
	pods := tenants{netip.MustParseAddr("10.64.0.1"): {uid: "client"}}
	local := api.GrantSource{IP: "10.64.0.1", PodUID: "client"}
	remote := api.GrantSource{IP: "10.64.2.1", PodUID: "remote"}
	grant := func(dependency string, from api.GrantSource, ready, draining []api.GrantEndpoint) *api.Grant {
		return &api.Grant{Spec: api.GrantSpec{
			Dependency: dependency, ServiceName: "store", ClusterIP: "10.96.0.9", From: []api.GrantSource{from},
			Ports: []api.GrantPort{{Protocol: "TCP", Port: 80, Endpoints: ready, NotReady: draining}},
		}}
	}

	for _, c := range []struct {
		name   string
		grants []*api.Grant
		want   []string
	}{
		{"one Grant lags", []*api.Grant{grant("a", local, green, blue), grant("b", local, blue, nil)}, []string{"10.64.1.1:80"}},
		{"both have moved", []*api.Grant{grant("a", local, green, blue), grant("b", local, green, blue)}, []string{"10.64.1.2:80"}},
		{"another node's consumer is ahead", []*api.Grant{grant("a", remote, green, blue), grant("b", local, blue, nil)}, []string{"10.64.1.1:80"}},
		{"a backend's own Grant is ahead", []*api.Grant{grant("", local, green, nil), grant("b", local, blue, nil)}, []string{"10.64.1.1:80"}},
		{"a backend's own Grant has only its pods", []*api.Grant{grant("", local, green, nil), grant("b", local, slices.Concat(blue, green), nil)}, []string{"10.64.1.1:80", "10.64.1.2:80"}},
		{"no endpoint is in all Grants", []*api.Grant{grant("a", local, green, nil), grant("b", local, nil, nil)}, []string{"10.64.1.2:80"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			state, _ := rulesOf(c.grants, pods)

			var got []string
			for _, end := range state.Services[0].Endpoints {
				got = append(got, end.String())
			}
			slices.Sort(got)
			if !slices.Equal(got, c.want) {
				t.Errorf("endpoints %v, want %v", got, c.want)
			}
		})
	}
}

func TestWideAndNarrowGrantsShareAStableAddress(t *testing.T) {
	client, address := netip.MustParseAddr("10.64.0.1"), netip.MustParseAddr("10.96.0.9")
	pods := tenants{client: {uid: "client"}}
	grant := func(port int32, ready ...api.GrantEndpoint) *api.Grant {
		return &api.Grant{Spec: api.GrantSpec{
			Dependency: "d", ServiceName: "web", ClusterIP: address.String(), Headless: true,
			From:  []api.GrantSource{{IP: client.String(), PodUID: "client"}},
			Ports: []api.GrantPort{{Protocol: "TCP", Port: port, Endpoints: ready}},
		}}
	}

	_, views := rulesOf([]*api.Grant{grant(0)}, pods)
	if names := views[client].Services; len(names) != 1 || names[0].IP != address {
		t.Errorf("without a ready pod, the client resolves %v", names)
	}

	state, _ := rulesOf([]*api.Grant{
		grant(0, api.GrantEndpoint{IP: "10.64.1.1"}, api.GrantEndpoint{IP: "10.64.1.2"}),
		grant(8000, api.GrantEndpoint{IP: "10.64.1.2", Port: 8000}),
	}, pods)
	common := []netip.AddrPort{netip.MustParseAddrPort("10.64.1.2:0")}
	if len(state.Services) != 1 || state.Services[0].Port != 0 || !slices.Equal(state.Services[0].Endpoints, common) {
		t.Errorf("got %v, want one Service on the port 0 with %v", state.Services, common)
	}
}
