package apiserver

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream/wsstream"
)

const webSocketProtocolHeader = "Sec-Websocket-Protocol"

func listWebSocketProtocols(h http.Header) []string {
	return strings.FieldsFunc(strings.Join(h.Values(webSocketProtocolHeader), ","), func(c rune) bool { return c == ',' || c == ' ' || c == '\t' })
}

// streamOverWebSocket sends a log as WebSocket messages. It closes body when the client leaves.
func streamOverWebSocket(ctx context.Context, w http.ResponseWriter, r *http.Request, body io.ReadCloser) error {
	handshake, err := buildLogHandshake(r)
	if err != nil {
		return err
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return apierrors.NewInternalError(fmt.Errorf("hijack connection: %w", err))
	}
	callOf(r).record.start(http.StatusSwitchingProtocols)
	ctx, cancel := context.WithCancel(ctx)
	defer conn.Close()
	defer cancel()
	context.AfterFunc(ctx, func() { _, _ = body.Close(), conn.Close() })
	socket := &logSocket{ResponseWriter: w, reader: buffered.Reader, conn: &logConn{conn, cancel}}
	// The library drops bytes that are read together with io.EOF; a bufio.Reader separates them.
	_ = wsstream.NewReaderWithLogger(klog.Logger{}, bufio.NewReader(body), true, wsstream.NewDefaultReaderProtocols()).Copy(socket, handshake)
	<-ctx.Done() // the library sends its close message after Copy returns
	return nil
}

// buildLogHandshake returns a handshake that the library accepts, because Reader.Copy
// never returns from one that fails.
func buildLogHandshake(r *http.Request) (*http.Request, error) {
	key := r.Header.Get("Sec-Websocket-Key")
	if r.Method != http.MethodGet || key == "" || r.Header.Get("Sec-Websocket-Version") != "13" {
		return nil, apierrors.NewBadRequest("invalid WebSocket handshake: use GET with Sec-WebSocket-Key and Sec-WebSocket-Version 13")
	}
	header := http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Key": {key}, "Sec-Websocket-Version": {"13"}}
	if offered := listWebSocketProtocols(r.Header); len(offered) > 0 {
		supported := wsstream.NewDefaultReaderProtocols()
		i := slices.IndexFunc(offered, func(p string) bool { _, ok := supported[p]; return ok })
		if i < 0 {
			return nil, apierrors.NewBadRequest("unsupported WebSocket protocol: use binary.k8s.io or base64.binary.k8s.io")
		}
		header.Set(webSocketProtocolHeader, offered[i])
	}
	return &http.Request{Method: http.MethodGet, Host: "writ", URL: &url.URL{Path: "/"}, Header: header}, nil
}

// logSocket hands a hijacked connection to the library.
type logSocket struct {
	http.ResponseWriter
	reader *bufio.Reader
	conn   *logConn
}

func (s *logSocket) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return s.conn, bufio.NewReadWriter(s.reader, bufio.NewWriter(s.conn)), nil
}

// logConn ends its request when it is closed or cannot be written to in time.
type logConn struct {
	net.Conn
	cancel context.CancelFunc
}

func (c *logConn) Close() error {
	c.cancel()
	return nil
}

// Write hides its error, which could fail the handshake.
func (c *logConn) Write(b []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(writeTime))
	if _, err := c.Conn.Write(b); err != nil {
		c.cancel()
	}
	return len(b), nil
}
