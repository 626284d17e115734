//go:build linux

// Package cgroup creates, reads and removes cgroups on v1, hybrid and v2 hosts.
package cgroup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/cgroups/v3"
	"github.com/containerd/cgroups/v3/cgroup1"
	"github.com/containerd/cgroups/v3/cgroup2"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"
)

const mountPoint = "/sys/fs/cgroup"

// IsV2 reports whether the controllers are in the unified hierarchy.
func IsV2() bool { return cgroups.Mode() == cgroups.Unified }

// Group is a cgroup in every hierarchy. It need not exist.
type Group struct {
	// Path is the cgroupsPath of an OCI spec.
	Path string
	// bases is what Path is relative to, by the hierarchy's directory below mountPoint.
	bases map[string]string
}

// Resolve interprets a path as runc does when the process pid starts it. On v1
// a relative path is below that process's cgroups. On v2, where a cgroup with
// processes cannot delegate controllers, it is beside the process's cgroup.
func Resolve(name string, pid int) (Group, error) {
	if !filepath.IsLocal("./" + name) {
		return Group{}, fmt.Errorf("invalid cgroup %q: use a path such as /writ", name)
	}
	own, unified, err := cgroups.ParseCgroupFileUnified(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return Group{}, fmt.Errorf("resolve cgroup %s: %w", name, err)
	}
	if IsV2() {
		if !path.IsAbs(name) {
			name = path.Join(path.Dir(unified), name)
		}
		return Group{path.Clean(name), map[string]string{"": "/"}}, nil
	}
	own["unified"] = unified
	g := Group{name, map[string]string{}}
	for hierarchy, base := range own {
		hierarchy = strings.TrimPrefix(hierarchy, "name=")
		// In a container, the process's own cgroup may be what is mounted.
		if path.IsAbs(name) || !exists(hierarchy, base) {
			base = "/"
		}
		if exists(hierarchy, base) {
			g.bases[hierarchy] = base
		}
	}
	return g, nil
}

func exists(hierarchy, name string) bool {
	_, err := os.Stat(path.Join(mountPoint, hierarchy, name, "cgroup.procs"))
	return err == nil
}

// Parent returns the cgroup above g.
func (g Group) Parent() Group { return Group{path.Dir(g.Path), g.bases} }

// Child returns a cgroup below g.
func (g Group) Child(name string) Group { return Group{path.Join(g.Path, name), g.bases} }

func (g Group) pathIn(hierarchy cgroup1.Name) (string, error) {
	base, ok := g.bases[string(hierarchy)]
	if !ok {
		return "", cgroup1.ErrControllerNotActive
	}
	return path.Join(base, g.Path), nil
}

// Dirs returns the cgroup's directory in each hierarchy.
func (g Group) Dirs() (dirs []string) {
	for hierarchy, base := range g.bases {
		dirs = append(dirs, path.Join(mountPoint, hierarchy, base, g.Path))
	}
	return dirs
}

// selectControllers limits cgroup1 to what Writ sets and reads.
func selectControllers() ([]cgroup1.Subsystem, error) {
	return []cgroup1.Subsystem{
		cgroup1.NewCpu(mountPoint), cgroup1.NewCpuacct(mountPoint), cgroup1.NewPids(mountPoint),
		cgroup1.NewMemory(mountPoint, cgroup1.IgnoreModules("memsw", "kmem", "kmem.tcp")),
	}, nil
}

// Create creates the cgroup and its parents, and sets its limits.
func (g Group) Create(limits *specs.LinuxResources) (err error) {
	if IsV2() {
		_, err = cgroup2.NewManager(mountPoint, g.Path, cgroup2.ToResources(limits))
	} else {
		_, err = cgroup1.New(g.pathIn, limits, cgroup1.WithHierarchy(selectControllers))
	}
	if err != nil {
		return fmt.Errorf("create cgroup %s: %w", g.Path, err)
	}
	return nil
}

// CanLimitSwap reports whether the existing cgroup accounts for swap.
func (g Group) CanLimitSwap() bool {
	file := path.Join(mountPoint, "memory", g.bases["memory"], g.Path, "memory.memsw.limit_in_bytes")
	if IsV2() {
		file = path.Join(mountPoint, g.Path, "memory.swap.max")
	}
	_, err := os.Stat(file)
	return err == nil
}

// MoveFromService moves a process here in the hierarchies by which systemd finds
// the processes of a service, so that stopping the service does not kill it.
func (g Group) MoveFromService(pid int) error {
	for _, hierarchy := range []string{"", "systemd", "unified"} {
		base, ok := g.bases[hierarchy]
		if !ok {
			continue
		}
		dir := path.Join(mountPoint, hierarchy, base, g.Path)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path.Join(dir, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0); err != nil {
			return err
		}
	}
	return nil
}

// Stats is what a cgroup has used.
type Stats struct {
	CPU time.Duration
	// WorkingSet is the memory in bytes, without inactive file pages.
	WorkingSet            int64
	MemoryLimit, OOMKills uint64
	// PeakMemory is 0 where the kernel does not record it.
	PeakMemory uint64
	// ActiveFile is the part of WorkingSet that is cached files.
	ActiveFile int64
}

// ReadStats reads the cgroup's counters.
func (g Group) ReadStats() (Stats, error) {
	if IsV2() {
		group, err := cgroup2.Load(g.Path)
		if err != nil {
			return Stats{}, err
		}
		m, err := group.Stat()
		workingSet := int64(m.GetMemory().GetUsage()) - int64(m.GetMemory().GetInactiveFile())
		return Stats{time.Duration(m.GetCPU().GetUsageUsec()) * time.Microsecond, max(0, workingSet), m.GetMemory().GetUsageLimit(), m.GetMemoryEvents().GetOomKill(), m.GetMemory().GetMaxUsage(), int64(m.GetMemory().GetActiveFile())}, err
	}
	group, err := cgroup1.Load(g.pathIn, cgroup1.WithHierarchy(selectControllers))
	if err != nil {
		return Stats{}, err
	}
	m, err := group.Stat(cgroup1.IgnoreNotExist)
	workingSet := int64(m.GetMemory().GetUsage().GetUsage()) - int64(m.GetMemory().GetTotalInactiveFile())
	return Stats{time.Duration(m.GetCPU().GetUsage().GetTotal()), max(0, workingSet), m.GetMemory().GetUsage().GetLimit(), m.GetMemoryOomControl().GetOomKill(), m.GetMemory().GetUsage().GetMax(), int64(m.GetMemory().GetTotalActiveFile())}, err
}

// Kill kills the processes of the cgroup itself. Remove reports if any is left.
func (g Group) Kill() {
	for _, dir := range g.Dirs() {
		list, _ := os.ReadFile(path.Join(dir, "cgroup.procs"))
		for field := range strings.FieldsSeq(string(list)) {
			if pid, _ := strconv.Atoi(field); pid > 0 {
				_ = unix.Kill(pid, unix.SIGKILL)
			}
		}
	}
}

// Remove removes the cgroup and its children, once their processes have ended.
func (g Group) Remove(ctx context.Context) error {
	for _, dir := range g.Dirs() {
		err := removeTree(dir)
		for ; errors.Is(err, unix.EBUSY) && ctx.Err() == nil; err = removeTree(dir) {
			time.Sleep(10 * time.Millisecond)
		}
		if err != nil {
			return fmt.Errorf("remove cgroup %s: %w", dir, err)
		}
	}
	return nil
}

func removeTree(dir string) error {
	entries, _ := os.ReadDir(dir) // Rmdir reports the same errors.
	for _, e := range entries {
		if e.IsDir() {
			if err := removeTree(path.Join(dir, e.Name())); err != nil {
				return err
			}
		}
	}
	if err := unix.Rmdir(dir); !errors.Is(err, unix.ENOENT) {
		return err
	}
	return nil
}
