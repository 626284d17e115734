//go:build !linux

package nodeagent

import (
	"context"
	"errors"

	"github.com/writ-dev/writ/cluster/api"
)

// Nodes run only on Linux.
func isDiskLow(string) (bool, error) { return false, errors.ErrUnsupported }

func sumDiskUsage(context.Context, ...string) int64 { return 0 }

func readSpareBytes(string) (int64, error) { return 0, errors.ErrUnsupported }

func readDiskSpace(string) (api.DiskSpace, error) { return api.DiskSpace{}, errors.ErrUnsupported }
