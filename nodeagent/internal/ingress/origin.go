package ingress

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/pires/go-proxyproto"

	"github.com/writ-dev/writ/cluster/protection"
)

// Trust lists the proxies in front of the node. A TCP load balancer passes on any header
// that a client invents, so being in one list does not imply the other.
type Trust struct {
	// Headers are the peers whose X-Forwarded headers are believed.
	Headers []netip.Prefix
	// ProxyProtocol are the peers that must start each connection with the PROXY protocol.
	ProxyProtocol []netip.Prefix
}

// SetTrust replaces the trusted proxies.
func (p *Proxy) SetTrust(t Trust) { p.trust.Store(&t) }

func (p *Proxy) acceptProxyProtocol(l net.Listener) net.Listener {
	return &proxyproto.Listener{Listener: l, ConnPolicy: func(c proxyproto.ConnPolicyOptions) (proxyproto.Policy, error) {
		if protection.Contains(p.trust.Load().ProxyProtocol, parseAddress(c.Upstream.String()).Addr()) {
			return proxyproto.REQUIRE, nil
		}
		return proxyproto.SKIP, nil
	}}
}

// origin is where a request comes from, as far as trusted proxies tell.
type origin struct {
	// client is zero if a trusted proxy names something other than an address.
	client netip.Addr
	// hops are the client and the proxies after it.
	hops     []string
	host     string
	isSecure bool
}

func (t *Trust) findOrigin(r *http.Request) origin {
	peer := parseAddress(r.RemoteAddr).Addr()
	o := origin{client: peer, hops: []string{peer.String()}, host: r.Host, isSecure: r.TLS != nil}
	if !protection.Contains(t.Headers, peer) {
		return o
	}

	// Each proxy appends its peer, so whatever precedes the first untrusted one may be forged.
	for _, hop := range slices.Backward(splitHeader(r.Header, "X-Forwarded-For")) {
		o.client = parseAddress(hop).Addr()
		o.hops = append(o.hops, formatClient(o.client))
		if !protection.Contains(t.Headers, o.client) {
			break
		}
	}
	slices.Reverse(o.hops)

	if hosts := splitHeader(r.Header, "X-Forwarded-Host"); len(hosts) > 0 {
		o.host = hosts[len(hosts)-1]
	}
	if schemes := splitHeader(r.Header, "X-Forwarded-Proto"); len(schemes) > 0 {
		o.isSecure = !slices.ContainsFunc(schemes, func(scheme string) bool { return !strings.EqualFold(scheme, "https") })
	}
	return o
}

func (o origin) setHeaders(h http.Header) {
	scheme := "http"
	if o.isSecure {
		scheme = "https"
	}

	h.Set("X-Forwarded-For", strings.Join(o.hops, ", "))
	h.Set("X-Forwarded-Host", o.host)
	h.Set("X-Forwarded-Proto", scheme)
	h.Set("X-Real-Ip", formatClient(o.client))
}

func formatClient(address netip.Addr) string {
	if !address.IsValid() {
		return "unknown"
	}
	return address.String()
}

func splitHeader(h http.Header, name string) []string {
	return strings.FieldsFunc(strings.Join(h.Values(name), ","), func(r rune) bool { return r == ',' || r == ' ' || r == '\t' })
}

// parseAddress parses an IP address with an optional port. Anything else gives the zero value.
func parseAddress(text string) netip.AddrPort {
	parsed, err := netip.ParseAddrPort(text)
	address := parsed.Addr()
	if err != nil {
		address, _ = netip.ParseAddr(text)
	}
	return netip.AddrPortFrom(address.Unmap().WithZone(""), parsed.Port())
}
