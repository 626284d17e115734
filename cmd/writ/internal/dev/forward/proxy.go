package forward

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/internal/sleep"
)

// proxy forwards the connections of one local port.
type proxy struct {
	key      portKey
	listener net.Listener
	dialer   *serviceDialer
	warnings *warningLimiter

	cancel  context.CancelFunc
	running sync.WaitGroup
}

func (p *proxy) start(ctx context.Context) {
	ctx, p.cancel = context.WithCancel(ctx)
	p.running.Go(func() { p.acceptConnections(ctx) })
}

// stop closes the listener and the connections, and waits for their goroutines.
func (p *proxy) stop() {
	p.cancel()
	_ = p.listener.Close()
	p.running.Wait()
}

func (p *proxy) acceptConnections(ctx context.Context) {
	for ctx.Err() == nil {
		conn, err := p.listener.Accept()
		if err != nil {
			// The cause may be transient, such as too many open files.
			p.reportError(ctx, err)
			sleep.For(ctx, retryDelay)
			continue
		}

		p.running.Go(func() { p.forwardConnection(ctx, conn.(*net.TCPConn)) })
	}
}

func (p *proxy) forwardConnection(ctx context.Context, local *net.TCPConn) {
	defer local.Close()

	remote, target, err := p.dialer.dial(ctx)
	if err != nil {
		p.reportError(ctx, err)
		return
	}

	if err := copyBothWays(ctx, local, remote); err != nil {
		p.dialer.recordFailure(target)
		p.reportError(ctx, fmt.Errorf("%s: %w", target, err))
	}
}

// reportError warns about err, unless it results from stopping the proxy.
func (p *proxy) reportError(ctx context.Context, err error) {
	if ctx.Err() == nil {
		p.warnings.report(fmt.Sprintf("cannot forward a connection to %s: %v", p.key, err))
	}
}

// copyBothWays copies until both directions have ended, one side fails or ctx ends. It
// closes both connections. It returns an error only if the pod failed before it sent
// anything: later resets are routine, for example when a browser cancels a download.
func copyBothWays(ctx context.Context, local *net.TCPConn, remote *client.PodConn) error {
	ctx, abort := context.WithCancel(ctx)

	var closing sync.WaitGroup
	closing.Go(func() {
		<-ctx.Done()
		_ = local.Close()
		_ = remote.Close()
	})
	defer closing.Wait()
	defer abort()

	var uploading sync.WaitGroup
	uploading.Go(func() {
		// After a write error, the response of the pod may still be on its way.
		if upload := copyUntilEOF(remote, local); upload.readErr != nil {
			abort()
		}
	})

	download := copyUntilEOF(local, remote)
	wasAborted := ctx.Err() != nil
	if download.readErr != nil || download.writeErr != nil {
		abort()
	}
	uploading.Wait()

	if wasAborted || download.hasData {
		return nil
	}
	return download.readErr
}

type halfCloser interface {
	io.Writer
	CloseWrite() error
}

// copyResult tells the errors of the two sides apart, which io.Copy does not.
type copyResult struct {
	hasData           bool
	readErr, writeErr error
}

// copyUntilEOF copies from source to destination, and passes on the EOF.
func copyUntilEOF(destination halfCloser, source io.Reader) copyResult {
	var result copyResult
	buffer := make([]byte, 32<<10)

	for result.readErr == nil {
		n, err := source.Read(buffer)
		if n > 0 {
			result.hasData = true
			_, result.writeErr = destination.Write(buffer[:n])
		}
		if result.writeErr != nil {
			break
		}

		if errors.Is(err, io.EOF) {
			result.writeErr = destination.CloseWrite()
			break
		}
		result.readErr = err
	}
	return result
}
