package apply

import (
	"context"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/lang/diag"
)

const (
	codeBeingDeleted     = "APPLY003"
	deletionPollInterval = time.Second
)

// ComputeRollbackAfterDeletions is [ComputeRollback], but waits up to timeout while objects
// that the rollback creates again are still being deleted. onWait, if set, is called once with
// the reason.
func ComputeRollbackAfterDeletions(ctx context.Context, c api.Client, number int64, o Options, timeout time.Duration, onWait func(diag.Diagnostic)) (*Plan, error) {
	deadline := time.Now().Add(timeout)
	for {
		plan, err := ComputeRollback(ctx, c, number, o)
		if !isBlockedByDeletions(err) || !time.Now().Before(deadline) {
			return plan, err
		}

		if onWait != nil {
			onWait(diag.From(err)[0])
			onWait = nil
		}
		if !sleep.For(ctx, deletionPollInterval) {
			return nil, ctx.Err()
		}
	}
}

func isBlockedByDeletions(err error) bool {
	for _, d := range diag.From(err) {
		isInstance := d.Code == api.CodeClosure && d.Hint == api.HintBeingDeleted
		if !isInstance && d.Code != codeBeingDeleted {
			return false
		}
	}
	return err != nil
}
