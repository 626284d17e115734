package network

import (
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/userdata"
	"golang.org/x/sys/unix"
)

// anySize is the size in the key of a Service's fallback endpoint. A packet keeps the
// rules that it started with, but sees each commit's elements at once, so it can miss
// both the old and the new size of a Service. The fallback's key and rule never change.
const anySize = 0

// encodeServices maps daddr . proto . port . size . index to an endpoint, where
// size is the Service's number of endpoints. It also returns the sizes in use.
func encodeServices(services []Service) (elements, map[uint32]bool, error) {
	endpoints, sizes := elements{}, map[uint32]bool{}
	for _, s := range services {
		if !s.IP.Is4() {
			return nil, nil, fmt.Errorf("service address %q is not IPv4", s.IP)
		}
		sorted := slices.Compact(slices.SortedFunc(slices.Values(s.Endpoints), netip.AddrPort.Compare))
		var key elementKey
		copy(key[:], s.IP.AsSlice())
		key[4] = byte(s.Proto)
		binary.BigEndian.PutUint16(key[8:], s.Port)

		fallback := key
		binary.NativeEndian.PutUint32(fallback[12:], anySize)
		binary.NativeEndian.PutUint32(key[12:], uint32(len(sorted)))

		for i, end := range sorted {
			if !end.Addr().Is4() {
				return nil, nil, fmt.Errorf("endpoint %s of service %s is not IPv4", end, s.IP)
			}
			binary.NativeEndian.PutUint32(key[16:], uint32(i))
			var value elementValue
			copy(value[:], end.Addr().AsSlice())
			binary.BigEndian.PutUint16(value[4:], end.Port())
			endpoints[key], sizes[uint32(len(sorted))] = value, true
			endpoints[fallback] = value
		}
	}
	return endpoints, sizes, nil
}

func decodeBackend(key elementKey, value elementValue) backend {
	return backend{
		proto:    Protocol(key[4]),
		virtual:  netip.AddrPortFrom(netip.AddrFrom4([4]byte(key[:4])), binary.BigEndian.Uint16(key[8:])),
		endpoint: netip.AddrPortFrom(netip.AddrFrom4([4]byte(value[:4])), binary.BigEndian.Uint16(value[4:])),
	}
}

// findDeparted lists the endpoints that are in was and not in want.
func findDeparted(was, want elements) map[backend]bool {
	gone := map[backend]bool{}
	for key, value := range was {
		if want[key] != value {
			gone[decodeBackend(key, value)] = true
		}
	}
	for key, value := range want {
		delete(gone, decodeBackend(key, value))
	}
	return gone
}

// setBalancingRules keeps rules for each size of Service, because the range
// of a random number is a constant of its rule. A lookup that misses falls
// through, so a Service may have elements of two sizes while it changes.
func (r *rules) setBalancingRules(sizes map[uint32]bool) error {
	if r.sizes != nil && maps.Equal(r.sizes, sizes) {
		return nil
	}
	stale, err := r.w.listRules(r.balance)
	if err != nil {
		return err
	}
	for size := range sizes {
		for suffix, translation := range map[string][]expr.Any{"": r.translateService(size), ", any port": r.translateAnyPort(size)} {
			comment := userdata.AppendString(nil, userdata.TypeComment, fmt.Sprintf("%d endpoints%s", size, suffix))
			if stale[string(comment)] != nil {
				delete(stale, string(comment))
				continue
			}
			if err := r.w.reserve(ruleSize); err != nil {
				return err
			}
			rule := newRule(r.balance, translation)
			rule.UserData = comment
			r.w.conn.AddRule(rule)
		}
	}
	for _, rule := range stale {
		if err := r.w.reserve(ruleSize); err != nil {
			return err
		}
		if err := r.w.conn.DelRule(rule); err != nil {
			return err
		}
	}
	r.sizes = sizes
	return nil
}

// translateService sends a connection to a random endpoint of a Service of that size.
func (r *rules) translateService(size uint32) []expr.Any {
	return append(r.pickEndpoint(size, transport(reg2, offPort)),
		&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: reg0, RegProtoMin: reg1, Specified: true},
	)
}

// translateAnyPort is translateService for a Service with the port 0. It keeps the port.
func (r *rules) translateAnyPort(size uint32) []expr.Any {
	return append(r.pickEndpoint(size, &expr.Immediate{Register: reg2, Data: make([]byte, 4)}),
		&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: reg0},
	)
}

// pickEndpoint loads an endpoint's address into reg0 and its port into reg1. loadPort
// puts the Service's port into reg2.
func (r *rules) pickEndpoint(size uint32, loadPort expr.Any) []expr.Any {
	return []expr.Any{
		network(reg0, offDestination),
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: reg1},
		loadPort,
		&expr.Immediate{Register: reg3, Data: binaryutil.NativeEndian.PutUint32(size)},
		&expr.Numgen{Register: reg4, Modulus: max(size, 1), Type: unix.NFT_NG_RANDOM},
		&expr.Lookup{SourceRegister: reg0, DestRegister: reg0, IsDestRegSet: true, SetName: r.sets.services.Name},
	}
}
