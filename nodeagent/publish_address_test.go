package nodeagent

import (
	"fmt"
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func newTestHostNetwork() hostNetwork {
	public := netip.MustParseAddr("192.0.2.1")
	return hostNetwork{
		addresses:     []netip.Addr{public, netip.MustParseAddr("10.8.0.1"), netip.MustParseAddr("172.16.0.1")},
		defaultSource: public,
	}
}

func TestChoosePublishAddress(t *testing.T) {
	for name, c := range map[string]struct {
		requested, node string
		want            publishAddress
	}{
		"the node's address":      {"10.8.0.1", "10.8.0.1", publishAddress{listen: "10.8.0.1"}},
		"public interface":        {"192.0.2.1", "10.8.0.1", publishAddress{listen: "192.0.2.1", external: "192.0.2.1"}},
		"all addresses":           {"0.0.0.0", "10.8.0.1", publishAddress{listen: "0.0.0.0", external: "192.0.2.1"}},
		"all, on loopback":        {"0.0.0.0", "127.0.0.1", publishAddress{listen: "0.0.0.0"}},
		"behind NAT":              {"198.51.100.1", "10.8.0.1", publishAddress{listen: "0.0.0.0", external: "198.51.100.1"}},
		"missing private address": {"172.16.0.9", "10.8.0.1", publishAddress{listen: "172.16.0.9", external: "172.16.0.9"}},
	} {
		got := newTestHostNetwork().choosePublishAddress(c.requested, netip.MustParseAddr(c.node))
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestCheckPublishAddress(t *testing.T) {
	for address, isValid := range map[string]bool{
		"172.16.0.1": true, "0.0.0.0": true, "127.0.0.9": true, "198.51.100.1": true,
		"172.16.0.9": false, "100.64.0.1": false, "224.0.0.1": false, "255.255.255.255": false,
	} {
		err := newTestHostNetwork().checkPublishAddress(netip.MustParseAddr(address))
		if (err == nil) != isValid {
			t.Errorf("%s: got %v, want valid = %t", address, err, isValid)
		}
	}
}

func TestRosterHasExternalAddresses(t *testing.T) {
	newNode := func(name, internal, external string) *corev1.Node {
		n := new(corev1.Node)
		n.Name = name
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: internal}}
		if external != "" {
			n.Status.Addresses = append(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeExternalIP, Address: external})
		}
		return n
	}
	ready := listReadyNodes([]*corev1.Node{
		newNode("a", "10.8.0.1", "192.0.2.1"),
		newNode("b", "10.8.0.2", ""),
		newNode("c", "10.8.0.3", "192.0.2.1"),
	})

	// c shares a floating address with a, so it opens its ports and has no entry.
	for i, want := range []string{
		"{[192.0.2.1 10.8.0.2] 0 false}",
		"{[192.0.2.1 10.8.0.2] 1 false}",
		"{[192.0.2.1 10.8.0.2] -1 false}",
	} {
		if got := fmt.Sprint(buildRoster(ready, ready[i], "")); got != want {
			t.Errorf("node %s: got %s, want %s", ready[i].name, got, want)
		}
	}
}
