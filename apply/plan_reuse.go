package apply

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// planReusedClaims sets plan.ReusedClaims to the added claims that exist.
func (p *planner) planReusedClaims(ctx context.Context, plan *Plan) error {
	for _, c := range plan.Closures {
		for _, o := range c.Added {
			if o.Kind != api.PersistentVolumeClaim.Kind {
				continue
			}

			key := o.Key(c.findHolder().Namespace)
			live, err := request.Get(ctx, p.client, key)
			switch {
			case apierrors.IsForbidden(err):
				if !o.Retained {
					p.warnOnce("you may not read " + key.String() + ", so it is unknown whether it has earlier data, which a rollback would delete")
				}
			case err != nil:
				return err
			case !live.IsZero():
				plan.ReusedClaims = append(plan.ReusedClaims, key)
			}
		}
	}

	slices.SortFunc(plan.ReusedClaims, compareKeys)
	return nil
}

func (p *Plan) reusesClaim(claim object.Key) bool { return slices.Contains(p.ReusedClaims, claim) }
