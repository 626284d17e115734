package stream_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/stream"
)

// TestForwardProtocol: a client of another protocol is told which one is served.
func TestForwardProtocol(t *testing.T) {
	r := httptest.NewRequest(http.MethodGet, "/portForward/default/p?ports=80", nil)
	r.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Protocol": {"v4.channel.k8s.io, v4.base64.channel.k8s.io"}}
	w := httptest.NewRecorder()
	stream.Forward(w, r, nil)
	if body := w.Body.String(); w.Code != http.StatusBadRequest || !strings.Contains(body, "must be SPDY/3.1+portforward.k8s.io") {
		t.Errorf("%d %s", w.Code, body)
	}
}
