package gitsync

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// settled has the inputs of a plan that had nothing to do.
type settled struct {
	spec specVersion
	// rendering is made.whole, or empty for a plan of the recorded documents.
	rendering string
	reads     *readSet
}

// isCurrent reports whether planning a rendering can be skipped. s may be nil.
func (s *settled) isCurrent(ctx context.Context, p *pass, rendering string) bool {
	return s != nil && s.spec == getSpecVersion(p.source) && s.rendering == rendering && s.reads.isCurrent(ctx, p.client)
}

// settle returns the evidence that the next pass has nothing to do, or nil if there is
// none. Only an empty plan is evidence, so it plans again after a write.
func (p *pass) settle(ctx context.Context) *settled {
	plan := p.plan
	if !isFinal(plan) {
		var err error
		plan, err = p.compute(ctx)
		if err != nil || !isFinal(plan) {
			return nil
		}
	}

	unready, err := apply.Look(ctx, p.recorder, plan.Goal().Done)
	if err != nil || len(unready) > 0 {
		return nil
	}
	return &settled{getSpecVersion(p.source), p.made.whole, p.recorder.reads}
}

// isFinal reports whether a plan writes nothing, and leaves nothing for later.
func isFinal(plan *apply.Plan) bool {
	return plan.Empty() && plan.Record == nil && !slices.ContainsFunc(plan.Objects, isKept)
}

// getRelease returns an empty Release if there is none.
func getRelease(ctx context.Context, c api.Client, namespace, name string) (*api.Release, error) {
	o, err := c.Get(ctx, api.ReleaseKind.Key(namespace, name))
	if apierrors.IsNotFound(err) {
		return &api.Release{}, nil
	}
	if err != nil {
		return nil, err
	}
	return api.Decode[api.Release](o)
}
