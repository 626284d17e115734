//go:build !linux

package imagestore

import "math"

func readFreeBytes(string) int64 { return math.MaxInt64 }
