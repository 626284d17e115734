//go:build linux

package containerd

import (
	"fmt"
	"math"

	"github.com/opencontainers/runtime-spec/specs-go"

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

// LimitPodMemory limits this runtime's pods together. It refuses a limit at which the
// kernel would kill running pods at once.
func (r *Runtime) LimitPodMemory(bytes int64) error {
	if _, used := r.readPodMemory(); used > bytes {
		return fmt.Errorf("limit pods to %dMi: they use %dMi; move some to other nodes and restart the agent", bytes>>20, used>>20)
	}
	return r.cgroup.Create(&specs.LinuxResources{Memory: &specs.LinuxMemory{Limit: &bytes}})
}

// readPodMemory leaves out all cached files, which grow to fill any limit.
func (r *Runtime) readPodMemory() (limit, used int64) {
	stats, err := r.cgroup.ReadStats()
	if err != nil {
		return math.MaxInt64, 0 // The cgroup does not exist yet.
	}

	used = max(0, stats.WorkingSet-stats.ActiveFile)
	if stats.MemoryLimit == 0 || stats.MemoryLimit > math.MaxInt64/2 {
		return math.MaxInt64, used
	}
	return int64(stats.MemoryLimit), used
}

// MemoryHeadroom returns what is left of the cgroup parent's memory limit, or of that
// of LimitPodMemory if that is less.
func (r *Runtime) MemoryHeadroom() int64 {
	limit, used := r.readParentMemory()
	ownLimit, ownUsed := r.readPodMemory()
	if ownLimit == math.MaxInt64 {
		return limit - used
	}
	return min(limit-used, ownLimit-ownUsed)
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
