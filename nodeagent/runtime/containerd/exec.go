//go:build linux

package containerd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/containerd/containerd/api/services/tasks/v1"
	"github.com/containerd/typeurl/v2"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Exec runs a command inside a running container, and kills it when ctx ends.
// A failure while the daemon is down is runtime.ErrUnavailable.
func (r *Runtime) Exec(ctx context.Context, id string, e runtime.ExecConfig) (int, error) {
	c, err := r.findContainer(id)
	switch {
	case err != nil:
		return 0, err
	case len(e.Argv) == 0:
		return 0, fmt.Errorf("exec in container %s: no command", id)
	case c.hasEnded():
		return 0, fmt.Errorf("exec in container %s: it has exited: %w", id, runtime.ErrNotFound)
	}
	hadOutage := r.daemon.watchOutage()
	code, err := r.daemon.execProcess(ctx, c, e)
	switch outage := hadOutage(err); {
	case err == nil:
		return code, nil
	case outage:
		err = fmt.Errorf("%w: %w", runtime.ErrUnavailable, err)
	case grpcstatus.Code(err) == codes.DeadlineExceeded:
		err = context.DeadlineExceeded
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	}
	return 0, fmt.Errorf("exec in container %s: %w", id, explainStartError(err))
}

func (d *daemon) execProcess(ctx context.Context, c *container, e runtime.ExecConfig) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if _, err := d.Version(ctx); err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp(c.pod.containerDir(), "exec-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	p := processID{c.id, filepath.Base(dir)}
	request, err := newExecRequest(p, *c.process, dir, e)
	if err != nil {
		return 0, err
	}
	var output execOutput
	defer output.close()
	if err := errors.Join(output.open(request.Stdout, e.Stdout), output.open(request.Stderr, e.Stderr)); err != nil {
		return 0, err
	}
	defer d.deleteExec(ctx, p)
	// Cancelling the start would leave a process that the shim does not track.
	starting, stop := context.WithTimeout(context.WithoutCancel(ctx), connectTimeout)
	defer stop()
	if _, err := d.TaskService().Exec(starting, request); err != nil {
		return 0, err
	}
	if _, err := d.TaskService().Start(starting, &tasks.StartRequest{ContainerID: p.container, ExecID: p.exec}); err != nil {
		return 0, err
	}
	output.start()
	go d.forwardInput(ctx, p, dir, e.Streams)
	result, err := d.waitProcess(ctx, p)
	if err != nil {
		return 0, err
	}
	select {
	case <-output.drained:
	case <-ctx.Done():
	case <-time.After(drainTimeout):
	}
	return int(result.ExitStatus), nil
}

func newExecRequest(p processID, process specs.Process, dir string, e runtime.ExecConfig) (request *tasks.ExecProcessRequest, err error) {
	process.Args, process.Terminal = e.Argv, e.TTY
	request = &tasks.ExecProcessRequest{ContainerID: p.container, ExecID: p.exec, Terminal: e.TTY, Stdout: filepath.Join(dir, "stdout"), Stderr: filepath.Join(dir, "stderr")}
	if request.Spec, err = typeurl.MarshalAnyToProto(&process); err == nil {
		request.Stdin, err = createStdin(dir, e.Stdin != nil)
	}
	return request, err
}

// deleteExec kills and deletes a process. After a failure it goes with its container.
func (d *daemon) deleteExec(ctx context.Context, p processID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer cancel()
	if d.signalProcess(ctx, p, unix.SIGKILL) == nil {
		_, _ = d.waitProcess(ctx, p)
	}
	_, _ = d.TaskService().DeleteProcess(ctx, &tasks.DeleteProcessRequest{ContainerID: p.container, ExecID: p.exec})
}

// execOutput copies from FIFOs to writers, one write at a time, because callers
// may pass one writer for both streams.
type execOutput struct {
	files   []*os.File
	writers []io.Writer
	mu      sync.Mutex
	drained chan struct{}
}

func (o *execOutput) open(file string, w io.Writer) error {
	if err := unix.Mkfifo(file, 0o600); err != nil {
		return fmt.Errorf("create FIFO %s: %w", file, err)
	}
	f, err := os.OpenFile(file, os.O_RDONLY|unix.O_NONBLOCK, 0)
	o.files, o.writers = append(o.files, f), append(o.writers, w)
	return err
}

// start is called once the shim has opened the FIFOs.
func (o *execOutput) start() {
	var copies sync.WaitGroup
	for i, f := range o.files {
		copies.Go(func() {
			if w := o.writers[i]; w != nil {
				_, _ = io.Copy(lockedWriter{&o.mu, w}, f)
			}
			_, _ = io.Copy(io.Discard, f) // A failed writer must not block the process.
		})
	}
	o.drained = make(chan struct{})
	go func() {
		copies.Wait()
		close(o.drained)
	}()
}

func (o *execOutput) close() {
	for _, f := range o.files {
		f.Close()
	}
	if o.drained != nil {
		<-o.drained
	}
}

type lockedWriter struct {
	mu *sync.Mutex
	w  io.Writer
}

func (l lockedWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}
