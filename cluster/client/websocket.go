package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"golang.org/x/net/websocket"
)

// errNotUpgraded means that a server answered a handshake as an ordinary request.
var errNotUpgraded = errors.New("the response is not a WebSocket upgrade")

// webSocket is a WebSocket that sends binary messages.
type webSocket struct {
	*websocket.Conn
	// protocol is the subprotocol that the server chose, or "".
	protocol string
	// transport is the underlying connection. Unlike Close, closing it does not wait
	// for a blocked Write.
	transport io.Closer
}

// dialWebSocket opens a WebSocket through c, which has the credentials, the proxy and
// the failover. ctx bounds only the handshake: net/http hands an upgraded connection
// over to the caller, who must close it.
func (c *Client) dialWebSocket(ctx context.Context, path string, query url.Values, protocol string) (*webSocket, error) {
	relay := &handshakeRelay{
		send: func(header http.Header) (*http.Response, error) {
			return c.send(ctx, request{method: http.MethodGet, path: path, query: query, accept: "*/*", upgrade: header})
		},
	}
	config := &websocket.Config{
		Location: &url.URL{Scheme: "ws", Host: c.base.Host, Path: "/"},
		Origin:   c.base,
		Version:  websocket.ProtocolVersionHybi13,
		Protocol: []string{protocol},
	}

	conn, err := websocket.NewClient(config, relay)
	if err != nil {
		_ = relay.Close()
		return nil, err
	}
	conn.PayloadType = websocket.BinaryFrame

	return &webSocket{Conn: conn, protocol: relay.response.Header.Get("Sec-WebSocket-Protocol"), transport: relay}, nil
}

// handshakeRelay is the connection that the websocket package sees. That package writes
// its handshake as bytes, so the relay collects them and sends them as an HTTP request on
// the first Read. From then on, it reads and writes the upgraded connection.
type handshakeRelay struct {
	send      func(http.Header) (*http.Response, error)
	handshake bytes.Buffer
	// response and incoming are set by the first Read, before any concurrent use.
	response *http.Response
	incoming io.Reader
}

func (r *handshakeRelay) Read(p []byte) (int, error) {
	if r.response == nil {
		if err := r.sendHandshake(); err != nil {
			return 0, err
		}
	}

	return r.incoming.Read(p)
}

func (r *handshakeRelay) Write(p []byte) (int, error) {
	if r.response == nil {
		return r.handshake.Write(p)
	}

	body, ok := r.response.Body.(io.Writer)
	if !ok {
		// For example, an http.Client with a Timeout wraps the body.
		return 0, errors.New("the HTTP client made the upgraded connection read-only")
	}
	return body.Write(p)
}

func (r *handshakeRelay) Close() error {
	if r.response == nil {
		return nil
	}
	return r.response.Body.Close()
}

func (r *handshakeRelay) sendHandshake() error {
	handshake, err := http.ReadRequest(bufio.NewReader(&r.handshake))
	if err != nil {
		return fmt.Errorf("parse WebSocket handshake: %w", err)
	}

	response, err := r.send(handshake.Header)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusSwitchingProtocols {
		_ = response.Body.Close()
		return fmt.Errorf("%w: %s", errNotUpgraded, response.Status)
	}

	// The websocket package validates the response, so it needs the head as bytes.
	var head bytes.Buffer
	fmt.Fprintf(&head, "HTTP/1.1 %s\r\n", response.Status)
	_ = response.Header.Write(&head) // a Buffer does not fail
	head.WriteString("\r\n")

	r.response = response
	r.incoming = io.MultiReader(&head, response.Body)
	return nil
}
