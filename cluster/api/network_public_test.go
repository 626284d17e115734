package api

import (
	"net/netip"
	"strings"
	"testing"
)

func TestFindNonPublic(t *testing.T) {
	const (
		public = `192.0.2.1 198.51.100.2 203.0.113.1 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0
			192.0.1.0 192.169.0.0 198.17.255.255 198.20.0.0 168.63.129.17 223.255.255.255 2001:db8::2`
		other = `10.0.0.0 10.255.255.255 172.16.0.0 172.31.255.255 192.168.1.1 100.64.0.0 100.127.255.255 127.0.0.1 0.1.2.3
			169.254.169.254 168.63.129.16 100.100.100.200 192.0.0.192 198.18.0.0 198.19.255.255 224.0.0.1 240.0.0.1 255.255.255.255
			:: ::1 fd00:ec2::254 fe80::1 fe80::1%eth0 ff02::1 ::ffff:192.0.2.1 64:ff9b::a00:1 64:ff9b:1::1 2002:a00:1::1 2001::1
			198.51.100.1 2001:db8::1 203.0.114.1 203.0.115.1 invalid`
	)
	networks := Networks{Pods: netip.MustParsePrefix("203.0.114.0/24"), Services: netip.MustParsePrefix("203.0.115.0/24")}
	machines := []netip.Addr{netip.MustParseAddr("198.51.100.1"), netip.MustParseAddr("2001:db8::1")}

	for list, want := range map[string]bool{public: false, other: true} {
		for text := range strings.FieldsSeq(list) {
			address, _ := netip.ParseAddr(text)
			if r, got := networks.FindNonPublic(address, machines); got != want {
				t.Errorf("%s is not public: %v (%v), want %v", text, got, r, want)
			}
		}
	}
}
