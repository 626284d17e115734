package apply

import (
	"cmp"
	"context"
	"errors"

	"github.com/writ-dev/writ/cluster/api"
)

// Wait watches the cluster until goal is reached. It calls progress, unless that is
// nil, on the calling goroutine for each change of an object's status and each Event
// about the object or its dependents.
//
// If ctx ends first or an object fails permanently, the error is a [*WaitError]. A
// stuck object does not end the wait, because an outside change may unblock it.
func Wait(ctx context.Context, c api.Client, goal Goal, progress func(Progress)) error {
	if progress == nil {
		progress = func(Progress) {}
	}

	s := &awaitStep{client: c, goal: goal.convert(c), timeout: noTimeout, progress: progress}
	last, err := drive(ctx, s, noTimeout)
	if pending, ok := errors.AsType[*WaitError](last.cause); ok && err != nil {
		pending.Cause = err
		return pending
	}
	return cmp.Or(err, last.cause)
}
