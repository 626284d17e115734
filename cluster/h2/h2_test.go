package h2

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// start serves h until the test ends, and returns its address and a client.
func start(t testing.TB, hs *http.Server) (string, *http.Client) {
	t.Helper()
	known := httptest.NewTLSServer(nil) // has a certificate, and a client that trusts it
	known.Close()
	hs.TLSConfig = &tls.Config{Certificates: known.TLS.Certificates}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- Serve(hs, l) }()
	trusts := known.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusts}, ForceAttemptHTTP2: true}}
	t.Cleanup(func() {
		client.CloseIdleConnections()
		if err := hs.Close(); err != nil {
			t.Error(err)
		}
		if err := <-done; !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
	})
	return l.Addr().String(), client
}

func TestServeNegotiatesProtocol(t *testing.T) {
	for _, want := range []string{"HTTP/1.1", "HTTP/2.0"} {
		address, client := start(t, &http.Server{Handler: http.NotFoundHandler()})
		client.Transport.(*http.Transport).ForceAttemptHTTP2 = want == "HTTP/2.0"
		resp, err := client.Get("https://" + address)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.Proto != want || resp.StatusCode != http.StatusNotFound {
			t.Errorf("got %s %s, want %s 404", resp.Proto, resp.Status, want)
		}
	}
}
