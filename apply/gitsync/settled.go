package gitsync

import (
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// settled has the inputs of a plan that had nothing to do.
type settled struct {
	spec specVersion
	// rendering is summary.whole, or empty for a plan of the recorded documents.
	rendering string
	reads     *readSet
}

// isCurrent reports whether planning a rendering can be skipped. s may be nil.
func (s *settled) isCurrent(ctx context.Context, shared *session, rendering string) bool {
	return s != nil && s.spec == getSpecVersion(shared.source) && s.rendering == rendering && s.reads.isCurrent(ctx, shared.client)
}

// settle returns the evidence that the next pass has nothing to do, or nil if there is
// none. Only an empty plan is evidence, so it plans again after a write.
func (p *pass) settle(ctx context.Context, o *outcome) *settled {
	plan, recorder := o.plan, o.recorder
	if !isFinal(plan) {
		next := newAttempt(p.session, o.candidate)
		var err error
		plan, err = next.compute(ctx)
		recorder = next.recorder
		p.siblings = append(p.siblings, next.siblings...)
		if err != nil || !isFinal(plan) {
			return nil
		}
	}

	unready, err := apply.Look(ctx, recorder, plan.ListAwaited())
	if err != nil || len(unready) > 0 {
		return nil
	}
	return &settled{getSpecVersion(p.source), o.candidate.summary.whole, recorder.reads}
}

// isFinal reports whether a plan writes nothing, and leaves nothing for later.
func isFinal(plan *apply.Plan) bool {
	return plan.Empty() && plan.Record == nil && !slices.ContainsFunc(plan.Objects, isKept)
}

// getRelease returns the Release NAMESPACE/NAME, or an empty one if there is none.
func getRelease(ctx context.Context, c api.Client, release string) (*api.Release, error) {
	namespace, name, _ := strings.Cut(release, "/")
	o, err := c.Get(ctx, api.ReleaseKind.Key(namespace, name))
	if apierrors.IsNotFound(err) {
		return &api.Release{}, nil
	}
	if err != nil {
		return nil, err
	}
	return api.Decode[api.Release](o)
}
