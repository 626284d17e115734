package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// planInstances adds to a plan what becomes of the release's instances and of their data.
func (p *planner) planInstances(ctx context.Context, plan *Plan) error {
	others, err := p.listOtherHolders(ctx)
	if err != nil {
		return err
	}
	if err := p.checkRemovedInstances(others); err != nil {
		return err
	}
	if plan.changesClass() {
		if err := p.checkClassImages(ctx); err != nil {
			return err
		}
	}

	plan.Closures = p.planClosures(others)
	plan.ProviderChanges = p.listProviderChanges(plan)
	if err := p.planReusedClaims(ctx, plan); err != nil {
		return err
	}
	return p.planLeftData(ctx, plan, others)
}

// checkRemovedInstances refuses to remove a ServiceInstance that the documents still use, and
// names the other releases' Dependencies for which an instance keeps running.
func (p *planner) checkRemovedInstances(others []object.Object) error {
	var errs diag.List
	for _, removed := range p.items {
		if removed.Action != Delete || !hasKind(removed.Key, api.ServiceInstanceKind) {
			continue
		}

		for _, it := range p.items {
			if d := findDependency(it.doc); access.InstanceKey(d) == removed.Key {
				errs = append(errs, diag.Diagnostic{
					Code: api.CodeInstance, Pos: it.Pos, Object: it.Key.String(),
					Message: "uses the instance " + removed.Key.Name + ", which is no longer declared",
					Hint:    "declare the instance again, or remove this dependency too",
				})
			}
		}
		for _, o := range others {
			if access.ReadInstanceKey(o) == removed.Key {
				p.warnOnce(fmt.Sprintf("the instance %s keeps running until %s is removed too", removed.Key.Name, o.Key()))
			}
		}
	}
	return errs.Err()
}

// checkClassImages refuses a class whose image cannot open the data of the release's own
// instances. Writ's server would accept the class, and leave these instances outdated.
func (p *planner) checkClassImages(ctx context.Context) (err error) {
	wrong := custody.FindWrongImages(slices.Collect(documentsOf(p.bundle)), func(k object.Key) (object.Object, bool) {
		o, readErr := p.readListed(ctx, k)
		err = cmp.Or(err, readErr)
		return o, !o.IsZero()
	})
	if err != nil {
		return err
	}

	var errs diag.List
	for _, w := range wrong {
		source, _ := p.bundle.Find(w.Source)
		errs = append(errs, diag.Diagnostic{Code: w.Code, Pos: source.Origin.Field(w.Path), Object: w.Source.String(), Message: w.Message, Hint: w.Hint})
	}
	return errs.Err()
}
