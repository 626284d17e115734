//go:build linux

package setup

import (
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/podsecurity"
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

// CapabilityNames returns the bounding set as an OCI spec names it.
func (p Privileges) CapabilityNames() (names []string) {
	for _, name := range podsecurity.Capabilities() {
		if c, _ := podsecurity.LookupCapability(name); p.Capabilities&(1<<c) != 0 {
			names = append(names, "CAP_"+name)
		}
	}
	return names
}
