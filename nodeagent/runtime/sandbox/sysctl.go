//go:build linux

package sandbox

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/podsecurity"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// setSysctls runs on the pod's thread, whose namespaces /proc/sys then shows.
func setSysctls(sysctls map[string]string) error {
	// A container may bind any port whoever it runs as: the ports are its own.
	// Kernels without the setting ask for a capability, which root has.
	_ = os.WriteFile("/proc/sys/net/ipv4/ip_unprivileged_port_start", []byte("0"), 0)
	for _, name := range slices.Sorted(maps.Keys(sysctls)) {
		if !podsecurity.IsSafeSysctl(name) {
			return fmt.Errorf("sysctl %s is %w; supported are %s", name, runtime.ErrUnsupported, strings.Join(podsecurity.Sysctls(), ", "))
		}
		if err := os.WriteFile("/proc/sys/"+strings.ReplaceAll(name, ".", "/"), []byte(sysctls[name]), 0); err != nil {
			return fmt.Errorf("set sysctl %s to %q: %w", name, sysctls[name], err)
		}
	}
	return nil
}
