//go:build linux

package containerd

import (
	"fmt"
	"math"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Usage reads the cgroups of the running containers. Memory is the working set.
func (r *Runtime) Usage() (map[string]runtime.Usage, error) {
	usage := map[string]runtime.Usage{}
	for _, c := range r.sortedContainers() {
		stats, err := c.cgroup().ReadStats()
		if c.hasEnded() {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read usage of container %s: %w", c.ID, err)
		}
		usage[c.ID] = runtime.Usage{Started: c.Started, CPU: stats.CPU, Memory: stats.WorkingSet}
	}
	return usage, nil
}

// MemoryHeadroom returns what is left of the cgroup parent's memory limit.
func (r *Runtime) MemoryHeadroom() int64 {
	limit, used := r.readParentMemory()
	return limit - used
}

// ReadMemoryLimit returns the cgroup parent's memory limit.
func (r *Runtime) ReadMemoryLimit() int64 {
	limit, _ := r.readParentMemory()
	return limit
}

func (r *Runtime) readParentMemory() (limit, used int64) {
	stats, err := r.cgroup.Parent().ReadStats()
	if err != nil || stats.MemoryLimit == 0 || stats.MemoryLimit > math.MaxInt64/2 {
		return math.MaxInt64, 0 // The cgroup appears with the first pod.
	}
	return int64(stats.MemoryLimit), stats.WorkingSet
}

// SandboxMemory returns the working set of a pod's cgroup.
func (r *Runtime) SandboxMemory(id string) int64 {
	stats, _ := r.newPod(id).cgroup.ReadStats()
	return stats.WorkingSet
}

// WritableDir returns the directory of a sandbox's writable layers.
func (r *Runtime) WritableDir(id string) string { return r.newPod(id).containerDir() }
