package cli

import (
	"errors"
	"net/netip"

	"github.com/spf13/pflag"
)

const observeUsage = "allow and record undeclared connections, except in namespaces labeled writ.dev/access-mode=enforce; see 'writ suggest'"

// networkFlags configure how a node connects to the world outside the cluster.
type networkFlags struct {
	httpPort, httpsPort uint16
	dnsServer           netip.AddrPort
}

func (n *networkFlags) register(f *pflag.FlagSet) {
	f.Uint16Var(&n.httpPort, "http-port", 0, "HTTP `port` of Ingresses (default: 80, else 8080, else any)")
	f.Uint16Var(&n.httpsPort, "https-port", 0, "HTTPS `port` of Ingresses (default: 443, else 8443, else any)")
	f.Func("dns", "DNS server for external host names, as `IP[:PORT]` (default: the host's resolver)", func(text string) error {
		if ip, err := netip.ParseAddr(text); err == nil {
			n.dnsServer = netip.AddrPortFrom(ip, 53)
		} else if n.dnsServer, err = netip.ParseAddrPort(text); err != nil {
			return errors.New("must be an IP address with an optional port")
		}
		return nil
	})
}
