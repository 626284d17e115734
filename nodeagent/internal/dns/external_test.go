package dns

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

// exampleDomain authorizes the names below .example.
type exampleDomain struct{ resolver *net.Resolver }

func (exampleDomain) Authorize(_ netip.Addr, n ExternalName) bool {
	return strings.HasSuffix(n.Host, ".example")
}

func (e exampleDomain) LookupHost(ctx context.Context, _ netip.Addr, n ExternalName) ([]netip.Addr, error) {
	return e.resolver.LookupNetIP(ctx, "ip4", n.Query())
}

// startUpstream serves records on loopback and returns a resolver that uses them.
func startUpstream(t *testing.T, records ...string) *net.Resolver {
	l, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go dns.ActivateAndServe(nil, l, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		r := new(dns.Msg).SetRcode(q, dns.RcodeNameError)
		for _, text := range records {
			if rr, _ := dns.NewRR(text); rr.Header().Name == q.Question[0].Name && rr.Header().Rrtype == q.Question[0].Qtype {
				r.Rcode, r.Answer = dns.RcodeSuccess, append(r.Answer, rr)
			}
		}
		_ = w.WriteMsg(r)
	}))
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp4", l.LocalAddr().String())
	}}
}

func TestExternalNames(t *testing.T) {
	upstream := startUpstream(t, "db.example. A 192.0.2.1", `db.example. TXT "a=b"`, "db.example. MX 5 mail.example.", "_db._tcp.db.example. SRV 1 2 5432 db.example.", "other.test. A 192.0.2.2")
	s, pod := New(Options{External: exampleDomain{upstream}, Resolver: upstream}), addr("10.64.0.2")
	s.SetViews(map[netip.Addr]View{pod: {Namespace: "shop", Services: []Service{{Namespace: "shop", Name: "alias", ExternalName: "db.example"}}}})
	for question, want := range map[string]string{
		"A DB.example.":                        "NOERROR 192.0.2.1",
		"A db.example.shop.svc.cluster.local.": "NOERROR 192.0.2.1",
		"A alias.shop.svc.cluster.local.":      "NOERROR db.example. 192.0.2.1",
		"AAAA db.example.":                     "NOERROR",
		"TXT db.example.":                      `NOERROR "a=b"`,
		"MX db.example.":                       "NOERROR 5 mail.example.",
		"SRV _db._tcp.db.example.":             "NOERROR 1 2 5432 db.example.",
		"A missing.example.":                   "NXDOMAIN",
		"A db.example.svc.cluster.local.":      "REFUSED",
		"A other.test.":                        "REFUSED",
	} {
		kind, name, _ := strings.Cut(question, " ")
		r := s.answer(pod, new(dns.Msg).SetQuestion(name, dns.StringToType[kind]))
		got := dns.RcodeToString[r.Rcode]
		for _, rr := range r.Answer {
			got += " " + strings.TrimPrefix(rr.String(), rr.Header().String())
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", question, got, want)
		}
	}
}

// anyDomain authorizes every name, as observe mode does.
type anyDomain struct{ exampleDomain }

func (anyDomain) Authorize(netip.Addr, ExternalName) bool { return true }

func TestReverseLookupStaysInCluster(t *testing.T) {
	upstream := startUpstream(t)
	s := New(Options{External: anyDomain{exampleDomain{upstream}}, Resolver: upstream})
	s.SetViews(map[netip.Addr]View{addr("127.0.0.1"): shopView()})
	if got := records(query(t, "udp", start(t, s), "10.0.96.10.in-addr.arpa.", dns.TypePTR)); len(got) != 1 {
		t.Errorf("got %q, want the name of the Service", got)
	}
}

func TestShortNamesOfServicesAreInCluster(t *testing.T) {
	s := New(Options{External: anyDomain{}})
	s.SetClusterServices([]Service{{Namespace: "bank", Name: "ledger", IP: addr("10.96.0.9")}, {Namespace: "shop", Name: "peers"}})
	for name, want := range map[string]bool{
		"ledger.bank": true, "ledger.bank.shop.svc.cluster.local": true, "_sql._tcp.ledger.bank": true, "web-0.peers": true, "web-0.peers.shop": true,
		"other.bank": false, "www.ledger.bank": false, "feed.example": false,
	} {
		if got, _ := s.findExternal(addr("10.64.0.2"), newZone(View{Namespace: "shop"}), name); got.InCluster != want {
			t.Errorf("%s is in the cluster: %v, want %v", name, got.InCluster, want)
		}
	}
}
