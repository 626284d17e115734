//go:build linux

package sandbox

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// safeSysctls affect only the network or IPC namespace in which they are set.
var safeSysctls = []string{
	"kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports",
	"net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout",
	"net.ipv4.tcp_keepalive_intvl", "net.ipv4.tcp_keepalive_probes", "net.ipv4.tcp_keepalive_time",
	"net.ipv4.tcp_notsent_lowat", "net.ipv4.tcp_rmem", "net.ipv4.tcp_slow_start_after_idle",
	"net.ipv4.tcp_syncookies", "net.ipv4.tcp_wmem",
}

// setSysctls runs on the pod's thread, whose namespaces /proc/sys then shows.
func setSysctls(sysctls map[string]string) error {
	// A container may bind any port whoever it runs as: the ports are its own.
	// Kernels without the setting ask for a capability, which root has.
	_ = os.WriteFile("/proc/sys/net/ipv4/ip_unprivileged_port_start", []byte("0"), 0)
	for _, name := range slices.Sorted(maps.Keys(sysctls)) {
		if !slices.Contains(safeSysctls, strings.ReplaceAll(name, "/", ".")) {
			return fmt.Errorf("sysctl %s is %w; supported are %s", name, runtime.ErrUnsupported, strings.Join(safeSysctls, ", "))
		}
		if err := os.WriteFile("/proc/sys/"+strings.ReplaceAll(name, ".", "/"), []byte(sysctls[name]), 0); err != nil {
			return fmt.Errorf("set sysctl %s to %q: %w", name, sysctls[name], err)
		}
	}
	return nil
}
