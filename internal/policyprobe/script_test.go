package policyprobe

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// The number of requests that a test port answers before it rejects them.
const (
	// dropped is like blocked, but requests hang instead of failing at once.
	dropped = -1
	blocked = 0
	once    = 1
	open    = 1000
)

// servePort returns a loopback port that answers the given number of requests.
func servePort(t *testing.T, answers int32) string {
	t.Helper()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case answers == dropped:
			<-r.Context().Done()
		case requests.Add(1) > answers:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)

	return strconv.Itoa(server.Listener.Addr().(*net.TCPAddr).Port)
}

// runScript returns the exit code of script.
func runScript(t *testing.T, script string, args ...string) int {
	t.Helper()
	command := buildCommand(script, args...)
	testenv.RequireProgram(t, command[0])

	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode()
}

func TestClientScript(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	tests := []struct {
		name                     string
		seconds                  string
		control, ingress, egress int32
		want                     int
	}{
		{"enforced", "0", open, dropped, blocked, exitEnforced},
		{"enforced late", "20", open, once, once, exitEnforced},
		{"ingress open", "0", open, open, blocked, exitIngressOpen},
		{"egress open", "0", open, blocked, open, exitEgressOpen},
		{"both open", "1", open, open, open, exitBothOpen},
		{"no control connection", "0", blocked, blocked, blocked, exitControlFailed},
		{"control connection lost", "0", once, blocked, blocked, exitControlFailed},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			control := servePort(t, test.control)
			ingress := servePort(t, test.ingress)
			egress := servePort(t, test.egress)

			got := runScript(t, clientScript, "127.0.0.1", test.seconds, control, ingress, egress)
			if got != test.want {
				t.Errorf("got exit code %d, want %d", got, test.want)
			}
		})
	}
}

func TestReadinessScript(t *testing.T) {
	t.Parallel()
	port := servePort(t, open)

	if got := runScript(t, readinessScript, port, port, port); got != 0 {
		t.Errorf("all ports answer: got exit code %d, want 0", got)
	}
	if got := runScript(t, readinessScript, port, servePort(t, blocked), port); got != 1 {
		t.Errorf("one port does not answer: got exit code %d, want 1", got)
	}
}
