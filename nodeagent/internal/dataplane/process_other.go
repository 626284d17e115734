//go:build !linux

package dataplane

import "github.com/writ-dev/writ/nodeagent/internal/network"

// Init does nothing.
func Init() {}

// CanDetach returns false.
func CanDetach() bool { return false }

// Attach returns network.ErrUnsupported.
func Attach(Options, string, string, func(pid int) error) (*Client, error) {
	return nil, network.ErrUnsupported
}

// Stop does nothing.
func Stop(string) error { return nil }
