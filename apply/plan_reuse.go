package apply

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// planReusedClaims sets plan.ReusedClaims.
func (p *planner) planReusedClaims(ctx context.Context, plan *Plan) error {
	for _, it := range p.items {
		if !hasKind(it.Key, api.DependencyKind) || it.Action == Unchanged {
			continue
		}

		claims, err := p.listReusedClaims(ctx, it)
		if err != nil {
			return err
		}
		plan.ReusedClaims = append(plan.ReusedClaims, claims...)
	}

	slices.SortFunc(plan.ReusedClaims, compareKeys)
	plan.ReusedClaims = slices.Compact(plan.ReusedClaims)
	return nil
}

// listReusedClaims returns the added claims that exist, unless a Dependency joins an instance
// that is running.
func (p *planner) listReusedClaims(ctx context.Context, dependency *item) (claims []object.Key, _ error) {
	for _, o := range subtractClosure(dependency.result, dependency.live) {
		isClaim := o.Kind == api.PersistentVolumeClaim.Kind
		isOwnOffer := o.Kind == api.OfferKind.Kind && o.Name == findDependency(dependency.result).TargetService().Name
		if !isClaim && !isOwnOffer {
			continue
		}

		key := o.Key(dependency.Key.Namespace)
		live, err := request.Get(ctx, p.client, key)
		switch {
		case apierrors.IsForbidden(err):
			if isClaim && !o.Retained {
				p.warnOnce("you may not read " + key.String() + ", so it is unknown whether it has earlier data, which a rollback would delete")
			}
		case err != nil:
			return nil, err
		case live.IsZero():
		case isOwnOffer:
			return nil, nil
		default:
			claims = append(claims, key)
		}
	}
	return claims, nil
}

func (p *Plan) reusesClaim(claim object.Key) bool { return slices.Contains(p.ReusedClaims, claim) }
