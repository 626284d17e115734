package runtime

import (
	"context"
	"time"
)

// Engine is a Runtime that also manages images, stops containers gracefully and
// reports what it runs. An Engine applies every field of SandboxConfig and
// ContainerConfig, or returns ErrUnsupported; only Resources is advisory.
type Engine interface {
	Runtime
	// PullImage fetches an image from its registry, even if the store has one of
	// that name, and unpacks it. Errors give the cause and the remedy.
	PullImage(ctx context.Context, ref string, c PullConfig) (ImageInfo, error)
	// PruneImages removes pulled images that no container uses and returns their
	// manifest digests. Built and loaded images stay.
	PruneImages(ctx context.Context, c PruneConfig) ([]string, error)
	// StopContainer sends the stop signal, kills the container after the grace
	// period and returns once it has ended. A later call may shorten the period.
	// If ctx ends first, the container is not killed.
	StopContainer(ctx context.Context, id string, c StopConfig) error
	// ListSandboxes returns the sandboxes, ordered by ID.
	ListSandboxes(ctx context.Context) ([]SandboxStatus, error)
	// ListContainers returns running and ended containers, ordered by ID.
	ListContainers(ctx context.Context) ([]ContainerStatus, error)
	// CreateMemoryVolume makes a tmpfs that lasts as long as the sandbox, or
	// returns the existing one of that name. size is in bytes; 0 means half of
	// the machine's memory. The caller may use the directory, and pass it or a
	// path below it as a Mount.Source in that sandbox. The directory's own path
	// must be used as returned, not resolved with filepath.EvalSymlinks.
	CreateMemoryVolume(ctx context.Context, sandboxID, name string, size int64) (dir string, err error)
	// UserRemedy is empty if containers can use other users than root.
	// Otherwise it says why not and gives the commands that fix it.
	UserRemedy() string
}

// PullConfig configures PullImage.
type PullConfig struct {
	// Secrets are tried in order, before the node's own credentials.
	Secrets []PullSecret
	// Progress, if set, receives the bytes done and in total, about once a second.
	Progress func(done, total int64)
}

// PullSecret is one of a pod's imagePullSecrets.
type PullSecret struct {
	// Name identifies the Secret in errors.
	Name string
	// Data is the value of its .dockerconfigjson or .dockercfg key.
	Data []byte
}

// PruneConfig limits what PruneImages removes.
type PruneConfig struct {
	// Keep lists references to images that must stay, such as those of waiting pods.
	Keep []string
	// UnusedFor spares images that were pulled or used more recently.
	UnusedFor time.Duration
}

// StopConfig configures StopContainer.
type StopConfig struct {
	// Signal, such as "SIGQUIT", overrides the image's STOPSIGNAL. Without
	// either the signal is SIGTERM.
	Signal string
	// Grace is the time until SIGKILL; 0 kills at once.
	Grace time.Duration
}

// SandboxOptions are the optional settings of a sandbox.
type SandboxOptions struct {
	// Sysctls are set in the sandbox's namespaces. Only those that Kubernetes
	// calls safe are supported.
	Sysctls map[string]string
	// Resources apply to all containers together.
	Resources Resources
}

// Resources are a container's limits; 0 means unlimited. The sandbox runtime
// creates no cgroups and does not enforce them.
type Resources struct {
	MilliCPU, MemoryBytes int64
	// RequestMilliCPU is the weight when CPU time is contended.
	RequestMilliCPU int64
	// OOMScoreAdj ranks a container for the OOM killer; see proc_pid_oom_score_adj(5).
	OOMScoreAdj int
}

// SandboxStatus describes a sandbox.
type SandboxStatus struct {
	ID string
	// NetNSPath opens the network namespace, until RemoveSandbox.
	NetNSPath string
}

// ContainerStatus describes a container.
type ContainerStatus struct {
	ID, SandboxID string
	Image         ImageInfo
	Labels        map[string]string
	Started       time.Time
	// Exit is nil while the container runs.
	Exit *Exit
}

// Pauser is a Runtime that can suspend a pod's processes.
type Pauser interface {
	// PauseSandbox returns once no process of the sandbox's containers runs. The caller
	// starts no container until it has called resume. If the process dies first, the next
	// runtime on the same directory resumes what it lists.
	PauseSandbox(ctx context.Context, id string) (resume func() error, err error)
}
