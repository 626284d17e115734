// Package containerd runs pods on a containerd daemon. It needs Linux and root,
// and must share the daemon's mount and PID namespaces.
//
// A sandbox is a cgroup and three namespaces pinned by bind mounts; its
// containers share one shim. Root file systems are overlays on the unpacked
// images of nodeagent/image, so containerd neither pulls nor stores images.
//
// Nothing depends on this process or on the daemon staying up: New recovers
// what an earlier Runtime left, and calls wait for a daemon that restarts.
// Programs that use the package call Init first in main.
package containerd

import (
	"log/slog"

	"github.com/writ-dev/writ/nodeagent/image"
)

// Defaults of Options.
const (
	DefaultSocket       = "/run/containerd/containerd.sock"
	DefaultCgroupParent = "/writ"
	DefaultPodPidsLimit = 4096
)

// DirLabel is the label that gives a containerd namespace's Options.Dir.
const DirLabel = "writ.dev/dir"

// Options configure a Runtime. Dir and Images are required.
type Options struct {
	// Dir holds the state, in the subdirectory containerd. Each Dir has its own
	// containerd namespace and cgroup, so that runtimes can share a daemon.
	Dir    string
	Images *image.Store
	Socket string
	// CgroupParent is a cgroupfs path. A relative one is resolved from the
	// daemon's cgroup, as runc does.
	CgroupParent string
	// PodPidsLimit bounds the processes and threads of each pod; negative means unlimited.
	PodPidsLimit int64
	Logger       *slog.Logger
}
