package dns

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

const (
	// externalTTL is the TTL of forwarded answers, in seconds.
	externalTTL = 30
	// lookupTimeout is below the five seconds that resolvers wait by default.
	lookupTimeout = 4 * time.Second
	// maxLookups bounds concurrent upstream lookups; further ones get SERVFAIL.
	maxLookups = 512
)

// ExternalName is a name outside the cluster that a pod asks for.
type ExternalName struct {
	// Host is in lower case, without the final dot.
	Host string
	// Service is "namespace/name" if the pod asked for an ExternalName Service.
	Service string
	// InCluster says that Host is also a short name of a Service in the cluster, such as
	// "store.shop", or of a pod or port of one.
	InCluster bool `json:",omitempty"`
}

// Query returns the name to give to the host's resolver. The host's search
// domains complete only names without a dot.
func (n ExternalName) Query() string {
	if strings.Contains(n.Host, ".") {
		return n.Host + "."
	}
	return n.Host
}

// External decides about names outside the cluster.
type External interface {
	// Authorize reports whether a pod may resolve a name. Nothing is sent
	// upstream for a name that it rejects.
	Authorize(from netip.Addr, name ExternalName) bool
	// LookupHost returns the addresses of an authorized name, once the pod can
	// connect to them.
	LookupHost(ctx context.Context, from netip.Addr, name ExternalName) ([]netip.Addr, error)
}

// findExternal returns the authorized external name that a query means.
// Cluster names take precedence.
func (s *Server) findExternal(from netip.Addr, z *zone, name string) (ExternalName, bool) {
	if service, _ := z.findPort(name); service != nil || s.external == nil {
		return ExternalName{}, false
	}
	// Resolvers stop searching at REFUSED, so the name is also accepted with a
	// search domain after it.
	n := ExternalName{Host: asked(name, z.namespace)}
	n.InCluster = s.isInCluster(n.Host, z.namespace)
	if service := z.find(name); service != nil {
		n = ExternalName{Host: service.ExternalName, Service: service.Namespace + "/" + service.Name}
	} else if n.Host != name && name != n.Host+"."+SearchList(z.namespace)[0] {
		return ExternalName{}, false // the full name of a Service in another namespace
	}
	return n, n.Host != "" && s.external.Authorize(from, n)
}

// SetClusterServices names the Services of the cluster, for [ExternalName.InCluster].
// It lets no pod resolve them.
func (s *Server) SetClusterServices(services []Service) {
	s.cluster.Store(newZone(View{Services: services}))
}

// isInCluster reports whether a pod in a namespace could resolve a name if it declared
// every Service.
func (s *Server) isInCluster(name, namespace string) bool {
	all := zone{namespace: namespace, services: s.cluster.Load().services}
	withPort, _ := all.findPort(name)
	return withPort != nil || all.find(name) != nil
}

// answerExternal fills in the reply to a query for an authorized name.
func (s *Server) answerExternal(r *dns.Msg, from netip.Addr, n ExternalName) *dns.Msg {
	r.Authoritative = false
	select {
	case s.lookups <- struct{}{}:
		defer func() { <-s.lookups }()
	default:
		r.Rcode = dns.RcodeServerFailure
		return r
	}
	q := r.Question[0]
	h := dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: dns.ClassINET, Ttl: externalTTL}
	if n.Service != "" {
		h.Name = dns.Fqdn(n.Host)
		r.Answer = append(r.Answer, &dns.CNAME{Hdr: header(q.Name, dns.TypeCNAME), Target: h.Name})
	}
	records, err := s.lookupRecords(from, n, h)
	r.Answer = append(r.Answer, records...)
	var dnsErr *net.DNSError
	switch notFound := errors.As(err, &dnsErr) && dnsErr.IsNotFound; {
	case notFound && q.Qtype == dns.TypeA:
		r.Rcode = dns.RcodeNameError
	case err != nil && !notFound:
		r.Rcode = dns.RcodeServerFailure
	}
	return r
}

// lookupRecords resolves A, SRV, MX and TXT records. Other types, AAAA among
// them, get an empty answer: pods have only IPv4.
func (s *Server) lookupRecords(from netip.Addr, n ExternalName, h dns.RR_Header) (records []dns.RR, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	switch h.Rrtype {
	case dns.TypeA:
		addresses, err := s.external.LookupHost(ctx, from, n)
		for _, a := range addresses {
			records = append(records, &dns.A{Hdr: h, A: a.AsSlice()})
		}
		return records, err
	case dns.TypeSRV:
		_, list, err := s.resolver.LookupSRV(ctx, "", "", n.Query())
		for _, v := range list {
			records = append(records, &dns.SRV{Hdr: h, Priority: v.Priority, Weight: v.Weight, Port: v.Port, Target: v.Target})
		}
		return records, err
	case dns.TypeMX:
		list, err := s.resolver.LookupMX(ctx, n.Query())
		for _, v := range list {
			records = append(records, &dns.MX{Hdr: h, Preference: v.Pref, Mx: v.Host})
		}
		return records, err
	case dns.TypeTXT:
		list, err := s.resolver.LookupTXT(ctx, n.Query())
		for _, text := range list {
			record := &dns.TXT{Hdr: h}
			for part := range slices.Chunk([]byte(text), 255) {
				record.Txt = append(record.Txt, strings.ReplaceAll(string(part), `\`, `\\`))
			}
			records = append(records, record)
		}
		return records, err
	}
	return nil, nil
}
