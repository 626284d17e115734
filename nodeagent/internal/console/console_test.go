package console

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// TestOnce: the input ends with the first one who was attached, and only then.
func TestOnce(t *testing.T) {
	for _, once := range []bool{true, false} {
		var all Set
		var log bytes.Buffer
		c := all.Open("c", Options{Stdin: true, Once: once, Stdout: &log, Stderr: &log})
		in, out := c.Streams().Stdin, c.Streams().Stdout
		var guests sync.WaitGroup
		ctx, leave := context.WithCancel(t.Context())
		shown := &strings.Builder{}
		guests.Go(func() {
			if err := all.Attach(ctx, "c", runtime.Streams{Stdin: strings.NewReader("typed"), Stdout: shown}); !errors.Is(err, context.Canceled) {
				t.Errorf("attach until the guest leaves: %v", err)
			}
		})
		b := make([]byte, 3) // less than was typed at once
		if _, err := io.ReadFull(in, b); err != nil || string(b) != "typ" {
			t.Fatalf("%q, %v", b, err)
		}
		if _, err := out.Write([]byte("seen ")); err != nil {
			t.Fatal(err)
		}
		leave()
		guests.Wait()
		if _, err := out.Write([]byte("unseen")); err != nil {
			t.Fatal(err)
		}
		if shown.String() != "seen " || log.String() != "seen unseen" {
			t.Errorf("shown is %q, logged %q", shown, log.String())
		}
		if !once {
			guests.Go(func() {
				if err := all.Attach(t.Context(), "c", runtime.Streams{Stdin: strings.NewReader(" more")}); err != nil {
					t.Errorf("attach until the end: %v", err)
				}
			})
			if b = make([]byte, 7); true {
				if _, err := io.ReadFull(in, b); err != nil || string(b) != "ed more" {
					t.Errorf("%q, %v", b, err)
				}
			}
			c.Close()
		}
		if rest, err := io.ReadAll(in); err != nil || once && string(rest) != "ed" {
			t.Errorf("rest is %q, %v", rest, err)
		}
		if once {
			c.Close()
		}
		guests.Wait()
	}
}

// TestRefused: no container, and one without input.
func TestRefused(t *testing.T) {
	var all Set
	if err := all.Attach(t.Context(), "c", runtime.Streams{}); !errors.Is(err, runtime.ErrNotFound) {
		t.Error(err)
	}
	c := all.Open("c", Options{Stdout: io.Discard, Stderr: io.Discard})
	if c.Streams().Stdin != nil {
		t.Error("there is input")
	}
	if err := all.Attach(t.Context(), "c", runtime.Streams{Stdin: strings.NewReader("x")}); !errors.Is(err, ErrNoInput) {
		t.Error(err)
	}
	c.Close()
	if err := all.Attach(t.Context(), "c", runtime.Streams{}); !errors.Is(err, runtime.ErrNotFound) {
		t.Error(err)
	}
}

// TestMissed: a container with input was started for whoever is attached first, who
// sees the last of what it has said.
func TestMissed(t *testing.T) {
	for _, input := range []bool{true, false} {
		var all Set
		c := all.Open("c", Options{Stdin: input, Stdout: io.Discard, Stderr: io.Discard})
		s := c.Streams()
		_, _ = s.Stdout.Write(make([]byte, maxMissed))
		_, _ = s.Stdout.Write([]byte("prompt"))
		_, _ = s.Stderr.Write([]byte("warning"))
		for _, first := range []bool{true, false} {
			var out, errs bytes.Buffer
			ctx, leave := context.WithCancel(t.Context())
			leave()
			_ = all.Attach(ctx, "c", runtime.Streams{Stdout: &out, Stderr: &errs})
			if seen := input && first; (out.String() == "prompt") != seen || (errs.String() == "warning") != seen {
				t.Errorf("input %v, first %v: shown %q and %q", input, first, out.String(), errs.String())
			}
		}
		c.Close()
	}
}

// full is a guest whose connection is broken.
type full struct{ times int }

func (f *full) Write([]byte) (int, error) { f.times++; return 0, io.ErrClosedPipe }

// TestBroken: a guest to whom nothing gets through keeps nobody waiting again.
func TestBroken(t *testing.T) {
	var all Set
	var log bytes.Buffer
	c := all.Open("c", Options{Stdout: &log, Stderr: &log})
	var guests sync.WaitGroup
	f := &full{}
	guests.Go(func() {
		if err := all.Attach(t.Context(), "c", runtime.Streams{Stderr: f}); err != nil {
			t.Error(err)
		}
	})
	errs := c.Streams().Stderr
	for f.times == 0 {
		if _, err := errs.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	before := log.Len()
	if _, err := errs.Write([]byte("y")); err != nil || f.times != 1 || log.Len() != before+1 {
		t.Errorf("%v, written %d times, logged %q", err, f.times, log.String())
	}
	c.Close()
	guests.Wait()
}
