package impact

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// planInstances finds what becomes of the release's instances and of their data.
func (p *assessor) planInstances(ctx context.Context) error {
	others, err := p.listOtherHolders(ctx)
	if err != nil {
		return err
	}
	if err := p.checkRemovedInstances(others); err != nil {
		return err
	}
	if (&plan.Plan{Objects: p.ListObjects()}).ChangesClass() {
		if err := p.checkClassImages(ctx); err != nil {
			return err
		}
	}

	p.result.Closures = p.planClosures(others)
	p.result.ProviderChanges = p.listProviderChanges()
	if err := p.planReusedClaims(ctx); err != nil {
		return err
	}
	return p.planLeftData(ctx, others)
}

// checkRemovedInstances refuses to remove a ServiceInstance that the documents still use, and
// names the other releases' Dependencies for which an instance keeps running.
func (p *assessor) checkRemovedInstances(others []object.Object) error {
	var errs diag.List
	for _, removed := range p.Items {
		if removed.Action != plan.Delete || !manifest.HasKind(removed.Key, api.ServiceInstanceKind) {
			continue
		}

		for _, it := range p.Items {
			if d := manifest.FindDependency(it.Document); access.InstanceKey(d) == removed.Key {
				errs = append(errs, diag.Diagnostic{
					Code: api.CodeInstance, Pos: it.Pos, Object: it.Key.String(),
					Message: "uses the instance " + removed.Key.Name + ", which is no longer declared",
					Hint:    "declare the instance again, or remove this dependency too",
				})
			}
		}
		for _, o := range others {
			if access.ReadInstanceKey(o) == removed.Key {
				p.result.Warnings.Add(fmt.Sprintf("the instance %s keeps running until %s is removed too", removed.Key.Name, o.Key()))
			}
		}
	}
	return errs.Err()
}

// checkClassImages refuses a class whose image cannot open the data of the release's own
// instances. Writ's server would accept the class, and leave these instances outdated.
func (p *assessor) checkClassImages(ctx context.Context) (err error) {
	wrong := custody.FindWrongImages(slices.Collect(manifest.All(p.Bundle)), func(k object.Key) (object.Object, bool) {
		o, readErr := p.Cluster.FindListed(ctx, k)
		err = cmp.Or(err, readErr)
		return o, !o.IsZero()
	})
	if err != nil {
		return err
	}

	var errs diag.List
	for _, w := range wrong {
		source, _ := p.Bundle.Find(w.Source)
		errs = append(errs, diag.Diagnostic{Code: w.Code, Pos: source.Origin.Field(w.Path), Object: w.Source.String(), Message: w.Message, Hint: w.Hint})
	}
	return errs.Err()
}

// planClosures compares what the server has recorded with what its dry run did. others are the
// Result of listOtherHolders.
func (p *assessor) planClosures(others []object.Object) (closures []plan.Closure) {
	var before, after []custody.Holder
	for _, it := range p.Items {
		if !manifest.MayHoldInstance(it.Key) {
			continue
		}

		before = appendHolders(before, it.Live)
		if it.Action != plan.Delete {
			after = appendHolders(after, cmp.Or(it.Result, it.Live))
		}
	}

	for _, c := range custody.CompareClosures(appendHolders(before, others...), appendHolders(after, others...)) {
		closures = append(closures, plan.Closure{Instance: custody.FormatName(c.Instance), Dependency: c.NameDependency(), Added: c.Added, Released: c.Released})
	}
	return closures
}

func appendHolders(holders []custody.Holder, objects ...object.Object) []custody.Holder {
	for _, o := range objects {
		if !o.IsZero() {
			holders = append(holders, custody.Holder{Object: o, Provisioned: manifest.ReadClosure(o)})
		}
	}
	return holders
}

// listOtherHolders returns the ServiceInstances and Dependencies outside the plan that hold
// instances, in the namespaces where the plan changes one.
func (p *assessor) listOtherHolders(ctx context.Context) (others []object.Object, _ error) {
	isPlanned, namespaces := map[object.Key]bool{}, map[string]bool{}
	for _, it := range p.Items {
		if manifest.MayHoldInstance(it.Key) {
			isPlanned[it.Key] = true
		}
		if it.Action.IsWrite() && len(manifest.ReadClosure(it.Live))+len(manifest.ReadClosure(it.Result)) > 0 {
			namespaces[it.Key.Namespace] = true
		}
	}

	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		for _, kind := range []api.Kind{api.ServiceInstanceKind, api.DependencyKind} {
			objects, err := p.Cluster.List(ctx, kind, namespace)
			if err != nil {
				return nil, err
			}
			others = append(others, objects...)
		}
	}

	return slices.DeleteFunc(others, func(o object.Object) bool {
		isNested := o.Meta().Labels["app.kubernetes.io/managed-by"] == api.ManagerProvisioner
		return isPlanned[o.Key()] || isNested || len(manifest.ReadClosure(o)) == 0
	}), nil
}

func (p *assessor) listProviderChanges() (changes []plan.ProviderChange) {
	for _, it := range p.Items {
		move := change.CompareProviders(it.Live, it.Document)
		if move == nil || !it.Action.IsWrite() {
			continue
		}

		move.DeletesData = move.DeletesData || slices.ContainsFunc(p.Items, func(data *change.Item) bool {
			if instance := access.ReadInstanceKey(it.Live); instance.Name != "" {
				return access.ReadInstanceKey(data.Live) == instance && len(p.result.ListReleasedClaims(data.Key)) > 0
			}
			return data.Action == plan.Delete && lower.HoldsDataOf(data.Live, it.Live)
		})
		changes = append(changes, *move)
	}
	return changes
}

// planReusedClaims sets p.result.ReusedClaims to the added claims that exist.
func (p *assessor) planReusedClaims(ctx context.Context) error {
	for _, c := range p.result.Closures {
		for _, o := range c.Added {
			if o.Kind != api.PersistentVolumeClaim.Kind {
				continue
			}

			key := o.Key(c.FindHolder().Namespace)
			live, err := request.Get(ctx, p.Cluster.Client, key)
			switch {
			case apierrors.IsForbidden(err):
				if !o.Retained {
					p.result.Warnings.Add("you may not read " + key.String() + ", so it is unknown whether it has earlier data, which a rollback would delete")
				}
			case err != nil:
				return err
			case !live.IsZero():
				p.result.ReusedClaims = append(p.result.ReusedClaims, key)
			}
		}
	}

	slices.SortFunc(p.result.ReusedClaims, manifest.CompareKeys)
	return nil
}
