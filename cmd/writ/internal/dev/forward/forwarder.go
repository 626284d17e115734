// Package forward makes the public ports of a project's Services reachable on this
// machine while the project runs on a remote cluster.
//
// [ListPublicPorts] finds the ports, and a [Forwarder] keeps a listener on 127.0.0.1 for
// each. A pod is chosen for each connection, so a local port outlives the pods behind it.
// The package never listens on another interface and never writes to the cluster.
package forward

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
)

// portKey identifies a Port.
type portKey struct {
	namespace, service string
	port               int32
}

func (k portKey) String() string { return fmt.Sprintf("%s:%d", k.service, k.port) }

func (p Port) key() portKey {
	return portKey{namespace: p.Namespace, service: p.Service, port: p.Port}
}

// Forwarder forwards local ports to the pods of Services. Its methods must not be called
// concurrently.
type Forwarder struct {
	// Ports, if set, keeps the local ports the same between runs.
	Ports *published.PortMemory

	client   *client.Client
	warnings *warningLimiter
	proxies  map[portKey]*proxy
	isClosed bool
	// retry is a field so that tests can shorten it.
	retry retryPolicy
}

// New returns a Forwarder without ports. warn is called when a connection cannot be
// forwarded, possibly from several goroutines at once, and never after Close returns. It
// must not call the Forwarder.
func New(c *client.Client, warn func(message string)) *Forwarder {
	return &Forwarder{
		client:   c,
		warnings: newWarningLimiter(warn),
		proxies:  map[portKey]*proxy{},
		retry:    retryPolicy{timeout: connectTimeout, delay: retryDelay},
	}
}

// Update makes ports the set of forwarded ports. A port that stays keeps its local port
// and its connections. opened has one line for each new port, such as
// "http://127.0.0.1:8080/  (web:80)". If a port cannot be opened, the others still are.
//
// ctx bounds only the call: a port is forwarded until an Update omits it, or until Close.
func (f *Forwarder) Update(ctx context.Context, ports []Port) (opened []string, err error) {
	if f.isClosed {
		return nil, fmt.Errorf("forward ports: %w", net.ErrClosed)
	}

	// This comes first so that a new port can take over the local port of an old one.
	f.stopOthers(ports)

	var failures []error
	for _, port := range ports {
		key := port.key()
		if f.proxies[key] != nil {
			continue
		}

		listener, err := f.listen(ctx, port)
		if err != nil {
			failures = append(failures, fmt.Errorf("forward %s: %w", key, err))
			continue
		}

		p := &proxy{key: key, listener: listener, dialer: newServiceDialer(f.client, key, f.retry), warnings: f.warnings}
		p.start(context.WithoutCancel(ctx))
		f.proxies[key] = p
		opened = append(opened, formatAddress(port, listener.Addr().String()))
	}
	return opened, errors.Join(failures...)
}

// FindLocalPort returns the port of 127.0.0.1 that leads to a port, or 0 if it is not forwarded.
func (f *Forwarder) FindLocalPort(port Port) int {
	p := f.proxies[port.key()]
	if p == nil {
		return 0
	}
	return p.listener.Addr().(*net.TCPAddr).Port
}

// Close closes all listeners and connections, and waits for their goroutines.
func (f *Forwarder) Close() {
	f.isClosed = true
	f.stopOthers(nil)
}

// stopOthers stops the proxies of all ports but the given ones.
func (f *Forwarder) stopOthers(ports []Port) {
	wanted := map[portKey]bool{}
	for _, port := range ports {
		wanted[port.key()] = true
	}

	for key, p := range f.proxies {
		if !wanted[key] {
			p.stop()
			delete(f.proxies, key)
		}
	}
}
