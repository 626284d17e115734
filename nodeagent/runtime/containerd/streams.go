//go:build linux

package containerd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/containerd/api/services/tasks/v1"
	"github.com/containerd/fifo"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

const stdinFile = "stdin"

// AdoptContainer connects the streams of a recovered container, once.
func (r *Runtime) AdoptContainer(_ context.Context, id string, s runtime.Streams) error {
	c, err := r.findContainer(id)
	if err == nil && !c.setStreams(s) {
		err = fmt.Errorf("adopt container %s: its streams are already connected", id)
	}
	return err
}

func (c *container) setStreams(s runtime.Streams) bool {
	first := c.streams.CompareAndSwap(nil, &s)
	if first {
		close(c.connected)
	}
	return first
}

// outputWriter writes to one of a container's streams, if that is connected.
type outputWriter struct {
	c      *container
	stderr bool
}

func (w outputWriter) Write(b []byte) (int, error) {
	switch s := w.c.streams.Load(); {
	case s == nil:
	case w.stderr && s.Stderr != nil:
		return s.Stderr.Write(b)
	case !w.stderr && s.Stdout != nil:
		return s.Stdout.Write(b)
	}
	return len(b), nil
}

func awaitDrain(drained <-chan struct{}) {
	select {
	case <-drained:
	case <-time.After(drainTimeout):
	}
}

// createStdin returns the path of a new FIFO, or "" if none is wanted.
func createStdin(dir string, wanted bool) (string, error) {
	if !wanted {
		return "", nil
	}
	file := filepath.Join(dir, stdinFile)
	return file, os.NewSyscallError("mkfifo", unix.Mkfifo(file, 0o600))
}

// forwardInput passes on input and terminal sizes until ctx ends. Errors mean
// that the process has ended, which waiting for it reports.
func (d *daemon) forwardInput(ctx context.Context, p processID, dir string, s runtime.Streams) {
	if s.Stdin != nil {
		// A read may block long after the end, so nothing waits for this.
		go d.copyStdin(ctx, p, filepath.Join(dir, stdinFile), s)
	}
	for s.TTY {
		select {
		case <-ctx.Done():
			return
		case size, ok := <-s.Resize:
			if !ok {
				return
			}
			_, _ = d.TaskService().ResizePty(ctx, &tasks.ResizePtyRequest{ContainerID: p.container, ExecID: p.exec, Width: uint32(size.Width), Height: uint32(size.Height)})
		}
	}
}

// copyStdin ends the input only at io.EOF. Otherwise the shim keeps it open for
// the next agent.
func (d *daemon) copyStdin(ctx context.Context, p processID, file string, s runtime.Streams) {
	w, err := fifo.OpenFifo(ctx, file, unix.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer w.Close()
	defer context.AfterFunc(ctx, func() { w.Close() })()
	switch _, err := io.Copy(w, s.Stdin); {
	case err != nil:
	case s.TTY:
		_, _ = w.Write([]byte{4}) // Ctrl-D
	default:
		_, _ = d.TaskService().CloseIO(ctx, &tasks.CloseIORequest{ContainerID: p.container, ExecID: p.exec, Stdin: true})
	}
}
