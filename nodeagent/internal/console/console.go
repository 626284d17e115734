// Package console connects a container's input and output with its log and with
// everybody who is attached to it.
//
// The container outlives those who attach, so its streams are the console's own:
// they come and go on the other side. A container without Stdin has no input, not
// an empty one, and one that has input finds its end only if it is to have it Once.
package console

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// ErrNoInput says that a container was started without input.
var ErrNoInput = errors.New("the container has no stdin: set stdin in its spec")

// Options are what a container wants, and where its output always goes.
type Options struct {
	Stdin bool
	// Once ends the input with the first one who was attached to it.
	Once           bool
	TTY            bool
	Stdout, Stderr io.Writer
}

// Set has the consoles of the containers that run. The zero value is ready.
type Set struct {
	mu       sync.Mutex
	consoles map[string]*Console
}

// Open makes the console of a run of a container. Close it when that has ended.
func (s *Set) Open(id string, o Options) *Console {
	c := &Console{o: o, set: s, id: id, ended: make(chan struct{}), input: make(chan []byte), noMore: make(chan struct{}),
		sizes: make(chan runtime.Size), guests: map[*runtime.Streams]bool{}, keeps: o.Stdin}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.consoles == nil {
		s.consoles = map[string]*Console{}
	}
	s.consoles[id] = c
	return c
}

// Check says why nobody can attach to a container, with or without input.
func (s *Set) Check(id string, input bool) error {
	_, err := s.find(id, input)
	return err
}

func (s *Set) find(id string, input bool) (*Console, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.consoles[id]
	if c == nil {
		return nil, runtime.ErrNotFound
	}
	if input && !c.o.Stdin {
		return nil, ErrNoInput
	}
	return c, nil
}

// Attach connects somebody with a running container until that ends or ctx does. It
// shows what is written from now on, and to the first who comes to a container with
// input also what was there before: that container was started for them. What does not
// get through to them in the time that their writers allow keeps the container waiting,
// and then no longer.
func (s *Set) Attach(ctx context.Context, id string, guest runtime.Streams) error {
	c, err := s.find(id, guest.Stdin != nil)
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.guests[&guest] = true
	for _, m := range c.missed {
		c.show(&guest, m.text, m.errors)
	}
	c.missed, c.keeps = nil, false
	c.mu.Unlock()
	defer func() {
		c.mu.Lock() // nobody writes to the guest after this
		defer c.mu.Unlock()
		delete(c.guests, &guest)
	}()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if guest.Stdin != nil {
		// A reader may block long after the end; nobody waits for it.
		go c.feed(ctx, guest.Stdin)
	}
	if guest.Resize != nil && c.o.TTY {
		go c.resize(ctx, guest.Resize)
	}
	select {
	case <-c.ended:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Console is that of one run of a container.
type Console struct {
	o        Options
	set      *Set
	id       string
	ended    chan struct{} // closed by Close and Detach
	inputErr error         // set before ended closes

	input  chan []byte
	noMore chan struct{} // closed when the input has ended
	end    sync.Once
	rest   []byte // of what Read was given; its own
	sizes  chan runtime.Size

	mu     sync.Mutex // guards the rest, and is held while guests are written to
	guests map[*runtime.Streams]bool
	keeps  bool // whether somebody is still to come who wants what they have missed
	missed []message
	size   int // of missed, in bytes
}

// maxMissed is how many bytes are kept for the first guest, the last.
const maxMissed = 64 << 10

type message struct {
	text   []byte
	errors bool
}

// Streams are those to start the container with.
func (c *Console) Streams() runtime.Streams {
	s := runtime.Streams{Stdout: writer{c, c.o.Stdout, false}, Stderr: writer{c, c.o.Stderr, true}, TTY: c.o.TTY, Resize: c.sizes}
	if c.o.Stdin {
		s.Stdin = reader{c}
	}
	return s
}

// Close lets everybody go who is attached. The container has ended, and its output
// is written.
func (c *Console) Close() { c.close(io.EOF) }

// Detach is Close for a container that keeps running: its input does not end.
func (c *Console) Detach() { c.close(io.ErrClosedPipe) }

func (c *Console) close(inputErr error) {
	c.inputErr = inputErr
	c.set.mu.Lock()
	if c.set.consoles[c.id] == c {
		delete(c.set.consoles, c.id)
	}
	c.set.mu.Unlock()
	close(c.ended)
}

// feed hands on what a guest types.
func (c *Console) feed(ctx context.Context, in io.Reader) {
	for {
		b := make([]byte, 4096)
		n, err := in.Read(b)
		if n > 0 {
			select {
			case c.input <- b[:n]:
			case <-c.noMore:
				return
			case <-c.ended:
				return
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		if err != nil {
			if c.o.Once {
				c.end.Do(func() { close(c.noMore) })
			}
			return
		}
	}
}

func (c *Console) resize(ctx context.Context, sizes <-chan runtime.Size) {
	for z := range sizes {
		select {
		case c.sizes <- z:
		case <-c.ended:
			return
		case <-ctx.Done():
			return
		}
	}
}

// reader is the container's input.
type reader struct{ c *Console }

func (r reader) Read(b []byte) (int, error) {
	c := r.c
	if len(c.rest) == 0 {
		select {
		case c.rest = <-c.input:
		case <-c.noMore:
			return 0, io.EOF
		case <-c.ended:
			return 0, c.inputErr
		}
	}
	n := copy(b, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

// writer is the container's output, or that for errors.
type writer struct {
	c      *Console
	log    io.Writer
	errors bool
}

func (w writer) Write(b []byte) (int, error) {
	c := w.c
	c.mu.Lock()
	if c.keeps {
		c.missed = append(c.missed, message{slices.Clone(b), w.errors})
		for c.size += len(b); c.size > maxMissed; c.missed = c.missed[1:] {
			c.size -= len(c.missed[0].text)
		}
	}
	for guest := range c.guests {
		c.show(guest, b, w.errors)
	}
	c.mu.Unlock()
	_, _ = w.log.Write(b) // a full disk must not end the container; the log records the loss
	return len(b), nil
}

// show writes to a guest, who is gone if that fails.
func (c *Console) show(guest *runtime.Streams, b []byte, errors bool) {
	out := guest.Stdout
	if errors {
		out = guest.Stderr
	}
	if out == nil {
		return
	}
	if _, err := out.Write(b); err != nil {
		delete(c.guests, guest)
	}
}
