//go:build linux

package sandbox

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cluster/podsecurity"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// defaultCapabilities concern a container's own files, users and ports.
const defaultCapabilities uint64 = 1<<unix.CAP_CHOWN | 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_FOWNER | 1<<unix.CAP_FSETID |
	1<<unix.CAP_KILL | 1<<unix.CAP_NET_BIND_SERVICE | 1<<unix.CAP_SETGID | 1<<unix.CAP_SETUID | 1<<unix.CAP_SETPCAP

// mergeCapabilities drops ALL, then adds, then drops by name, as containerd does.
func mergeCapabilities(add, drop []string) (uint64, error) {
	set, dropped := defaultCapabilities, uint64(0)
	for _, name := range drop {
		if c, ok := podsecurity.LookupCapability(name); ok {
			dropped |= 1 << c
		} else if strings.EqualFold(name, "ALL") {
			set = 0
		}
	}
	for _, name := range add {
		c, ok := podsecurity.LookupCapability(name)
		if !ok {
			return 0, fmt.Errorf("capability %s is %w; supported are %s", name, runtime.ErrUnsupported,
				strings.Join(podsecurity.Capabilities(), ", "))
		}
		if held, _ := unix.PrctlRetInt(unix.PR_CAPBSET_READ, c, 0, 0, 0); held != 1 {
			return 0, fmt.Errorf("capability %s is %w, because writ itself lacks it; remove it from capabilities.add, or grant it to writ", name, runtime.ErrUnsupported)
		}
		set |= 1 << c
	}
	return set &^ dropped, nil
}

// dropBounding reduces the bounding set to mask for good.
func dropBounding(mask uint64) error {
	// 63 is the highest number that the interface has room for.
	for c := range 64 {
		if mask&(1<<c) != 0 {
			continue
		}
		err := unix.Prctl(unix.PR_CAPBSET_DROP, uintptr(c), 0, 0, 0)
		if errors.Is(err, unix.EINVAL) {
			break // The kernel knows no more.
		}
		if err != nil {
			return fmt.Errorf("drop capability %d: %w", c, err)
		}
	}
	return nil
}

// keepCapabilities sets the thread's own sets. Whoever is not root has none.
func keepCapabilities(uid int, mask uint64) error {
	if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
		return fmt.Errorf("clear ambient capabilities: %w", err)
	}
	if uid != 0 {
		mask = 0
	}
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	data := [2]unix.CapUserData{
		{Effective: uint32(mask), Permitted: uint32(mask)},
		{Effective: uint32(mask >> 32), Permitted: uint32(mask >> 32)},
	}
	if err := unix.Capset(&header, &data[0]); err != nil {
		return fmt.Errorf("set capabilities: %w", err)
	}
	return nil
}
