package hostcheck

import "golang.org/x/sys/unix"

// HasCapability reports whether this process has a capability in its user namespace.
// In a container, even root may have none.
func HasCapability(capability int) bool {
	var data [2]unix.CapUserData
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	if err := unix.Capget(&header, &data[0]); err != nil {
		return false
	}
	return data[capability/32].Effective&(1<<(capability%32)) != 0
}
