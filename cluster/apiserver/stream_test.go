package apiserver

import (
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
)

// TestCopyBothToTheEnd: a client that is still sending gets all that the agent said
// before it hung up.
func TestCopyBothToTheEnd(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	pair := func() (net.Conn, net.Conn) {
		a, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		b, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		return a, b
	}
	s := &Server{o: Options{Logger: slog.New(slog.DiscardHandler)}}
	for range 200 {
		client, ours := pair()
		theirs, agent := pair()
		copied := make(chan struct{})
		go func() {
			s.copyBoth(ours, ours, theirs, theirs)
			ours.Close()
			theirs.Close()
			close(copied)
		}()
		go func() {
			for {
				if _, err := client.Write(make([]byte, 1000)); err != nil {
					return
				}
			}
		}()
		_, _ = io.ReadFull(agent, make([]byte, 1000))
		_, _ = io.WriteString(agent, "how it ended")
		agent.Close()
		_ = client.SetReadDeadline(time.Now().Add(20 * time.Second))
		b := make([]byte, len("how it ended"))
		if _, err := io.ReadFull(client, b); err != nil {
			t.Fatalf("the client read %q: %v", b, err)
		}
		client.Close()
		<-copied
	}
}
