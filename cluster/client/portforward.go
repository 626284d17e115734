package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/websocket"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	// portForwardProtocol is SPDY in the messages of a WebSocket.
	portForwardProtocol = "SPDY/3.1+portforward.k8s.io"
	// pingPeriod keeps proxies from closing an idle connection.
	pingPeriod = 10 * time.Second
	// errorStreamTimeout bounds the wait for the end of the error stream.
	errorStreamTimeout = 2 * time.Second
	// lateErrorTimeout replaces errorStreamTimeout in Read once the pod has sent data.
	// It is short because it delays a half-close, which leaves the error stream open.
	lateErrorTimeout = 100 * time.Millisecond
)

// ErrPortForwardUnsupported means that a server refused to forward a port over a WebSocket.
var ErrPortForwardUnsupported = errors.New("port forwarding needs Kubernetes 1.31 or later, and proxies that allow WebSockets")

var errTunnelLost = errors.New("lost the connection to the API server")

// PodConn is a TCP connection to a port of a pod, tunneled through the API server. One
// goroutine may read while another writes, and any may call Close.
type PodConn struct {
	socket *webSocket
	tunnel httpstream.Connection
	data   httpstream.Stream

	// finished is closed when the error stream ends, which means that the server is done
	// with the connection. failure is the message of that stream, and is set before.
	finished chan struct{}
	failure  error

	hasReceived   bool // used only by Read
	isReadClosed  atomic.Bool
	isWriteClosed atomic.Bool
	isClosed      atomic.Bool
	closeOnce     sync.Once
}

// DialPod connects to a TCP port of a pod through its portforward subresource. ctx
// bounds only the dial. The caller must close the connection.
//
// The protocol does not acknowledge a connection, so a port on which nothing listens is
// an error of [PodConn.Read], not of DialPod. If the server refuses the upgrade, the
// error wraps [ErrPortForwardUnsupported].
func (c *Client) DialPod(ctx context.Context, namespace, pod string, port uint16) (*PodConn, error) {
	path, err := buildPath(api.Pod, api.Pod.Key(namespace, pod))
	if err != nil {
		return nil, err
	}
	if port == 0 {
		return nil, apierrors.NewBadRequest("0 is not a valid port")
	}

	socket, err := c.dialWebSocket(ctx, path+"/portforward", nil, portForwardProtocol)
	if isUpgradeRefused(err) {
		return nil, fmt.Errorf("%w: %w", ErrPortForwardUnsupported, err)
	}
	if err != nil {
		return nil, err
	}
	if socket.protocol != portForwardProtocol {
		_ = socket.transport.Close()
		return nil, fmt.Errorf("%w: the server chose no subprotocol", ErrPortForwardUnsupported)
	}

	tunnel, err := spdy.NewClientConnectionWithPings(socket, pingPeriod)
	if err != nil {
		return nil, fmt.Errorf("start SPDY connection: %w", err)
	}

	conn := &PodConn{socket: socket, tunnel: tunnel, finished: make(chan struct{})}
	if err := conn.openStreams(ctx, port); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// isUpgradeRefused reports whether a handshake failed because of its protocol, rather
// than because of the pod or the user.
func isUpgradeRefused(err error) bool {
	if errors.Is(err, errNotUpgraded) || errors.Is(err, websocket.ErrBadWebSocketProtocol) {
		return true
	}

	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		return false
	}

	switch status.ErrStatus.Code {
	case http.StatusUpgradeRequired:
		return true
	case http.StatusForbidden:
		// An older kubelet rejects the subprotocol without a Status; an authorizer sends one.
		return apierrors.IsUnexpectedServerError(err)
	case http.StatusBadRequest:
		return apierrors.IsUnexpectedServerError(err) || strings.Contains(strings.ToLower(status.Error()), "upgrade")
	}
	return false
}

// openStreams creates the error stream and the data stream of the connection.
func (c *PodConn) openStreams(ctx context.Context, port uint16) error {
	errorStream, err := c.createStream(ctx, corev1.StreamTypeError, port)
	if err != nil {
		return fmt.Errorf("create error stream: %w", err)
	}
	_ = errorStream.Close() // only the server writes to it
	go c.readErrorStream(errorStream)

	c.data, err = c.createStream(ctx, corev1.StreamTypeData, port)
	if err != nil {
		return fmt.Errorf("create data stream: %w", err)
	}
	return nil
}

func (c *PodConn) createStream(ctx context.Context, streamType string, port uint16) (httpstream.Stream, error) {
	header := http.Header{}
	header.Set(corev1.StreamType, streamType)
	header.Set(corev1.PortHeader, strconv.Itoa(int(port)))
	header.Set(corev1.PortForwardRequestIDHeader, "0")

	// CreateStream cannot be interrupted. If it is abandoned, its own timeout ends it.
	var stream httpstream.Stream
	created := make(chan error, 1)
	go func() {
		var err error
		stream, err = c.tunnel.CreateStream(header)
		created <- err
	}()

	select {
	case err := <-created:
		return stream, err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-c.tunnel.CloseChan():
	}

	// Kubernetes closes the tunnel right after it reports a failure.
	if err := c.awaitFailure(lateErrorTimeout); err != nil {
		return nil, err
	}
	return nil, errTunnelLost
}

func (c *PodConn) readErrorStream(stream io.Reader) {
	defer close(c.finished)

	message, _ := io.ReadAll(io.LimitReader(stream, maxError)) // a stream ends only with EOF
	if len(message) > 0 {
		c.failure = errors.New(strings.TrimSpace(string(message)))
	}
}

// awaitFailure returns the message of the error stream, or nil if that stream ends
// without one or stays open for the whole timeout.
func (c *PodConn) awaitFailure(timeout time.Duration) error {
	select {
	case <-c.finished:
		return c.failure
	case <-time.After(timeout):
		return nil
	}
}

// Read reads what the pod sends. At the end, it returns the error that the server
// reported, such as a refused connection, or else io.EOF.
func (c *PodConn) Read(p []byte) (int, error) {
	n, err := c.data.Read(p)
	if err == nil {
		c.hasReceived = true
		return n, nil
	}

	// The streams are not ordered, so the message may arrive after the end of the data.
	timeout := errorStreamTimeout
	if c.hasReceived {
		timeout = lateErrorTimeout
	}
	failure := c.awaitFailure(timeout)

	if c.isClosed.Load() {
		return n, net.ErrClosed
	}
	if failure != nil {
		return n, failure
	}

	select {
	case <-c.tunnel.CloseChan():
		return n, errTunnelLost
	default:
		c.isReadClosed.Store(true)
		return n, err
	}
}

// Write sends p to the pod.
func (c *PodConn) Write(p []byte) (int, error) {
	// A SPDY frame holds less than 16 MiB.
	const maxFrame = 1 << 20

	written := 0
	for written < len(p) {
		if err := c.checkWritable(); err != nil {
			return written, err
		}

		n, err := c.data.Write(p[written:min(written+maxFrame, len(p))])
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// checkWritable returns an error if the server would silently discard a write.
func (c *PodConn) checkWritable() error {
	if c.isClosed.Load() || c.isWriteClosed.Load() {
		return net.ErrClosed
	}

	select {
	case <-c.finished:
		return io.ErrClosedPipe
	default:
		return nil
	}
}

// CloseWrite sends EOF to the pod. The connection remains readable.
func (c *PodConn) CloseWrite() error {
	c.isWriteClosed.Store(true)
	return c.data.Close()
}

// Close ends the connection and unblocks Read and Write. If both directions have ended,
// it first gives the server a moment to deliver what was written.
func (c *PodConn) Close() error {
	var err error
	c.closeOnce.Do(func() {
		if c.isReadClosed.Load() && c.isWriteClosed.Load() {
			_ = c.awaitFailure(errorStreamTimeout)
		}
		c.isClosed.Store(true)

		// The transport goes first: closing the tunnel writes frames, which could block.
		err = c.socket.transport.Close()
		_ = c.tunnel.Close()
	})
	return err
}
