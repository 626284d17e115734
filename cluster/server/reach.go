package server

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// reach is how a listener can be reached.
type reach struct {
	// local and nodes are URLs: for people on this machine, and for other
	// machines where there is a difference.
	local, nodes string
	// hosts are all the names and addresses that the certificate must hold.
	hosts []string
}

func reachable(a net.Addr) reach {
	addr, ok := a.(*net.TCPAddr)
	if !ok {
		return reach{local: "https://" + a.String(), nodes: "https://" + a.String()}
	}
	url := func(ip net.IP) string {
		return "https://" + net.JoinHostPort(ip.String(), strconv.Itoa(addr.Port))
	}
	if !addr.IP.IsUnspecified() {
		return reach{local: url(addr.IP), nodes: url(addr.IP), hosts: []string{addr.IP.String()}}
	}
	r := reach{local: url(net.IPv4(127, 0, 0, 1))}
	if name, err := os.Hostname(); err == nil {
		r.hosts = append(r.hosts, name)
	}
	all, _ := net.InterfaceAddrs() // without them only this machine can connect
	for _, i := range all {
		n, ok := i.(*net.IPNet)
		if !ok || !n.IP.IsGlobalUnicast() {
			continue
		}
		r.hosts = append(r.hosts, n.IP.String())
		if r.nodes == "" {
			r.nodes = url(n.IP)
		}
	}
	if r.nodes == "" {
		r.nodes = r.local
	}
	return r
}

// withNames adds the advertised address and the extra certificate names.
func (r reach) withNames(o Options) reach {
	r.hosts = append(r.hosts, o.CertificateNames...)
	if o.Advertise != "" {
		host, port := splitAddress(o.Advertise)
		_, listening := splitAddress(strings.TrimPrefix(r.local, "https://"))
		r.nodes, r.hosts = "https://"+net.JoinHostPort(host, cmp.Or(port, listening)), append(r.hosts, host)
	}
	return r
}

// splitAddress splits a host with an optional port.
func splitAddress(address string) (host, port string) {
	if host, port, err := net.SplitHostPort(address); err == nil {
		return host, port
	}
	return address, ""
}

func validateNames(o Options) error {
	for _, name := range o.CertificateNames {
		if !isHost(strings.TrimPrefix(name, "*.")) {
			return fmt.Errorf("certificate name %q must be a DNS name or an IP address, without a port", name)
		}
	}
	host, port := splitAddress(o.Advertise)
	if n, err := strconv.ParseUint(port, 10, 16); o.Advertise != "" && (!isHost(host) || port != "" && (err != nil || n == 0)) {
		return fmt.Errorf("advertised address %q must be a HOST or HOST:PORT that nodes can reach", o.Advertise)
	}
	return nil
}

func isHost(name string) bool {
	if ip := net.ParseIP(name); ip != nil {
		return !ip.IsUnspecified()
	}
	return len(validation.IsDNS1123Subdomain(strings.ToLower(name))) == 0
}
