package apply

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Closure lists the objects that are created or removed with one instance, transitively.
type Closure struct {
	// Instance identifies the instance as "namespace/name".
	Instance string `json:"instance,omitempty"`
	// Dependency identifies, as "namespace/name", a Dependency with which the instance comes or
	// goes. It is empty if a ServiceInstance decides that.
	Dependency string `json:"dependency"`
	// Added lists the objects that are provisioned.
	Added []api.ProvisionedObject `json:"added,omitempty"`
	// Released lists the objects that nothing uses any longer.
	Released []api.ProvisionedObject `json:"released,omitempty"`
}

// findHolder returns the key of the closure's Dependency or ServiceInstance.
func (c *Closure) findHolder() object.Key {
	namespace, name, _ := strings.Cut(cmp.Or(c.Dependency, c.Instance), "/")
	if c.Dependency == "" {
		return api.ServiceInstanceKind.Key(namespace, name)
	}
	return api.DependencyKind.Key(namespace, name)
}

// planClosures compares what the server has recorded with what its dry run did. others are the
// result of listOtherHolders.
func (p *planner) planClosures(others []object.Object) (closures []Closure) {
	var before, after []custody.Holder
	for _, it := range p.items {
		if !mayHoldInstance(it.Key) {
			continue
		}

		before = appendHolders(before, it.live)
		if it.Action != Delete {
			after = appendHolders(after, cmp.Or(it.result, it.live))
		}
	}

	for _, c := range custody.CompareClosures(appendHolders(before, others...), appendHolders(after, others...)) {
		closures = append(closures, Closure{Instance: custody.FormatName(c.Instance), Dependency: c.NameDependency(), Added: c.Added, Released: c.Released})
	}
	return closures
}

func mayHoldInstance(k object.Key) bool {
	return hasKind(k, api.DependencyKind) || hasKind(k, api.ServiceInstanceKind)
}

func appendHolders(holders []custody.Holder, objects ...object.Object) []custody.Holder {
	for _, o := range objects {
		if !o.IsZero() {
			holders = append(holders, custody.Holder{Object: o, Provisioned: readClosure(o)})
		}
	}
	return holders
}

// listOtherHolders returns the ServiceInstances and Dependencies outside the plan that hold
// instances, in the namespaces where the plan changes one.
func (p *planner) listOtherHolders(ctx context.Context) (others []object.Object, _ error) {
	isPlanned, namespaces := map[object.Key]bool{}, map[string]bool{}
	for _, it := range p.items {
		if mayHoldInstance(it.Key) {
			isPlanned[it.Key] = true
		}
		if it.Action.isWrite() && len(readClosure(it.live))+len(readClosure(it.result)) > 0 {
			namespaces[it.Key.Namespace] = true
		}
	}

	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		for _, kind := range []api.Kind{api.ServiceInstanceKind, api.DependencyKind} {
			objects, err := p.listVisible(ctx, kind, namespace)
			if err != nil {
				return nil, err
			}
			others = append(others, objects...)
		}
	}

	return slices.DeleteFunc(others, func(o object.Object) bool {
		isNested := o.Meta().Labels["app.kubernetes.io/managed-by"] == api.ManagerProvisioner
		return isPlanned[o.Key()] || isNested || len(readClosure(o)) == 0
	}), nil
}

func readClosure(o object.Object) []api.ProvisionedObject {
	return access.ReadInstanceStatus(o).Provisioned
}

// listReleasedClaims returns the claims that the plan deletes with a Dependency or a ServiceInstance.
func (p *Plan) listReleasedClaims(holder object.Key) (claims []object.Key) {
	for _, c := range p.Closures {
		if c.findHolder() != holder {
			continue
		}
		for _, o := range c.Released {
			if o.Kind == api.PersistentVolumeClaim.Kind && !o.Retained {
				claims = append(claims, o.Key(holder.Namespace))
			}
		}
	}
	return claims
}

func (p *Plan) printClosures(out *printer) {
	for _, c := range p.Closures {
		out.line("", "provisioned for %s:", cmp.Or(c.Instance, c.Dependency))
		namespace := c.findHolder().Namespace
		for _, o := range c.Added {
			if p.reusesClaim(o.Key(namespace)) {
				out.line("", "    %s %s was retained from an earlier instance, and is used again", o.Kind, o.Name)
			} else {
				out.line(green, "  + %s %s", o.Kind, o.Name)
			}
		}
		for _, o := range c.Released {
			switch {
			case o.Retained:
				out.line("", "    %s %s is retained", o.Kind, o.Name)
			case o.Kind == api.PersistentVolumeClaim.Kind:
				out.line(red, "  - %s %s, with its data", o.Kind, o.Name)
			default:
				out.line(red, "  - %s %s", o.Kind, o.Name)
			}
		}
	}
}
