package gitsync

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// reportSuspension is the whole pass of a suspended Source. It writes only the status, and
// returns when to look again, which is never once no canary is left.
func (p *pass) reportSuspension(ctx context.Context) (time.Duration, error) {
	if !p.memory.load.isRunning() {
		p.memory.load = nil // it is of an earlier spec
	}

	s := &p.source.Status
	meta.RemoveStatusCondition(&s.Conditions, api.SourceMaintained)
	if isRollingOut(s) {
		message := fmt.Sprintf("the rollout of %s is suspended", s.Rollout.Revision)
		if reader := p.fork(); reader.admit(ctx) {
			message += reader.inspectCanaries(ctx)
			p.watchesCanary = reader.watchesCanary
		} else {
			message += "; its state is unknown: " + describe(reader.failure.err)
		}

		for _, condition := range []string{api.SourceApplied, api.SourceReady} {
			if hasReason(s, condition, Progressing, Suspended, reasonNoCommit) {
				p.set(s, condition, metav1.ConditionFalse, Suspended, message)
			}
		}
	}

	if err := p.tell(ctx); err != nil || !p.watchesCanary {
		return 0, err
	}
	return canaryInterval, nil
}
