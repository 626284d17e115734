package runtimetest

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// testStreams: what a container itself reads, from a pipe and from a terminal.
func testStreams(t *testing.T, s *suite) {
	typed := func(text string, tty bool) func(*runtime.ContainerConfig) {
		return func(c *runtime.ContainerConfig) { c.Stdin, c.TTY = strings.NewReader(text), tty }
	}
	if out := s.run(t, nil, "cat"); out != "" {
		t.Errorf("a container without input has read %q", out)
	}
	long := strings.Repeat("0123456789abcdef", 20000)
	if out := s.run(t, typed(long, false), "cat"); out != long {
		t.Errorf("%d bytes of input became %d of output", len(long), len(out))
	}
	// A terminal shows what is typed, and its lines end with a return as well.
	if out := s.run(t, typed("typed\n", true), "cat"); out != "typed\r\ntyped\r\n" {
		t.Errorf("the terminal shows %q", out)
	}
	// Whether the input is read or not, the end is the end.
	if out := s.run(t, typed(long, false), "say:done"); out != "done\n" {
		t.Errorf("without reading its input, the container says %q", out)
	}
}
