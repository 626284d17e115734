package systemtest

import (
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/rogpeppe/go-internal/testscript"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestOutside runs the scripts that need hosts outside the cluster.
func TestOutside(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	if harness.EnterIsolatedNetwork(t) {
		startOutside(t)
		testscript.Run(t, harness.ConfigureScripts(t, "testdata/outside", nil))
	}
}

// outsideHosts is the zone of the DNS server at 192.0.2.53.
var outsideHosts = map[string]string{
	"example.com.":       "192.0.2.10",
	"example.net.":       "192.0.2.11",
	"api.pay.example.":   "192.0.2.10",
	"tracker.example.":   "192.0.2.11",
	"img.cdn.example.":   "192.0.2.12",
	"db.vendor.example.": "192.0.2.13",
	"db.example.com.":    "192.0.2.14",
	"intranet.example.":  "192.168.7.7",
	"store.default.":     "192.0.2.10",   // also the name of a Service
	"node.cdn.example.":  "198.51.100.1", // the node's own address
}

// startOutside plays the hosts of 192.0.2.0/24 and 192.168.7.0/24. On port 8000 each answers HTTP
// with its address; /queries lists the names that the DNS server was asked for, and /feed.xml is a feed.
// Some also answer on port 80, or echo UDP on port 8000.
func startOutside(t testing.TB) {
	lo, err := netlink.LinkByName("lo")
	must(t, err)
	must(t, netlink.LinkSetUp(lo))
	must(t, netlink.AddrAdd(lo, &netlink.Addr{IPNet: netlink.NewIPNet(net.IPv4(198, 51, 100, 1))}))
	// A local route delivers the range without making it an interface's address.
	for _, cidr := range []string{"192.0.2.0/24", "192.168.7.0/24"} {
		_, outside, _ := net.ParseCIDR(cidr)
		must(t, netlink.RouteAdd(&netlink.Route{LinkIndex: lo.Attrs().Index, Dst: outside, Type: unix.RTN_LOCAL, Table: unix.RT_TABLE_LOCAL, Scope: netlink.SCOPE_HOST}))
	}

	var queries sync.Map
	names, err := net.ListenPacket("udp4", "192.0.2.53:53")
	must(t, err)
	t.Cleanup(func() { names.Close() })
	go dns.ActivateAndServe(nil, names, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		r, name := new(dns.Msg).SetReply(q), q.Question[0].Name
		r.Authoritative = true
		queries.Store(name, true)
		if outsideHosts[name] == "" {
			r.Rcode = dns.RcodeNameError
		} else if q.Question[0].Qtype == dns.TypeA {
			r.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(outsideHosts[name])}}
		}
		_ = w.WriteMsg(r)
	}))

	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/feed.xml" {
			fmt.Fprintln(w, `<rss version="2.0"><channel><title>News</title><item><title>First entry</title><guid>1</guid></item></channel></rss>`)
			return
		}

		fmt.Fprintln(w, r.Context().Value(http.LocalAddrContextKey))
		if r.URL.Path == "/queries" {
			for name := range queries.Range {
				fmt.Fprintln(w, name)
			}
		}
	})
	for _, address := range []string{":8000", "192.0.2.10:80", "192.0.2.11:80"} {
		web, err := net.Listen("tcp4", address)
		must(t, err)
		t.Cleanup(func() { web.Close() })
		go http.Serve(web, handler)
	}

	for _, address := range []string{"192.0.2.10:8000", "192.0.2.130:8000"} {
		echo, err := net.ListenPacket("udp4", address)
		must(t, err)
		t.Cleanup(func() { echo.Close() })
		go func() {
			for b := make([]byte, 1500); ; {
				n, from, err := echo.ReadFrom(b)
				if err != nil {
					return
				}
				_, _ = echo.WriteTo(b[:n], from)
			}
		}()
	}
}
