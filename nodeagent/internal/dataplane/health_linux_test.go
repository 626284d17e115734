package dataplane

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestHealthCheckNeedsAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{plane: new(plane)}
		expectAfter := func(d time.Duration, code int, body string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			w := httptest.NewRecorder()
			if p.plane.answerHealthCheck(w, nil); w.Code != code || !strings.Contains(w.Body.String(), body) {
				t.Errorf("got %d %q, want %d %q", w.Code, w.Body, code, body)
			}
		}
		// The agent sends nothing, like one that has not reached a server.
		connect := func() net.Conn {
			agent, proxy := net.Pipe()
			go p.serveRequests(proxy)
			go func() { _, _ = io.Copy(io.Discard, agent) }()
			return agent
		}
		expectAfter(time.Hour, http.StatusOK, "ok") // as in the agent's process
		for range 2 {
			agent := connect()
			expectAfter(0, http.StatusOK, "ok")
			expectAfter(time.Hour, http.StatusOK, "ok")
			agent.Close()
			expectAfter(14*time.Second, http.StatusOK, "ok")
			expectAfter(time.Second, http.StatusServiceUnavailable, "agent has been down for 15s")
		}
	})
}
