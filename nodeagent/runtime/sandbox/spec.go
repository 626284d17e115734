//go:build linux

package sandbox

import "github.com/writ-dev/writ/nodeagent/runtime/internal/setup"

// spec tells a child what to become. The parent decides everything that does
// not depend on the contents of the container's root.
type spec struct {
	// Exec: join a running container instead of building a root.
	Exec bool
	// Lower (the image), Upper, Work and Root are the overlay's directories.
	Lower, Upper, Work, Root string
	// Shm is the pod's /dev/shm.
	Shm string
	// OldRoot is the name under which the host is visible in the container's
	// root while it is built: not to be guessed by a link in the image.
	OldRoot      string
	ImageVolumes []setup.ImageVolume
	setup.Process
}
