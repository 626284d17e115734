package membership

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
)

func TestExpiredPeerCertificateIsExplained(t *testing.T) {
	dir := t.TempDir()
	expired, err := auth.Open(auth.Options{Dir: dir, Now: func() time.Time { return time.Now().AddDate(-2, 0, 0) }})
	if err != nil {
		t.Fatal(err)
	}
	current, err := auth.Open(auth.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.TLS, s.Config.ErrorLog = expired.ServerTLS(), log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	var peers Peers
	peers.Configure(current.PeerTLS())
	peer := consensus.Peer{Address: s.Listener.Addr().String()}
	_, dialErr := peers.DialPeer(t.Context(), peer)
	for _, err := range []error{dialErr, peers.sendMember(t.Context(), http.MethodPost, peer.Address, peer)} {
		if !regexp.MustCompile(`its certificate expired at .* clock .* restart`).MatchString(fmt.Sprint(err)) {
			t.Errorf("got %v, want the cause and a remedy", err)
		}
	}
}
