package dataplane

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/internal/relay"
)

const (
	// maxProxied bounds the connections through one published port.
	maxProxied = 1024
	// healthTimeout bounds one health check.
	healthTimeout = 5 * time.Second
)

// retainPorts closes the ports that are not listed, with their connections.
func (p *plane) retainPorts(keep []Port) {
	wanted := make(map[Port]bool, len(keep))
	for _, port := range keep {
		wanted[port] = true
	}
	for port, open := range p.ports {
		if !wanted[port] {
			open.stop()
			delete(p.ports, port)
		}
	}
}

func (p *plane) openPort(q openRequest) error {
	if p.ports[q.Port] != nil || p.retired {
		return nil
	}
	open, err := openHostPort(q.Port.Protocol, q.Port.Host, q.Numbers, func(number int32) bool {
		return slices.ContainsFunc(q.Reserved, func(r Range) bool { return r.First <= number && number <= r.Last })
	})
	if err == nil {
		p.servePort(q.Port, open)
	}
	return err
}

// servePort serves a port until it is stopped, or has drained after stopAccepting.
func (p *plane) servePort(port Port, open *hostPort) {
	ctx, cancel := context.WithCancel(p.lifetime)
	done := make(chan struct{})
	open.stop = func() { cancel(); <-done }
	p.ports[port] = open
	p.serving.Go(func() {
		defer close(done)
		var err error
		switch {
		case port.Role == Health:
			err = p.serveHealth(ctx, open.tcp)
		case port.Role == HTTP || port.Role == HTTPS:
			err = p.ingress.Serve(ctx, open.tcp, port.Role == HTTPS)
		case open.udp != nil:
			relay.ServeDatagrams(ctx, open.udp, maxProxied, p.o.Logger, func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
				return p.balancer.dialService(ctx, port)
			})
		default:
			relay.ServeStreams(ctx, open.tcp, maxProxied, p.o.Logger, func(ctx context.Context, _ net.Conn) (net.Conn, error) {
				return p.balancer.dialService(ctx, port)
			})
		}
		if err != nil {
			p.o.Logger.Error("serve published port", "port", open.number, "error", err.Error())
		}
	})
}

// serveHealth serves the health check.
func (p *plane) serveHealth(ctx context.Context, l net.Listener) error {
	mux := http.NewServeMux()
	mux.HandleFunc("/healthz", p.answerHealthCheck)
	server := &http.Server{Handler: mux, ReadTimeout: healthTimeout, WriteTimeout: healthTimeout}
	server.SetKeepAlivesEnabled(false)
	defer context.AfterFunc(ctx, func() { server.Close() })()
	err := server.Serve(l)
	if errors.Is(err, net.ErrClosed) {
		sleep.For(ctx, healthTimeout) // for the checks that were accepted
	} else if !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
