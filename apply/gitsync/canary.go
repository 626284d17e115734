package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
)

// canaryInterval is how often a running canary is evaluated.
const canaryInterval = 3 * time.Second

// isCanaryRunning reports whether a canary may need evaluation. A pass that has failed
// to read the release assumes so for a while, instead of backing off.
func (p *pass) isCanaryRunning() bool {
	if !isRollingOut(&p.source.Status) {
		return false
	}
	if p.release == nil {
		return time.Since(p.memory.observed) < time.Minute
	}

	c := p.release.Spec.Canary
	return p.memory.observed.After(p.began) || c != nil && c.Failure == ""
}

func (p *pass) buildCanaryOptions(ctx context.Context) apply.CanaryOptions {
	o := apply.CanaryOptions{ObservedAt: p.memory.observed}
	// The server's own client has no route to the metrics. Only administrators' Sources use it.
	if _, ok := p.client.(apply.MetricsClient); !ok && p.client == p.env.Client && p.plan.HasCanaries() && p.loop.o.Impersonate != nil {
		admin := cmp.Or(p.source.Status.Author, &api.SourceUser{Username: "system:sync", Groups: []string{"system:masters"}})
		if c, err := p.loop.o.Impersonate(ctx, *admin); err == nil { // else the canary says that it has no metrics
			o.Metrics, _ = c.(apply.MetricsClient)
		}
	}
	return o
}

// reportCanary records a canary that is running, or has failed. After a failure its
// documents are applied again only with an approval: see describeRetry.
func (p *pass) reportCanary(e *apply.CanaryError) {
	s := &p.source.Status
	if s.PartialRevision = ""; e.Partial {
		s.PartialRevision = p.commit.String()
	}
	if p.release.Spec.Rollback > 0 && e.Partial {
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	s.Rollout.StartedAt = metav1.NewTime(p.env.Now().UTC()).Rfc3339Copy() // rollbackAfter counts from the promotion
	switch {
	case e.Failure != "":
		if !e.Partial {
			s.Rollout, p.memory.undone = nil, nil
		}
		p.fail(api.SourceApplied, reasonCanaryFailed, true, fmt.Errorf("the canary of %s was stopped: %s", e.Key, e.Failure))
		p.failure.places = p.locateObjects([]apply.Progress{{Key: e.Key, Status: converge.Status{State: converge.Failed, Message: e.Failure}}})
	case e.Err == context.DeadlineExceeded:
		p.memory.observed = time.Now()
		p.fail(api.SourceApplied, Progressing, true, fmt.Errorf("%s: %s", e.Key, e.State))
	default:
		p.fail(api.SourceApplied, reasonPartial, true, errors.New(describe(p.rendering.Locate(e))))
	}
}
