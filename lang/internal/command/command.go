// Package command runs a program from PATH in a private directory, without the
// user's environment and confined to that directory by package confine.
package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/internal/capped"
	"github.com/writ-dev/writ/internal/confine"
)

const (
	maxOutput      = 64 << 20
	versionTimeout = time.Minute
)

// ErrTooLarge reports a program that printed too much.
var ErrTooLarge = fmt.Errorf("the output is larger than %d MiB", maxOutput>>20)

// ErrMemory reports a program that exceeded the limit of WithMemoryLimit.
var ErrMemory = errors.New("the memory limit is exceeded")

type memoryLimitKey struct{}

// WithMemoryLimit bounds, on Linux, the resident memory of each program that is run
// with the returned context. Zero means no limit.
func WithMemoryLimit(ctx context.Context, bytes int64) context.Context {
	return context.WithValue(ctx, memoryLimitKey{}, bytes)
}

// Command is a program and its private directory.
type Command struct {
	// Dir is the working directory. Close removes it.
	Dir string
	// Identity changes when the program's version or executable does.
	Identity string

	path    string
	sandbox confine.Sandbox
}

// Open finds a program and asks for its version. If it is not installed, the
// error is exec.ErrNotFound. If it must be confined and cannot be, it is a *confine.Error.
func Open(ctx context.Context, name string) (*Command, error) { return open(ctx, name, false) }

// Reopen is Open, but does not ask an unchanged executable for its version again. The
// Identity of a shim that has switched to another version is then out of date.
func Reopen(ctx context.Context, name string) (*Command, error) { return open(ctx, name, true) }

// probeKey is what the outcome of asking for a version depends on.
type probeKey struct {
	path, environment string
	size, modified    int64
	policy            confine.Policy
}

// probes holds the last *Command that Open returned for each probeKey.
var probes sync.Map

func open(ctx context.Context, name string, reuse bool) (*Command, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", formatPattern(os.Getpid()))
	if err != nil {
		return nil, err
	}
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real // as it appears in the program's messages
	}
	key := probeKey{path, strings.Join(Environ(), "\n"), info.Size(), info.ModTime().UnixNano(), confine.GetPolicy(ctx)}
	if last, ok := probes.Load(key); ok && reuse {
		c := *last.(*Command)
		c.Dir = dir
		return &c, nil
	}
	ctx, cancel := context.WithTimeout(WithMemoryLimit(ctx, 0), versionTimeout)
	defer cancel()
	c := &Command{Dir: dir, path: path}
	var version []byte
	c.sandbox, err = confine.Select(ctx, func(s confine.Sandbox) (err error) {
		c.sandbox = s
		version, err = c.Run(ctx, "UTC", "version")
		return err
	})
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("%s version: %w", path, err)
	}
	c.Identity = fmt.Sprintln(string(version), info.Size(), info.ModTime().UnixNano())
	probes.Store(key, c)
	return c, nil
}

// Close removes the private directory.
func (c *Command) Close() { _ = os.RemoveAll(c.Dir) }

func formatPattern(pid int) string { return fmt.Sprintf("writ-tool-%d-*", pid) }

// RemoveDirs removes the private directories of a process that cannot close them.
func RemoveDirs(pid int) {
	dirs, _ := filepath.Glob(filepath.Join(os.TempDir(), formatPattern(pid)))
	for _, dir := range dirs {
		_ = os.RemoveAll(dir)
	}
}

// Environ returns the variables that a child process needs to call Open.
func Environ() []string {
	return append(confine.Environ(), "PATH="+os.Getenv("PATH"), "TMPDIR="+os.TempDir(), "TMP="+os.TempDir())
}

// Run returns the program's standard output. An error holds its standard error.
func (c *Command) Run(ctx context.Context, timeZone string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, c.path, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TZ=" + timeZone, "KUBECONFIG=" + filepath.Join(c.Dir, "none"), "HELM_NO_PLUGINS=1", "GIT_ALLOW_PROTOCOL=none"}
	for _, name := range []string{"HOME", "USERPROFILE", "APPDATA", "TMPDIR", "TMP"} {
		cmd.Env = append(cmd.Env, name+"="+c.Dir)
	}
	stdout := capped.Head{Limit: maxOutput, Strict: true}
	stderr := capped.Head{Limit: maxOutput, Strict: true}
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = c.Dir, &stdout, &stderr, 10*time.Second
	wait, err := c.sandbox.Start(cmd)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	limit, _ := ctx.Value(memoryLimitKey{}).(int64)
	stop := watchMemory(cmd.Process, limit)
	err = wait()
	exceeded := stop(cmd.ProcessState)
	switch message := strings.TrimSpace(stderr.String()); {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case exceeded:
		return nil, ErrMemory
	case stdout.IsTruncated():
		return nil, ErrTooLarge
	case err != nil && message != "":
		return nil, errors.New(message)
	}
	return stdout.Bytes(), err
}
