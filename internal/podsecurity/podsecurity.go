// Package podsecurity lists the capabilities and sysctls that a pod may ask for.
// Admission and the container runtime both use it, so what one accepts the other
// runs. It has no dependencies.
package podsecurity

import (
	"maps"
	"slices"
	"strings"
)

// capabilities maps names to Linux's numbers. NET_RAW and NET_ADMIN would let a
// container use another pod's address. SYS_PTRACE would expose the host's files
// through an exec process that has not yet entered the container.
var capabilities = map[string]uintptr{
	"CHOWN": 0, "DAC_OVERRIDE": 1, "FOWNER": 3, "FSETID": 4, "KILL": 5, "SETGID": 6, "SETUID": 7, "SETPCAP": 8,
	"NET_BIND_SERVICE": 10, "IPC_LOCK": 14, "SYS_CHROOT": 18, "SYS_NICE": 23, "SYS_RESOURCE": 24,
	"MKNOD": 27, "AUDIT_WRITE": 29, "SETFCAP": 31,
}

// Capabilities returns the sorted names of the supported capabilities.
func Capabilities() []string { return slices.Sorted(maps.Keys(capabilities)) }

// LookupCapability returns the number of a supported capability. It ignores case
// and a CAP_ prefix.
func LookupCapability(name string) (number uintptr, supported bool) {
	number, supported = capabilities[strings.TrimPrefix(strings.ToUpper(name), "CAP_")]
	return number, supported
}

// Sysctls returns the supported sysctls. Each affects only the network or IPC
// namespace in which it is set.
func Sysctls() []string {
	return []string{
		"kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports",
		"net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout",
		"net.ipv4.tcp_keepalive_intvl", "net.ipv4.tcp_keepalive_probes", "net.ipv4.tcp_keepalive_time",
		"net.ipv4.tcp_notsent_lowat", "net.ipv4.tcp_rmem", "net.ipv4.tcp_slow_start_after_idle",
		"net.ipv4.tcp_syncookies", "net.ipv4.tcp_wmem",
	}
}

// IsSafeSysctl reports whether name, written with dots or slashes, is in Sysctls.
func IsSafeSysctl(name string) bool {
	return slices.Contains(Sysctls(), strings.ReplaceAll(name, "/", "."))
}
