//go:build linux

package containerd

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/containerd/containerd/v2/contrib/seccomp"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/namespaces"
	"github.com/containerd/containerd/v2/pkg/oci"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/cgroup"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// shimGroupAnnotation makes containers with the same value share a shim.
const shimGroupAnnotation = "io.containerd.runc.v2.group"

// generateSpec returns the container's OCI spec. It mounts subPaths on the host.
func (r *Runtime) generateSpec(ctx context.Context, c *container, config runtime.ContainerConfig, img image.Config) (*specs.Spec, error) {
	p := c.pod
	process, err := setup.MergeProcess(config, img, p.hostname)
	if err != nil {
		return nil, err
	}

	volumes, err := process.ResolveVolumes(c.Layer, img.Volumes)
	if err != nil {
		return nil, err
	}
	volumeMounts, err := c.createImageVolumes(volumes)
	if err != nil {
		return nil, err
	}

	process.AddEtcMounts(p.dir)
	process.Mounts = append(volumeMounts, process.Mounts...) // none is below another mount
	mounts, err := p.prepareMounts(slices.Insert(process.Mounts, 0, runtime.Mount{Source: p.mountPath("shm"), Target: "/dev/shm"}))
	if err != nil {
		return nil, err
	}
	options := []oci.SpecOpts{
		oci.WithoutMounts("/run", "/dev/shm"),
		// Language runtimes size their heaps and thread pools by these files.
		oci.WithMounts([]specs.Mount{{Type: "cgroup", Source: "cgroup", Destination: "/sys/fs/cgroup", Options: []string{"ro", "nosuid", "noexec", "nodev"}}}),
		oci.WithMounts(mounts),
		oci.WithLinuxNamespace(specs.LinuxNamespace{Type: specs.NetworkNamespace, Path: p.namespacePath("net")}),
		oci.WithLinuxNamespace(specs.LinuxNamespace{Type: specs.IPCNamespace, Path: p.namespacePath("ipc")}),
		oci.WithLinuxNamespace(specs.LinuxNamespace{Type: specs.UTSNamespace, Path: p.namespacePath("uts")}),
		oci.WithAnnotations(map[string]string{shimGroupAnnotation: p.id}),
		oci.WithCgroup(c.cgroup().Path),
		oci.WithCapabilities(process.Privileges.CapabilityNames()),
		seccomp.WithDefaultProfile(), // depends on the capabilities
	}
	spec, err := oci.GenerateSpec(namespaces.WithNamespace(ctx, r.daemon.DefaultNamespace()), nil, &containers.Container{ID: c.id}, options...)
	if err != nil {
		return nil, err
	}
	spec.Root.Readonly, spec.Process.Terminal = process.ReadOnlyRoot, config.TTY
	applyResources(spec, config.Resources, p.cgroup.CanLimitSwap())
	if err := r.defaults.applyTo(spec.Process, config); err != nil {
		return nil, err
	}
	return spec, applyProcess(spec.Process, process, c.Layer)
}

func applyProcess(to *specs.Process, from setup.Process, root string) error {
	who, err := setup.ResolveUser(root, from.User)
	if err != nil {
		return err
	}
	groups, err := setup.ResolveGroups(root, who, from.Privileges)
	to.User = specs.User{UID: uint32(who.UID), GID: uint32(who.GID)}
	for _, gid := range groups {
		to.User.AdditionalGids = append(to.User.AdditionalGids, uint32(gid))
	}
	to.Args, to.Env, to.Cwd = from.Argv, from.Env, from.Dir // runc adds HOME
	to.NoNewPrivileges = !from.Privileges.AllowEscalation
	return err
}

func applyResources(spec *specs.Spec, r runtime.Resources, limitSwap bool) {
	limits := convertResources(r)
	limits.Devices = spec.Linux.Resources.Devices
	if limitSwap {
		limits.Memory.Swap = limits.Memory.Limit // memory and swap together
	}
	if cgroup.IsV2() {
		limits.Unified = map[string]string{"memory.oom.group": "1"}
		spec.Linux.Namespaces = append(spec.Linux.Namespaces, specs.LinuxNamespace{Type: specs.CgroupNamespace})
	}
	spec.Linux.Resources = limits
	spec.Process.OOMScoreAdj = new(max(r.OOMScoreAdj, minOOMScoreAdj()))
}

// minOOMScoreAdj is the lowest value that can be set. Inside a container without
// CAP_SYS_RESOURCE, that is the process's own.
func minOOMScoreAdj() int {
	if held, _ := unix.PrctlRetInt(unix.PR_CAPBSET_READ, unix.CAP_SYS_RESOURCE, 0, 0, 0); held == 1 {
		return -1000
	}
	data, _ := os.ReadFile("/proc/self/oom_score_adj")
	own, _ := strconv.Atoi(strings.TrimSpace(string(data)))
	return own
}

// convertResources uses the kubelet's units and the kernel's bounds.
func convertResources(r runtime.Resources) *specs.LinuxResources {
	const period, minQuota = 100_000, 1000 // microseconds
	const sharesPerCPU, minShares, maxShares = 1024, 2, 1 << 18
	shares := uint64(min(max(r.RequestMilliCPU*sharesPerCPU/1000, minShares), maxShares))
	limits := &specs.LinuxResources{CPU: &specs.LinuxCPU{Shares: &shares}, Memory: &specs.LinuxMemory{}}
	if r.MilliCPU > 0 {
		limits.CPU.Period, limits.CPU.Quota = new(uint64(period)), new(max(r.MilliCPU*period/1000, minQuota))
	}
	if r.MemoryBytes > 0 {
		limits.Memory.Limit = &r.MemoryBytes
	}
	return limits
}
