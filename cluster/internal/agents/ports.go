package agents

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/protection"
)

const (
	portTimeout = 2 * time.Second
	// maxPorts bounds the requests that one agent can cause: HTTP and HTTPS.
	maxPorts = 2
)

// requestPorts requests the ports that a node's agent has opened, and records the failures in ports.
func (a *Agents) requestPorts(ctx context.Context, node string, ports []api.PublishedPort) {
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()

	// The loopback address of another machine is not this machine's.
	agent, _ := a.address(ctx, node) // it has just answered
	agentAddress, _ := netip.ParseAddrPort(agent)

	var all sync.WaitGroup
	defer all.Wait()
	for i := range ports[:min(len(ports), maxPorts)] {
		port := &ports[i]
		address, err := netip.ParseAddrPort(port.Address)
		isElsewhere := address.Addr().IsLoopback() && !agentAddress.Addr().IsLoopback()
		if err != nil || port.OpenError != "" || isElsewhere {
			continue
		}

		port.Requested = true
		all.Go(func() {
			if err := requestPort(ctx, *port); err != nil {
				port.RequestError = err.Error()
			}
		})
	}
}

// requestPort asks for api.ProbeHost, which only a node's ingress answers with 204.
func requestPort(ctx context.Context, port api.PublishedPort) error {
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dialPort(ctx, port) },
		// The certificates have a check of their own, and none is for this host.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, port.Scheme+"://"+api.ProbeHost+"/", nil)
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("no answer within %s", portTimeout)
	}
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusNoContent {
		return fmt.Errorf("another program answers, with the status %d", response.StatusCode)
	}
	return nil
}

func dialPort(ctx context.Context, port api.PublishedPort) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", port.Address)
	if err != nil {
		return nil, err
	}

	if source, ok := conn.LocalAddr().(*net.TCPAddr); ok && protection.Contains(port.ProxyProtocol, source.AddrPort().Addr()) {
		_, _ = conn.Write([]byte("PROXY UNKNOWN\r\n")) // the request fails too
	}
	return conn, nil
}
