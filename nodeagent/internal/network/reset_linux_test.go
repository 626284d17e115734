package network

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestResetConnectionsWakesBothEnds(t *testing.T) {
	forEachCarrier(t, func(t *testing.T, a, b *testNode, client, server *testPod) {
		state := grantEcho(client, server)
		state.Edges = append(state.Edges, edge(client, server, TCP, 82))
		program(t, a.Fabric, state)
		program(t, b.Fabric, state)

		var listener net.Listener
		var direct net.Conn
		server.in(func() (err error) { listener, err = net.Listen("tcp4", ":82"); return err })
		defer listener.Close()
		client.in(func() (err error) { direct, err = net.Dial("tcp4", server.addr(82)); return err })
		accepted, err := listener.Accept()
		must(t, err)

		balanced := client.works("tcp", echoService)
		must(t, a.ResetConnections(t.Context(), netip.MustParsePrefix("10.64.9.0/24")), ask(balanced, time.Minute))

		must(t, a.ResetConnections(t.Context(), b.peer.Pods), b.ResetConnections(t.Context(), a.peer.Pods))
		for name, c := range map[string]net.Conn{"through a Service": balanced, "to a pod": direct, "from a pod": accepted} {
			// A keepalive would draw the reset too.
			must(t, c.(*net.TCPConn).SetKeepAlive(false), c.SetDeadline(time.Now().Add(20*time.Second)))
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
				t.Errorf("the idle connection %s: got %v, want a reset", name, err)
			}
			c.Close()
		}
	})
}
