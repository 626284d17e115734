package undeclared

import (
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func newConnection(peer api.ObservedPeer, port int32) api.ObservedConnection {
	return api.ObservedConnection{Workload: api.WorkloadReference{Kind: "Deployment", Name: "web"}, Peer: peer, Port: port, Protocol: "TCP", Answered: 1}
}

// newAdviser knows one node, which also serves the API.
func newAdviser() *adviser {
	slice := &discoveryv1.EndpointSlice{
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"192.0.2.1"}}},
		Ports:     []discoveryv1.EndpointPort{{Name: new("https"), Port: new(int32(6443))}},
	}
	return &adviser{report: new(Report), cluster: &cluster{
		LiveAccess: new(diagnose.LiveAccess),
		nodes:      map[string][]netip.Addr{"a": {netip.MustParseAddr("192.0.2.1")}},
		endpoints:  map[object.Key][]*discoveryv1.EndpointSlice{apiService: {slice}},
	}}
}

func TestResolveTargets(t *testing.T) {
	for _, c := range []struct {
		peer api.ObservedPeer
		port int32
		want string
	}{
		{api.ObservedPeer{Host: "API.example."}, 443, "api.example:443"},
		{api.ObservedPeer{Host: "nas"}, 445, "nas.:445"},
		{api.ObservedPeer{Host: "*.example"}, 443, "not a valid external host name"},
		{api.ObservedPeer{Host: "192.0.2.5"}, 443, "not a valid external host name"},
		{api.ObservedPeer{Host: "a\nb"}, 443, "not a valid external host name"},
		{api.ObservedPeer{Address: "10.96.3.4"}, 80, "10.96.3.4:80"}, // only Writ's cluster reserves it
		{api.ObservedPeer{Address: "169.254.169.252"}, 988, "cloud-identity/gke:80"},
		{api.ObservedPeer{Address: "fd00:ec2::23"}, 80, "cloud-identity/eks:80"},
		{api.ObservedPeer{Address: "169.254.1.1"}, 80, "is reserved"},
		{api.ObservedPeer{Address: "2001:db8::1"}, 80, `{cidrs: ["2001:db8::1/128"], ports: ["80"]}`},
		{api.ObservedPeer{Node: "a"}, 6443, "default/kubernetes:443"},
		{api.ObservedPeer{Node: "a"}, 9100, "192.0.2.1:9100"},
		{api.ObservedPeer{Node: "b"}, 9100, "address is unknown"},
	} {
		var got string
		if targets, err := newAdviser().resolveTargets(record{newConnection(c.peer, c.port), "shop", false}); err != nil {
			got = err.Error()
		} else {
			got = targets[0].formatReference("shop")
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q, want %q", c.peer, got, c.want)
		}
	}
}

func TestAdviseDescription(t *testing.T) {
	a := newAdviser()
	service := &corev1.Service{Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "https", Port: 443, Protocol: "TCP"}}}}
	for range 2 {
		a.adviseDescription(record{}, newServiceTarget(apiService, 443), service)
	}

	const want = `{cidrs: ["192.0.2.1/32"], ports: ["443:6443"]}`
	if got := a.report.Descriptions; len(got) != 1 || got[0].Value != want {
		t.Errorf("got %+v, want one with %s", got, want)
	}
}

func TestMergeRecords(t *testing.T) {
	valid := newConnection(api.ObservedPeer{Namespace: "shop", Service: "db"}, 80)
	o := &api.Observation{Outgoing: []api.ObservedConnection{
		valid,
		newConnection(api.ObservedPeer{Namespace: "shop", Service: "db\"}"}, 80),
		newConnection(api.ObservedPeer{Address: "fe80::1%\n"}, 80),
		newConnection(valid.Peer, 0),
	}}

	records, invalid := mergeRecords([]*api.Observation{o, o})
	if len(records) != 1 || records[0].Answered != 2 || invalid != 6 {
		t.Errorf("got %+v and %d invalid, want one with 2 answers and 6 invalid", records, invalid)
	}
}
