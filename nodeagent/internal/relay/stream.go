// Package relay copies TCP streams and UDP datagrams between sockets, which may
// be in different network namespaces. The kernel terminates TCP on both sides.
// Callers decide where a connection goes and whether it is allowed.
package relay

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"
)

// ServeStreams accepts connections until ctx ends, and joins each to the one
// that connect returns. The client gets a reset if connect fails, or if limit
// connections are open. It closes l and all connections before it returns. If the
// caller closes l, open connections go on until they or ctx end.
func ServeStreams(ctx context.Context, l net.Listener, limit int, log *slog.Logger, connect func(context.Context, net.Conn) (net.Conn, error)) {
	var all sync.WaitGroup
	defer all.Wait()
	defer l.Close()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	slots := make(chan struct{}, limit)
	for {
		client, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			// Probably out of file descriptors; other connections may free some.
			log.Warn("accept connection", "address", l.Addr().String(), "error", err.Error())
			time.Sleep(100 * time.Millisecond)
			continue
		}
		select {
		case slots <- struct{}{}:
		default:
			log.Warn("too many connections", "address", l.Addr().String(), "limit", limit)
			reset(client)
			continue
		}
		all.Go(func() {
			defer func() { <-slots }()
			server, err := connect(ctx, client)
			if err != nil {
				log.Debug("relay connection", "client", client.RemoteAddr().String(), "error", err.Error())
				reset(client)
				return
			}
			joinStreams(ctx, client, server)
		})
	}
}

// joinStreams copies in both directions and passes half-closes on. An error
// resets both sides, so that a truncated stream does not look complete.
func joinStreams(ctx context.Context, a, b net.Conn) {
	defer a.Close()
	defer b.Close()
	abort := func() { reset(a); reset(b) }
	defer context.AfterFunc(ctx, abort)()
	forward := func(to, from net.Conn) {
		if _, err := io.Copy(to, from); err != nil {
			abort()
		} else if w, ok := to.(interface{ CloseWrite() error }); ok {
			_ = w.CloseWrite() // the other direction sees the same error
		}
	}
	var other sync.WaitGroup
	other.Go(func() { forward(a, b) })
	forward(b, a)
	other.Wait()
}

func reset(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if it is closed already
	}
	c.Close()
}
