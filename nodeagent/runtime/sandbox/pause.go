//go:build linux

package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// PauseSandbox sends SIGSTOP to the processes of the sandbox's containers, since an
// ordinary user has no cgroup to freeze.
func (r *Runtime) PauseSandbox(ctx context.Context, id string) (resume func() error, _ error) {
	namespaces := map[string]bool{}
	for _, c := range r.running() {
		if ns, err := pidNamespace(c.process.Pid); err == nil && c.pod.id == id {
			namespaces[ns] = true
		}
	}
	stopped := map[int]*os.Process{}
	resume = func() error {
		for _, p := range stopped {
			_ = p.Signal(syscall.SIGCONT) // An error means that it has ended.
			_ = p.Release()
		}
		return nil
	}
	// A running process may fork, or continue another, so it takes two quiet passes.
	for quiet := 0; quiet < 2; time.Sleep(time.Millisecond) {
		found, err := stopProcesses(namespaces, stopped)
		if err = errors.Join(err, context.Cause(ctx)); err != nil {
			return nil, errors.Join(fmt.Errorf("stop processes: %w", err), resume())
		}
		if quiet++; found {
			quiet = 0
		}
	}
	return resume, nil
}

// stopProcesses signals the running processes of PID namespaces, adds them to
// stopped, and reports whether there were any.
func stopProcesses(namespaces map[string]bool, stopped map[int]*os.Process) (found bool, _ error) {
	entries, err := os.ReadDir("/proc")
	for _, e := range entries {
		pid, _ := strconv.Atoi(e.Name())
		if ns, _ := pidNamespace(pid); !namespaces[ns] || !hasRunningThread(pid) {
			continue
		}
		if found = true; stopped[pid] == nil {
			stopped[pid], _ = os.FindProcess(pid) // never fails on Linux
		}
		_ = stopped[pid].Signal(syscall.SIGSTOP)
	}
	return found, err
}

func hasRunningThread(pid int) bool {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for _, file := range files {
		stat, _ := os.ReadFile(file)
		// The state follows the name, which is in parentheses; see proc_pid_stat(5).
		if i := bytes.LastIndexByte(stat, ')') + 2; i < len(stat) && !bytes.ContainsRune([]byte("TtZX"), rune(stat[i])) {
			return true
		}
	}
	return false
}
