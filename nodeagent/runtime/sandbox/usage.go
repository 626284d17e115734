//go:build linux

package sandbox

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// tick is the unit of processor time in /proc, on every Linux that Go runs on.
const tick = 10 * time.Millisecond

// Usage adds up the processes of every container. There may be no cgroup to
// ask: to make one takes rights that an ordinary user does not have. What ended
// processes used is in the account of those that waited for them.
func (r *Runtime) Usage() (map[string]runtime.Usage, error) {
	all, owner := map[string]runtime.Usage{}, map[string]string{}
	for _, c := range r.running() {
		if ns, err := pidNamespace(c.process.Pid); err == nil {
			owner[ns], all[c.id] = c.id, runtime.Usage{Started: c.started}
		}
	}
	if len(all) == 0 {
		return all, nil
	}
	processes, err := os.ReadDir("/proc")
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	for _, p := range processes {
		pid, err := strconv.Atoi(p.Name())
		if err != nil {
			continue
		}
		// A process that ends meanwhile, or is somebody else's, is none of ours.
		ns, err := pidNamespace(pid)
		if err != nil || owner[ns] == "" {
			continue
		}
		cpu, memory, err := processUsage(pid)
		if err != nil {
			continue
		}
		u := all[owner[ns]]
		u.CPU, u.Memory = u.CPU+cpu, u.Memory+memory
		all[owner[ns]] = u
	}
	return all, nil
}

// running returns the containers that have been started and not ended.
func (r *Runtime) running() []*container {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []*container
	for _, c := range r.containers {
		select {
		case <-c.ready:
		default:
			continue
		}
		select {
		case <-c.done:
		default:
			list = append(list, c)
		}
	}
	return list
}

func pidNamespace(pid int) (string, error) {
	return os.Readlink("/proc/" + strconv.Itoa(pid) + "/ns/pid")
}

// processUsage returns the processor time of a process and of the children it
// has waited for, and its memory, of which it has its part where it is shared.
func processUsage(pid int) (cpu time.Duration, memory int64, err error) {
	dir := "/proc/" + strconv.Itoa(pid)
	stat, err := os.ReadFile(dir + "/stat")
	if err != nil {
		return 0, 0, err
	}
	// The name is in parentheses and may hold anything; see proc_pid_stat(5).
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	const userTime, childrenSystemTime = 11, 14
	if len(fields) <= childrenSystemTime {
		return 0, 0, errors.New("unexpected format of /proc/PID/stat")
	}
	for _, f := range fields[userTime : childrenSystemTime+1] {
		n, err := strconv.ParseInt(string(f), 10, 64)
		if err != nil {
			return 0, 0, err
		}
		cpu += time.Duration(n) * tick
	}
	rollup, err := os.ReadFile(dir + "/smaps_rollup")
	if err != nil {
		return cpu, 0, nil // it has ended, and its parent has not noticed yet
	}
	if _, rest, ok := bytes.Cut(rollup, []byte("\nPss:")); ok {
		if f := bytes.Fields(rest); len(f) > 0 {
			kib, err := strconv.ParseInt(string(f[0]), 10, 64)
			return cpu, kib << 10, err
		}
	}
	return cpu, 0, nil
}
