package api

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
)

// Annotations through which nodes and the server share the pod network's state.
const (
	// AnnotationPodNetwork and AnnotationServiceNetwork on a Node are the cluster's
	// Networks, unless it has the default ones. The server sets them.
	AnnotationPodNetwork     = "writ.dev/pod-network"
	AnnotationServiceNetwork = "writ.dev/service-network"
	// AnnotationTunnel on a Node is the UDP address that receives its pods' traffic.
	AnnotationTunnel = "writ.dev/tunnel"
	// AnnotationApplied on a node's Lease is the revision up to which the node has
	// applied all Grants and EndpointSlices.
	AnnotationApplied = "writ.dev/applied-revision"
)

// ReadAppliedRevision returns the AnnotationApplied of a Lease, if it has one.
func ReadAppliedRevision(annotations map[string]string) (revision uint64, ok bool) {
	revision, err := strconv.ParseUint(annotations[AnnotationApplied], 10, 64)
	return revision, err == nil
}

// Networks are the address ranges of a cluster. Each node gets a /24 of Pods.
type Networks struct {
	Pods, Services netip.Prefix
}

// DefaultNetworks returns 10.64.0.0/16 and 10.96.0.0/16.
func DefaultNetworks() Networks {
	return Networks{Pods: netip.MustParsePrefix("10.64.0.0/16"), Services: netip.MustParsePrefix("10.96.0.0/16")}
}

// ReadNetworks returns the ranges in a Node's annotations.
func ReadNetworks(annotations map[string]string) Networks {
	pods, podsErr := netip.ParsePrefix(annotations[AnnotationPodNetwork])
	services, servicesErr := netip.ParsePrefix(annotations[AnnotationServiceNetwork])
	if podsErr != nil || servicesErr != nil {
		return DefaultNetworks()
	}
	return Networks{pods, services}
}

// Validate checks the sizes of the ranges, and that they overlap nothing.
func (n Networks) Validate() error {
	if err := validateRange("--service-cidr", n.Services); err != nil {
		return err
	}
	return validateRange("--pod-cidr", n.Pods,
		ReservedRange{n.Services, "Services (--service-cidr)"}, ReservedRange{netip.MustParsePrefix(APIServiceIP + "/32"), "the API"})
}

func validateRange(flag string, p netip.Prefix, others ...ReservedRange) error {
	if !p.Addr().Is4() || p.Bits() < 12 || p.Bits() > 24 {
		return fmt.Errorf("%s %s must be an IPv4 range from /12 to /24", flag, p)
	}
	if p != p.Masked() {
		return fmt.Errorf("%s %s has host bits set; use %s", flag, p, p.Masked())
	}
	for _, r := range append(others, hostRanges...) {
		if p.Overlaps(r.Prefix) {
			return fmt.Errorf("%s %s overlaps %s, which is for %s; choose another range", flag, p, r.Prefix, r.Use)
		}
	}
	return nil
}

// ReservedRange is an address range that no external target can open.
type ReservedRange struct {
	Prefix netip.Prefix
	// Use says what the range is for.
	Use string
}

// hostRanges are reserved in every cluster.
var hostRanges = []ReservedRange{
	{netip.MustParsePrefix("0.0.0.0/8"), "the local host"},
	{netip.MustParsePrefix("127.0.0.0/8"), "loopback"},
	{netip.MustParsePrefix("169.254.0.0/16"), "link-local addresses and cloud metadata"},
	{netip.MustParsePrefix("100.100.100.200/32"), "cloud metadata"},
	{netip.MustParsePrefix("168.63.129.16/32"), "cloud metadata"},
	{netip.MustParsePrefix("224.0.0.0/3"), "multicast and broadcast"},
}

// ListReserved returns the ranges that are excluded from every external CIDR and
// DNS answer. The zero Networks has only those that every cluster reserves.
func (n Networks) ListReserved() []ReservedRange {
	if n == (Networks{}) {
		return slices.Clone(hostRanges)
	}
	return append([]ReservedRange{{n.Pods, "pods"}, {n.Services, "Services"}}, hostRanges...)
}

// FindReserved returns the reserved range that contains all of a prefix.
func (n Networks) FindReserved(p netip.Prefix) (ReservedRange, bool) {
	for _, r := range n.ListReserved() {
		if r.Prefix.Bits() <= p.Bits() && r.Prefix.Contains(p.Addr()) {
			return r, true
		}
	}
	return ReservedRange{}, false
}

// FirstNodePort and LastNodePort are the range of node ports.
const FirstNodePort, LastNodePort = 30000, 32767
