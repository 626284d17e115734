package gitsync

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// hookTimeout is how long a pass waits for a hook Job. The next pass resumes it.
const hookTimeout = 5 * time.Second

// reportHook records a hook that is still running or has failed.
func (p *pass) reportHook(err *apply.HookError) {
	switch s := &p.source.Status; {
	case err.Phase == apply.PhasePost:
		p.recordRevision(s)
	case p.release.Spec.Rollback > 0:
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	if errors.Is(err, context.DeadlineExceeded) {
		p.fail(api.SourceApplied, Progressing, true, fmt.Errorf("waiting for hook %s", err.Key))
		return
	}
	p.fail(api.SourceApplied, reasonHook, false, p.rendering.Locate(err))
}
