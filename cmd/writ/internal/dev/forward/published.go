package forward

import (
	"cmp"
	"context"
	"net"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
)

// ListAddresses returns the local addresses of the given ports, as far as they are forwarded.
func (f *Forwarder) ListAddresses(ports []Port) (addresses []published.Address) {
	for _, port := range ports {
		p := f.proxies[port.key()]
		if p == nil {
			continue
		}

		url, _, _ := strings.Cut(formatAddress(port, p.listener.Addr().String()), "  ")
		_, routeName, _ := strings.Cut(port.Via, " ")
		addresses = append(addresses, published.Address{
			URL: url, Note: cmp.Or(port.Via, port.key().String()), Name: cmp.Or(routeName, port.Service),
			Service: api.Service.Key(port.Namespace, port.Service),
		})
	}
	return addresses
}

// listen prefers the local port of the last run.
func (f *Forwarder) listen(ctx context.Context, port Port) (net.Listener, error) {
	name := "Service " + port.key().String()
	listener, err := listenLocally(ctx, cmp.Or(f.Ports.Recall(name), port.Port))
	if err == nil {
		f.Ports.Remember(name, int32(listener.Addr().(*net.TCPAddr).Port))
	}
	return listener, err
}
