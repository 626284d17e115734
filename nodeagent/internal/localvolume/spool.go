package localvolume

import (
	"errors"
	"fmt"
	"time"
)

// defaultSettleTime covers the tick of the kernel's clock and a write in progress.
const defaultSettleTime = time.Second

type spoolOptions struct {
	// dir is on the file system that holds the spool.
	dir        string
	volumeDirs []string
	// readSpare returns how much fits there without evictions.
	readSpare func() (int64, error)
	// settleTime is how long a file must be unchanged before a live pass copies it.
	settleTime time.Duration
}

// treeSummary describes a volume's files.
type treeSummary struct {
	// bytes is the disk space that they take.
	bytes int64
	// devices counts the device nodes, which a copy omits.
	devices int
}

// spoolError means that the spool is unusable, while the volumes may be fine.
type spoolError struct{ cause error }

func (e *spoolError) Error() string { return e.cause.Error() }

func (e *spoolError) Unwrap() error { return e.cause }

func isSpoolError(err error) bool {
	_, ok := errors.AsType[*spoolError](err)
	return ok
}

// The causes of a spoolError, beside noRoomError and the errors of the file system.
var (
	errDiskFilled   = errors.New("the node's disk filled up, so its local copy was dropped")
	errTooManyFiles = errors.New("there are too many files to index")
)

type noRoomError struct{ needed, spare int64 }

func (e noRoomError) Error() string {
	const mebibyte = 1 << 20
	return fmt.Sprintf("it needs %d MiB, and %d MiB are free", (e.needed+mebibyte-1)/mebibyte, max(0, e.spare)/mebibyte)
}
