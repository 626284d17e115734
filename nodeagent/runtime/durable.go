package runtime

import "context"

// Durable is an Engine whose sandboxes and containers outlive the process.
// Close leaves them running, and the next runtime on the same directory lists them.
type Durable interface {
	Engine
	// Version names the runtime for the Node's status, as in "containerd://1.6.20".
	Version() string
	// AdoptSandbox returns the network namespace of a listed sandbox, as
	// CreateSandbox does.
	AdoptSandbox(ctx context.Context, id string) (netNS int, err error)
	// AdoptContainer connects the streams of a container that an earlier process
	// started. Output from before the call is only in the log.
	AdoptContainer(ctx context.Context, id string, s Streams) error
	// MemoryHeadroom returns the bytes left below a limit on all pods together,
	// or math.MaxInt64 if there is none.
	MemoryHeadroom() int64
	// SandboxMemory returns a sandbox's working set in bytes, memory volumes
	// included, or 0 if it is gone.
	SandboxMemory(id string) int64
	// WritableDir returns the directory of a sandbox's writable layers.
	WritableDir(id string) string
}

// MemoryLimiter is a runtime that may limit the memory of all pods together.
type MemoryLimiter interface {
	// ReadMemoryLimit returns that limit in bytes, or math.MaxInt64 if there is none.
	ReadMemoryLimit() int64
}

// LogConfig names a log of package nodeagent/internal/logs.
type LogConfig struct {
	// Dir is the store's directory.
	Dir       string
	Container string
	Run       int
}
