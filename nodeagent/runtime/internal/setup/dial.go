//go:build linux

package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// dialTimeout bounds a connection within one namespace.
const dialTimeout = 5 * time.Second

// DialLoopback connects a nonblocking TCP socket, which it takes over, to a local port.
func DialLoopback(ctx context.Context, fd int, port uint16) (net.Conn, error) {
	file := os.NewFile(uintptr(fd), "socket")
	defer file.Close() // FileConn takes a copy.
	if err := connect(ctx, fd, port); err != nil {
		return nil, fmt.Errorf("connect to port %d: %w", port, err)
	}
	return net.FileConn(file)
}

func connect(ctx context.Context, fd int, port uint16) error {
	err := unix.Connect(fd, &unix.SockaddrInet4{Port: int(port), Addr: [4]byte{127, 0, 0, 1}})
	if !errors.Is(err, unix.EINPROGRESS) {
		return err
	}
	end := time.Now().Add(dialTimeout)
	for ctx.Err() == nil && time.Now().Before(end) {
		polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
		if n, err := unix.Poll(polled, 50); err != nil && !errors.Is(err, unix.EINTR) {
			return err
		} else if n == 0 {
			continue
		}
		code, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR)
		if err != nil {
			return err
		}
		if code != 0 {
			return unix.Errno(code)
		}
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.New("no response")
}
