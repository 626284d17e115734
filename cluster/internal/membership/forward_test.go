package membership

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/internal/watchstream"
	"github.com/writ-dev/writ/cluster/store"
)

func TestForwardedWatchEndsBetweenTransactions(t *testing.T) {
	const complete = "1a" + watchstream.Continued + "1b\n"
	leader := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(watchstream.Header, "1")
		_, _ = io.WriteString(w, complete+"2a"+watchstream.Continued)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}))
	defer leader.Close()
	node, err := consensus.Open(t.Context(), consensus.Options{Dir: t.TempDir(), Store: store.New(store.Options{})})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	follower := New(Options{Node: node, Peers: new(Peers), ElectionTimeout: time.Hour, Logger: slog.New(slog.DiscardHandler)})
	follower.o.Peers.Configure(leader.Client().Transport.(*http.Transport).TLSClientConfig)

	response := httptest.NewRecorder()
	_, err = follower.forward(response, httptest.NewRequest(http.MethodGet, leader.URL, nil), consensus.Peer{Address: leader.Listener.Addr().String()})
	if got := response.Body.String(); err != nil || got != complete {
		t.Errorf("got %q, %v; want %q", got, err, complete)
	}
}
