//go:build !linux

package sandbox

import (
	"context"
	"net"

	"github.com/writ-dev/writ/internal/hostcheck"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Runtime runs nothing here.
type Runtime struct{}

var _ runtime.Engine = (*Runtime)(nil)

// Init returns at once.
func Init() {}

// Privileged is false.
func Privileged() bool { return false }

// FindRestriction reports that pods need Linux.
func FindRestriction() *Restriction { return hostcheck.Probe(true) }

// Reenter returns ErrNeedsLinux.
func Reenter([]string) (int, error) { return 0, ErrNeedsLinux }

// New returns ErrNeedsLinux.
func New(Options) (*Runtime, error) { return nil, ErrNeedsLinux }

// CreateSandbox returns ErrNeedsLinux.
func (*Runtime) CreateSandbox(context.Context, runtime.SandboxConfig) (int, error) {
	return -1, ErrNeedsLinux
}

// RemoveSandbox returns ErrNeedsLinux.
func (*Runtime) RemoveSandbox(context.Context, string) error { return ErrNeedsLinux }

// Image returns ErrNeedsLinux.
func (*Runtime) Image(context.Context, string) (runtime.ImageInfo, error) {
	return runtime.ImageInfo{}, ErrNeedsLinux
}

// StartContainer returns ErrNeedsLinux.
func (*Runtime) StartContainer(context.Context, runtime.ContainerConfig) error {
	return ErrNeedsLinux
}

// Wait returns ErrNeedsLinux.
func (*Runtime) Wait(context.Context, string) (runtime.Exit, error) {
	return runtime.Exit{}, ErrNeedsLinux
}

// Signal returns ErrNeedsLinux.
func (*Runtime) Signal(string, int) error { return ErrNeedsLinux }

// RemoveContainer returns ErrNeedsLinux.
func (*Runtime) RemoveContainer(context.Context, string) error { return ErrNeedsLinux }

// Exec returns ErrNeedsLinux.
func (*Runtime) Exec(context.Context, string, runtime.ExecConfig) (int, error) {
	return 0, ErrNeedsLinux
}

// Usage returns ErrNeedsLinux.
func (*Runtime) Usage() (map[string]runtime.Usage, error) { return nil, ErrNeedsLinux }

// Dial returns ErrNeedsLinux.
func (*Runtime) Dial(context.Context, string, uint16) (net.Conn, error) { return nil, ErrNeedsLinux }

// Close does nothing.
func (*Runtime) Close() error { return nil }

// PullImage returns ErrNeedsLinux.
func (*Runtime) PullImage(context.Context, string, runtime.PullConfig) (runtime.ImageInfo, error) {
	return runtime.ImageInfo{}, ErrNeedsLinux
}

// PruneImages returns ErrNeedsLinux.
func (*Runtime) PruneImages(context.Context, runtime.PruneConfig) ([]string, error) {
	return nil, ErrNeedsLinux
}

// StopContainer returns ErrNeedsLinux.
func (*Runtime) StopContainer(context.Context, string, runtime.StopConfig) error {
	return ErrNeedsLinux
}

// ListSandboxes returns ErrNeedsLinux.
func (*Runtime) ListSandboxes(context.Context) ([]runtime.SandboxStatus, error) {
	return nil, ErrNeedsLinux
}

// ListContainers returns ErrNeedsLinux.
func (*Runtime) ListContainers(context.Context) ([]runtime.ContainerStatus, error) {
	return nil, ErrNeedsLinux
}

// CreateMemoryVolume returns ErrNeedsLinux.
func (*Runtime) CreateMemoryVolume(context.Context, string, string, int64) (string, error) {
	return "", ErrNeedsLinux
}

// UserRemedy is empty.
func (*Runtime) UserRemedy() string { return "" }

// UserRemedy is empty.
func UserRemedy() string { return "" }

// HasSubordinateIDs is false.
func HasSubordinateIDs() bool { return false }
