package apply

import (
	"errors"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/object"
)

// RollbackError reports a failed apply that called for a rollback, and the outcome of
// that rollback. It wraps Cause and Err, so test for it before the other error types.
type RollbackError struct {
	// Cause is the error of the failed apply.
	Cause error
	// Revision is the revision to restore, or zero if there was none.
	Revision int64
	// Skipped explains why no rollback was attempted. It is meaningful only if Revision
	// is zero.
	Skipped string
	// Committed reports whether the rollback's plan was committed.
	Committed bool
	// Err is set if the rollback failed or did not become ready.
	Err error
	// Kept lists the objects that were retained because they may hold data, or existed before.
	Kept []object.Key
}

// Error describes the cause and the outcome of the rollback.
func (e *RollbackError) Error() string {
	return errors.Join(e.Unwrap()...).Error()
}

// Unwrap returns Cause, the outcome of the rollback and, if it is set, Err.
func (e *RollbackError) Unwrap() []error {
	parts := []error{e.Cause, errors.New(e.Describe()), e.Err}
	return slices.DeleteFunc(parts, func(err error) bool { return err == nil })
}

// Describe returns the outcome of the rollback in one line.
func (e *RollbackError) Describe() string {
	switch {
	case e.Revision == 0:
		return "not rolled back: " + e.Skipped
	case e.Err != nil:
		return fmt.Sprintf("the rollback to revision %d failed too", e.Revision)
	}
	text := fmt.Sprintf("the apply failed and was rolled back to revision %d", e.Revision)
	if len(e.Kept) > 0 {
		text += ", except for " + cascadeText(e.Kept)
	}
	return text
}
