//go:build linux

// Package logger writes container logs from a process that outlives the agent.
//
// One logger serves all containers that one agent process starts, so a container
// costs no process of its own. It ends after that agent and those containers. An
// agent sends requests only to its own logger, which is the same binary. Between
// versions, the contract is four FIFOs in the container's directory:
//
//	stdout, stderr            from the shim to the logger; removed once the log is complete
//	stdout.live, stderr.live  from the logger to the agent, if there is one
//
// If a logger is killed, the shim keeps the FIFOs open until the next takes over.
package logger

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	processName = "writ-logger"
	liveSuffix  = ".live"
)

var streamNames = [2]string{"stdout", "stderr"}

// Job describes a container's output.
type Job struct {
	// Dir holds the FIFOs.
	Dir string
	// Log may be nil.
	Log *runtime.LogConfig
	// Layer is the container's unpacked image, which the logger protects from
	// removal while no agent does.
	Layer string
}

// Init runs the logger and exits, if this process was started as one.
func Init() {
	if len(os.Args) == 0 || os.Args[0] != processName {
		return
	}
	signal.Ignore(unix.SIGPIPE, unix.SIGHUP, unix.SIGINT, unix.SIGTERM)
	var copies sync.WaitGroup
	requests, replies := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var job Job
		if requests.Decode(&job) != nil {
			break
		}
		c, problem := &copier{}, ""
		if err := c.open(job); err != nil {
			c.close()
			problem = err.Error()
		} else {
			copies.Go(c.run)
		}
		_ = replies.Encode(problem) // The agent may have ended.
	}
	copies.Wait()
	os.Exit(0)
}

// fifos are the files for stdout and stderr.
type fifos [2]*os.File

func (f *fifos) open(dir, suffix string, mode int) (err error) {
	for i, name := range streamNames {
		if f[i], err = os.OpenFile(filepath.Join(dir, name+suffix), mode|unix.O_NONBLOCK, 0); err != nil {
			return err
		}
	}
	return nil
}

func (f *fifos) close() {
	for _, file := range f {
		file.Close()
	}
}

// drain reads both streams to their end. Write errors are ignored, because
// neither a full disk nor an absent reader may block the container.
func (f *fifos) drain(targets ...[2]io.Writer) {
	var streams sync.WaitGroup
	for i, file := range f {
		streams.Go(func() {
			buffer := make([]byte, 16<<10)
			for {
				n, err := file.Read(buffer)
				if err != nil {
					return
				}
				for _, target := range targets {
					_, _ = target[i].Write(buffer[:n])
				}
			}
		})
	}
	streams.Wait()
}

// copier is the logger's side of a job.
type copier struct {
	source, live fifos
	log          *logs.Log
	releaseLayer func()
}

func (c *copier) open(job Job) (err error) {
	if err := errors.Join(c.source.open(job.Dir, "", os.O_RDONLY), c.live.open(job.Dir, liveSuffix, os.O_WRONLY)); err != nil {
		return err
	}
	// The agent holds the layer too, and reports if that fails.
	c.releaseLayer, _ = image.HoldLayer(context.Background(), job.Layer)
	if job.Log == nil {
		return nil
	}
	store, err := logs.Open(job.Log.Dir, logs.Options{})
	if err == nil {
		c.log, err = store.Append(job.Log.Container, job.Log.Run)
	}
	return err
}

func (c *copier) run() {
	defer c.close()
	live := [2]io.Writer{c.live[0], c.live[1]}
	if c.log == nil {
		c.source.drain(live)
	} else {
		c.source.drain([2]io.Writer{c.log.Stdout(), c.log.Stderr()}, live)
		_ = c.log.Close()
	}
	for _, file := range c.source {
		_ = os.Remove(file.Name())
	}
}

// close closes the live FIFOs last: that tells the agent that all is done.
func (c *copier) close() {
	if c.releaseLayer != nil {
		c.releaseLayer()
	}
	c.source.close()
	c.live.close()
}
