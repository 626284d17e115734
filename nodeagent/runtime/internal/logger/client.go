//go:build linux

package logger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/cgroup"
)

// Client starts a logger process when it needs one, and hands it jobs.
type Client struct {
	// Cgroup is where the process runs.
	Cgroup cgroup.Group
	Log    *slog.Logger

	mu       sync.Mutex // serializes requests
	requests io.WriteCloser
	replies  *json.Decoder
}

func (c *Client) startProcess() error {
	// /proc/self/exe is this version even after an upgrade has replaced the file.
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{processName}, Dir: "/", Env: []string{}, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	requests, inErr := cmd.StdinPipe()
	replies, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }()
	if err := c.Cgroup.MoveFromService(cmd.Process.Pid); err != nil {
		return errors.Join(err, requests.Close())
	}
	c.requests, c.replies = requests, json.NewDecoder(replies)
	return nil
}

func (c *Client) submit(job Job) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for range 2 { // The process may have been killed since the last job.
		if c.requests == nil {
			if err = c.startProcess(); err != nil {
				break
			}
		}
		var problem string
		if err = json.NewEncoder(c.requests).Encode(job); err == nil {
			err = c.replies.Decode(&problem)
		}
		if problem != "" {
			return errors.New(problem)
		}
		if err == nil {
			return nil
		}
		c.requests.Close()
		c.requests = nil
	}
	return fmt.Errorf("start %s: %w", processName, err)
}

// Close lets the logger end once its containers have.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests != nil {
		c.requests.Close()
		c.requests = nil
	}
}

// Output is the agent's side of a job.
type Output struct {
	client *Client
	job    Job
	// source is never read. It lets the shim open the FIFOs, and keeps their
	// contents while there is no logger.
	source, live fifos
}

// Create makes the FIFOs of a new container.
func (c *Client) Create(job Job) (*Output, error) {
	for _, name := range streamNames {
		file := filepath.Join(job.Dir, name)
		if err := errors.Join(unix.Mkfifo(file, 0o600), unix.Mkfifo(file+liveSuffix, 0o600)); err != nil {
			return nil, fmt.Errorf("create FIFO %s: %w", file, err)
		}
	}
	return c.Open(job)
}

// Open opens the FIFOs of an existing container.
func (c *Client) Open(job Job) (*Output, error) {
	o := &Output{client: c, job: job}
	for _, err := range []error{o.source.open(job.Dir, "", os.O_RDONLY), o.live.open(job.Dir, liveSuffix, os.O_RDONLY)} {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			o.Close()
			return nil, err
		}
	}
	return o, nil
}

// Paths returns the FIFOs that the shim writes to.
func (o *Output) Paths() (stdout, stderr string) {
	return filepath.Join(o.job.Dir, streamNames[0]), filepath.Join(o.job.Dir, streamNames[1])
}

// Start hands the job to the logger. The shim must have opened the FIFOs.
func (o *Output) Start() error { return o.client.submit(o.job) }

// Copy passes output on until the log is complete or ctx ends, and replaces a
// logger that was killed.
func (o *Output) Copy(ctx context.Context, stdout, stderr io.Writer) {
	defer context.AfterFunc(ctx, o.Close)()
	source, _ := o.Paths()
	for pause := time.Duration(0); ; pause = time.Second {
		o.live.drain([2]io.Writer{stdout, stderr})
		if _, err := os.Stat(source); err != nil {
			return
		}
		sleep.For(ctx, pause)
		if ctx.Err() != nil {
			return
		}
		if err := o.Start(); err != nil {
			o.client.Log.Error("resume container log", "dir", o.job.Dir, "error", err.Error())
		}
	}
}

// Close closes the agent's ends. The logger goes on.
func (o *Output) Close() {
	o.source.close()
	o.live.close()
}
