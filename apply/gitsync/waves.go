package gitsync

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
)

// reportWave records an apply that has stopped between waves. The next pass resumes it.
func (p *pass) reportWave(e *apply.WaveError) {
	s := &p.source.Status
	if e.Partial {
		s.PartialRevision = p.commit.String()
	}
	if p.release.Spec.Rollback > 0 {
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	waiting, ok := errors.AsType[*apply.WaitError](e.Err)
	if !ok {
		p.fail(api.SourceApplied, reasonPartial, true, p.rendering.Locate(e))
		return
	}
	reason := Progressing
	if !errors.Is(e, context.DeadlineExceeded) || slices.ContainsFunc(waiting.Pending, func(x apply.Progress) bool { return x.Status.State.Trouble() }) {
		reason = reasonStuck
	}
	pending := strings.Join(phrase.KeepFirst(strings.Split(describeFailure(waiting), "\n"), maxLines), "\n")
	if i := slices.IndexFunc(waiting.Pending, func(x apply.Progress) bool { return x.Status.State == converge.Failed }); i >= 0 {
		pending += "\nfix: " + formatRetryHint(waiting.Pending[i].Key)
	}
	p.fail(api.SourceApplied, reason, true, fmt.Errorf("the rollout runs in waves, and wave %d is not ready; %s\n%s", e.Wave, e.Describe(), pending))
	p.failure.places = p.locateObjects(waiting.Pending)
}

// reportLogin records an apply that waits for the Secret of an existing service.
func (p *pass) reportLogin(e *apply.LoginError) {
	reason := reasonStuck
	if e.Pending {
		reason = Progressing
	}

	p.fail(api.SourceApplied, reason, true, p.rendering.Locate(e.Problems))
	p.failure.places = p.locateFailure(e.Problems)
}

// maxApproved bounds api.SourceRollout.Approved. A larger plan may need approval again.
const maxApproved = 1000

// digestReasons identifies each thing that an approval covers. The plan of a later wave
// has only some of them, and another count of objects.
func (p *pass) digestReasons(scope string, reasons, uids []string) (digests []string) {
	for _, text := range slices.Concat(reasons, uids) {
		if text != describeDeleteCount(p.changes) {
			digests = append(digests, digestReason(scope, text))
		}
	}
	return digests
}

func digestReason(scope, text string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%s %q", scope, text)))
}

// isApproved reports whether an earlier pass of this rollout had approval for all digests.
func (p *pass) isApproved(digests []string) bool {
	r := p.before.Rollout
	return r != nil && r.Failure == "" && len(r.Approved) > 0 && p.release.Spec.PendingHooks == string(apply.PhasePre) &&
		!slices.ContainsFunc(digests, func(d string) bool { return !slices.Contains(r.Approved, d) })
}
