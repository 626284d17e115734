package atomicfile

import (
	"errors"
	"syscall"
)

// IsDiskFull reports whether a full disk or an exhausted quota caused err.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
