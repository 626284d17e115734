package console

import (
	"io"
	"testing"
)

// A runtime stops copying after an error, and the container then dies of SIGPIPE.
func TestLogFailureDoesNotReachContainer(t *testing.T) {
	r, log := io.Pipe()
	r.Close()
	var set Set
	c := set.Open("c", Options{Stdout: log, Stderr: log})
	defer c.Close()
	if n, err := c.Streams().Stdout.Write([]byte("text\n")); n != 5 || err != nil {
		t.Errorf("got %d, %v", n, err)
	}
}
