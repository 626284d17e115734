//go:build !linux

package nodeagent

import "github.com/writ-dev/writ/nodeagent/internal/network"

// inspect is never reached: the network does not open.
func inspect() (machine, error) { return machine{}, network.ErrUnsupported }

func inspectUsage() (machineUsage, error) { return machineUsage{}, network.ErrUnsupported }
