//go:build linux

package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

const (
	// initArg is the first argument of this program when it is to become a
	// container's process.
	initArg = "writ-sandbox-init"
	// controlFD is where a child reads its spec and reports, processFD a
	// handle of the container's first process, for an exec.
	controlFD, processFD = 3, 4
)

// report is what a child says: that it is about to become the command, or why
// it cannot.
type report struct {
	Ready       bool   `json:",omitempty"`
	Error       string `json:",omitempty"`
	Unsupported bool   `json:",omitempty"`
}

type spawnOptions struct {
	streams runtime.Streams
	// flags are the namespaces to make with the process.
	flags uintptr
	// extra becomes processFD.
	extra *os.File
	// watch, if set, is given the process before it is set up.
	watch func(pidfd int) error
	// fork runs a function on the thread that is to be the parent; it reports
	// false if there is none any more.
	fork func(func()) bool
}

// startChild re-executes this program, which then waits for runSpec or discard.
func startChild(o spawnOptions) (_ *child, err error) {
	control, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			control.Close()
		}
	}()
	cmd := exec.Command("/proc/self/exe")
	cmd.Args = []string{"writ", initArg}
	// The child only has a few files to mount: a collector and many threads
	// would cost more than they save.
	cmd.Env = []string{"GOMAXPROCS=1", "GOGC=off"}
	cmd.ExtraFiles = []*os.File{theirs}
	if o.extra != nil {
		cmd.ExtraFiles = append(cmd.ExtraFiles, o.extra)
	}
	cmd.WaitDelay = drainTimeout
	c := &child{cmd: cmd, control: control, pidfd: -1}
	stdin, err := c.connect(o.streams, o.extra)
	if err != nil {
		theirs.Close()
		return nil, err
	}
	defer stdin.Close() // the process has it; nil is no file to close
	// The child sets its own death signal: syscall.SysProcAttr's compares
	// parents by number, which means nothing across pid namespaces, and kills
	// the child of an exec. Until then it depends on this connection.
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: o.flags, Setsid: true, Setctty: c.terminal != nil}
	alive := o.fork(func() { err = cmd.Start() })
	theirs.Close()
	if !alive || err != nil {
		c.hangUp()
	}
	if !alive {
		return nil, fmt.Errorf("its sandbox no longer exists: %w", runtime.ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("start process: %w", err)
	}
	c.pidfd, err = unix.PidfdOpen(cmd.Process.Pid, 0)
	if err == nil && o.watch != nil {
		err = o.watch(c.pidfd)
	}
	if err != nil {
		c.discard()
		return nil, err
	}
	return c, nil
}

// runSpec makes the child become the command, or discards it.
func (c *child) runSpec(ctx context.Context, s spec, streams runtime.Streams) error {
	if err := converse(ctx, c.control, s); err != nil {
		c.discard()
		return err
	}
	c.control.Close()
	if c.terminal != nil {
		c.terminal.connect(streams)
	}
	return nil
}

// discard kills and frees a child that has not become the command.
func (c *child) discard() {
	_ = c.cmd.Process.Kill()
	_ = c.cmd.Wait()
	c.control.Close()
	c.hangUp()
	if c.pidfd >= 0 {
		_ = unix.Close(c.pidfd)
	}
}

// connect gives the process its ends of s. What it reads from is returned, for the
// caller to close. container is that of an exec, or nil.
func (c *child) connect(s runtime.Streams, container *os.File) (stdin *os.File, err error) {
	if !s.TTY {
		c.cmd.Stdout, c.cmd.Stderr = s.Stdout, s.Stderr
		if s.Stdin != nil {
			if stdin, err = feed(s.Stdin); err != nil {
				return nil, err
			}
			c.cmd.Stdin = stdin
		}
		return stdin, nil
	}
	if c.terminal, err = openTerminal(container); err != nil {
		return nil, err
	}
	inside := c.terminal.inside
	c.cmd.Stdin, c.cmd.Stdout, c.cmd.Stderr = inside, inside, inside
	return inside, nil
}

// hangUp closes the terminal, if there is one.
func (c *child) hangUp() {
	if c.terminal != nil {
		c.terminal.close()
	}
}

// converse gives the child its spec and waits for its last word. The
// connection closes by itself when the child becomes the command.
func converse(ctx context.Context, control *os.File, s spec) error {
	stop := context.AfterFunc(ctx, func() { _ = control.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	fail := func(err error) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return err
	}
	// No newline after it, as an Encoder writes: the child may not read that, and
	// a connection that closes with something unread ends in a reset.
	text, err := json.Marshal(s)
	if err != nil {
		return fmt.Errorf("write spec: %w", err)
	}
	if _, err := control.Write(text); err != nil {
		return fail(fmt.Errorf("the process exited before setup: %w", err))
	}
	reports := json.NewDecoder(io.LimitReader(control, 64<<10))
	var ready bool
	for {
		var last report
		err := reports.Decode(&last)
		switch {
		case errors.Is(err, io.EOF) && ready:
			return nil
		case errors.Is(err, io.EOF):
			return fail(errors.New("the process exited during setup"))
		case err != nil:
			return fail(fmt.Errorf("set up process: %w", err))
		case last.Unsupported:
			remedy := cmp.Or(UserRemedy(), "the ID exceeds your subordinate IDs; use one below 65536, or add more with `sudo usermod --add-subuids FIRST-LAST --add-subgids FIRST-LAST $USER` and restart writ")
			return fmt.Errorf("%s is %w: %s", last.Error, runtime.ErrUnsupported, remedy)
		case last.Error != "":
			return errors.New(last.Error)
		}
		ready = last.Ready
	}
}

func socketPair() (ours, theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("create socket pair: %w", err)
	}
	// Only a non-blocking file can have a deadline.
	if err := unix.SetNonblock(fds[0], true); err != nil {
		_, _ = unix.Close(fds[0]), unix.Close(fds[1])
		return nil, nil, fmt.Errorf("create socket pair: %w", err)
	}
	return os.NewFile(uintptr(fds[0]), "control"), os.NewFile(uintptr(fds[1]), "control of child"), nil
}

// execIn runs a command in a container's namespaces and waits for it.
func execIn(ctx context.Context, c *container, e runtime.ExecConfig) (int, error) {
	s := spec{Exec: true, Argv: e.Argv, Env: c.spec.Env, Dir: c.spec.Dir, User: c.spec.User, Privileges: c.spec.Privileges}
	process, err := c.handle()
	if err != nil {
		return 0, err
	}
	defer process.Close()
	thread := newExecThread(int(process.Fd()))
	defer close(thread.quit)
	setup, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("timed out after %v", startTimeout))
	defer cancel()
	child, err := startChild(spawnOptions{streams: e.Streams, extra: process, fork: thread.do})
	if err == nil {
		err = child.runSpec(setup, s, e.Streams)
	}
	if err != nil {
		return 0, errors.Join(thread.err, err)
	}
	defer unix.Close(child.pidfd)
	stop := context.AfterFunc(ctx, func() { _ = child.cmd.Process.Kill() })
	defer stop()
	exit := child.wait()
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	if exit.Message != "" {
		return 0, errors.New(exit.Message)
	}
	return exit.Code, nil
}

// feed copies a reader into a pipe and returns the end to read from. Nobody
// waits for the copying, because a reader (a terminal, a connection) may block
// long after the command has ended; it stops at the next read.
func feed(stdin io.Reader) (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	go func() {
		_, _ = io.Copy(w, stdin)
		_ = w.Close()
	}()
	return r, nil
}

// execThread is a thread whose children are born in a container's namespaces.
// It lives until the command has ended: the kernel kills that when it ends.
type execThread struct {
	work chan func()
	quit chan struct{}
	dead chan struct{}
	err  error // set before dead closes
}

func newExecThread(target int) *execThread {
	t := &execThread{work: make(chan func()), quit: make(chan struct{}), dead: make(chan struct{})}
	setup.OnThread(func() {
		if err := unix.Setns(target, namespaces|unix.CLONE_NEWPID); err != nil {
			t.err = fmt.Errorf("enter the container's namespaces: %w", err)
			close(t.dead)
			return
		}
		for {
			select {
			case f := <-t.work:
				f()
			case <-t.quit:
				return
			}
		}
	})
	return t
}

func (t *execThread) do(f func()) bool {
	done := make(chan struct{})
	select {
	case t.work <- func() { f(); close(done) }:
		<-done
		return true
	case <-t.dead:
		return false
	}
}
