package dataplane

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// isStalled reports whether a connection retransmits and has had no acknowledgment
// for maxSilence. TCP_USER_TIMEOUT is no substitute: it also ends a connection to a
// pod that is alive and reads slowly.
func isStalled(c *net.TCPConn) (stalled bool, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return false, err
	}
	err = raw.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		stalled = err == nil && info.Retransmits > 0 && time.Duration(info.Last_ack_recv)*time.Millisecond >= maxSilence
	})
	return stalled, err
}
