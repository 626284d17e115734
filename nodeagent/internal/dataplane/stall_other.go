//go:build !linux

package dataplane

import (
	"errors"
	"net"
)

func isStalled(*net.TCPConn) (bool, error) { return false, errors.ErrUnsupported }
