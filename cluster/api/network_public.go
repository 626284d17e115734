package api

import (
	"net/netip"
	"slices"
)

// AnyPublicHost is the host of an [ExternalTarget] that covers every public address,
// and every name that leads to one.
const AnyPublicHost = "*"

// privateRanges are not public, although a Dependency may declare some of them by name.
var privateRanges = []ReservedRange{
	{netip.MustParsePrefix("10.0.0.0/8"), "private networks"},
	{netip.MustParsePrefix("172.16.0.0/12"), "private networks"},
	{netip.MustParsePrefix("192.168.0.0/16"), "private networks"},
	{netip.MustParsePrefix("100.64.0.0/10"), "carrier-grade NAT"},
	{netip.MustParsePrefix("192.0.0.0/24"), "protocol assignments and cloud metadata"},
	{netip.MustParsePrefix("198.18.0.0/15"), "benchmarks"},

	// These three ranges are all of IPv6 but its global range, 2000::/3.
	{netip.MustParsePrefix("::/3"), "loopback, and mapped or translated IPv4 addresses"},
	{netip.MustParsePrefix("4000::/2"), "future use"},
	{netip.MustParsePrefix("8000::/1"), "private, link-local and multicast addresses"},
	// The addresses of these tunnels contain an IPv4 address, which may be private.
	{netip.MustParsePrefix("2001::/32"), "Teredo tunnels"},
	{netip.MustParsePrefix("2002::/16"), "6to4 tunnels"},
}

// ListNonPublic returns the ranges that [AnyPublicHost] never covers in a cluster whose
// machines have the given addresses. The ranges for documentation count as public.
func (n Networks) ListNonPublic(machines []netip.Addr) []ReservedRange {
	ranges := append(n.ListReserved(), privateRanges...)
	for _, address := range machines {
		if _, isListed := findRange(ranges, address); !isListed {
			ranges = append(ranges, ReservedRange{netip.PrefixFrom(address, address.BitLen()), "a machine of the cluster"})
		}
	}
	return ranges
}

// FindNonPublic returns the range of [Networks.ListNonPublic] that has an address, and
// whether there is one. An invalid address is not public either.
func (n Networks) FindNonPublic(address netip.Addr, machines []netip.Addr) (ReservedRange, bool) {
	var matching []netip.Addr
	if slices.Contains(machines, address) {
		matching = append(matching, address)
	}

	r, isListed := findRange(n.ListNonPublic(matching), address)
	return r, isListed || !address.IsValid()
}

func findRange(ranges []ReservedRange, address netip.Addr) (ReservedRange, bool) {
	for _, r := range ranges {
		if r.Prefix.Contains(address.WithZone("")) {
			return r, true
		}
	}
	return ReservedRange{}, false
}
