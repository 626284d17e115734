package stream_test

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/websocket"

	"github.com/writ-dev/writ/internal/stream"
)

// hijacker is a response on an in-memory connection, which follows synctest's clock.
type hijacker struct {
	http.ResponseWriter
	conn   net.Conn
	buffer *bufio.ReadWriter
}

func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) { return h.conn, h.buffer, nil }

// dialSession returns the client's end of a WebSocket session with stdout.
func dialSession(t *testing.T, protocol string, run stream.Run) *websocket.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })
	go func() {
		buffer := bufio.NewReadWriter(bufio.NewReader(server), bufio.NewWriter(server))
		if r, err := http.ReadRequest(buffer.Reader); err == nil {
			stream.Serve(hijacker{httptest.NewRecorder(), server, buffer}, r, run)
		}
	}()
	config, err := websocket.NewConfig("ws://node/exec?stdout=true", "http://client")
	if err != nil {
		t.Fatal(err)
	}
	config.Protocol = []string{protocol}
	ws, err := websocket.NewClient(config, client)
	if err != nil {
		t.Fatal(err)
	}
	return ws
}

func TestSilentCommandKeepsWebSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ws := dialSession(t, "v5.channel.k8s.io", func(ctx context.Context, _ stream.Session) (int, error) {
			select {
			case <-ctx.Done():
				return 0, ctx.Err()
			case <-time.After(time.Hour):
				return 7, nil
			}
		})
		ws.PayloadType = websocket.PingFrame
		ping := time.AfterFunc(time.Minute, func() { _, _ = ws.Write([]byte("ping")) }) // as kubectl does
		defer ping.Stop()
		if output, err := io.ReadAll(ws); !strings.Contains(string(output), "exit code: 7") {
			t.Errorf("the client read %q, %v; want the exit code", output, err)
		}
	})
}

func TestWriteToStalledWebSocketTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		result := make(chan error)
		ws := dialSession(t, "v5.channel.k8s.io", func(_ context.Context, s stream.Session) (int, error) {
			_, err := io.WriteString(s.Stdout, "never read")
			result <- err
			return 0, err
		})
		_, _ = ws.Read(make([]byte, 16)) // the session's first message
		if err := <-result; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("got %v, want a timeout", err)
		}
	})
}

func TestWebSocketProtocols(t *testing.T) {
	const success = `{"metadata":{},"status":"Success"}`
	for _, c := range []struct {
		protocol string
		code     int
		want     string
	}{
		{"channel.k8s.io", 0, "\x01\x01hi"},
		{"channel.k8s.io", 7, "\x01\x01hi\x03command terminated with non-zero exit code: 7"},
		{"base64.channel.k8s.io", 0, "11aGk="},
		{"v4.channel.k8s.io", 0, "\x01\x01hi\x03" + success},
		{"v4.base64.channel.k8s.io", 0, "11aGk=3" + base64.StdEncoding.EncodeToString([]byte(success))},
		{"v5.channel.k8s.io", 0, "\x01\x01hi\x03" + success},
	} {
		ws := dialSession(t, c.protocol, func(_ context.Context, s stream.Session) (int, error) {
			_, err := io.WriteString(s.Stdout, "hi")
			return c.code, err
		})
		if got, err := io.ReadAll(ws); string(got) != c.want {
			t.Errorf("%s: got %q, %v; want %q", c.protocol, got, err, c.want)
		}
	}
}
