package client_test

import (
	"net/http/httptest"
	"testing"

	"golang.org/x/net/websocket"
	"k8s.io/apimachinery/pkg/util/remotecommand"

	"github.com/writ-dev/writ/cluster/client"
)

func TestReadOutput(t *testing.T) {
	server := httptest.NewTLSServer(websocket.Handler(func(conn *websocket.Conn) {
		_ = websocket.Message.Send(conn, append([]byte{remotecommand.StreamStdOut}, "hello"...))
		_ = websocket.Message.Send(conn, append([]byte{remotecommand.StreamErr}, `{"status":"Success"}`...))
	}))
	defer server.Close()
	c, err := client.Over(server.URL, server.Client())
	if err != nil {
		t.Fatal(err)
	}

	output, err := c.ReadOutput(t.Context(), "shop", "web", "main", "echo", "hello")
	if err != nil || string(output) != "hello" {
		t.Errorf("ReadOutput = %q, %v; want hello", output, err)
	}
}
