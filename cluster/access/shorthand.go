package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A Dependency on a dedicated or shared instance is a shorthand for a ServiceInstance and a use
// of it. Rendering expands the shorthands of a project. This file reads those that it never
// sees: the ones in Blueprints, in what earlier releases stored, and in direct API requests.

// readShorthand returns nil for any other Dependency.
func readShorthand(d *api.Dependency) *Declaration {
	target := d.Spec.Target
	if !target.Provisions() || target.Use != "" {
		return nil
	}

	return &Declaration{
		Namespace: d.Namespace, Name: d.TargetService().Name, Tenancy: cmp.Or(target.Instance, api.InstanceDedicated), Shorthand: d,
		Spec: api.ServiceInstanceSpec{Class: target.Class, Params: target.Params, DeletionPolicy: d.Spec.DeletionPolicy},
	}
}

// HasSettings reports whether a declaration says more than the class.
func (d *Declaration) HasSettings() bool {
	return d.Spec != api.ServiceInstanceSpec{Class: d.Spec.Class}
}

// CheckOverruled reports the settings of a shorthand that a ServiceInstance overrules.
func CheckOverruled(s Getter, d *api.Dependency) *api.Problem {
	declared := readShorthand(d)
	if _, isNamed := s.Get(InstanceKey(d)); !isNamed || declared == nil || !declared.HasSettings() {
		return nil
	}

	return &api.Problem{
		Code: api.CodeInstance, Path: ".spec.target",
		Message: "its params and deletionPolicy have no effect, because ServiceInstance " + declared.Name + " declares its instance",
		Hint:    fmt.Sprintf("move them to that instance, and write use: %q here", declared.Name),
	}
}

// CheckSharing reports another shorthand that wants something else under the name of d's instance.
func CheckSharing(s Getter, d *Declaration, others []*api.Dependency) *api.Problem {
	for _, other := range others {
		if other.Name == d.Shorthand.Name || InstanceKey(other) != d.Key() || other.Spec.Target.Use != "" {
			continue
		}

		if ours, theirs := DescribeSettings(s, d), DescribeSettings(s, readShorthand(other)); ours != theirs {
			return &api.Problem{
				Code: api.CodeSharedParams, Path: ".spec.target", Hint: "make them equal in one apply, or declare the instance once, under that name",
				Message: fmt.Sprintf("instance %s: Dependency %s of %s wants %s, but Dependency %s of %s wants %s",
					d.Name, d.Shorthand.Name, NameConsumer(d.Shorthand), ours, other.Name, NameConsumer(other), theirs),
			}
		}
	}
	return nil
}

// DescribeSettings returns a text that is equal for declarations that mean the same. It
// includes the defaults of the parameters if s has the class.
func DescribeSettings(s Getter, d *Declaration) string {
	var params any = map[string]any{}
	if class := Find[api.ServiceClass](s, api.ServiceClassKind.Key("", d.Spec.Class)); class != nil {
		params, _ = resolveParams(class, d) // its own expansion reports the problems
	} else if d.Spec.Params != nil {
		params, _ = object.Unmarshal(d.Spec.Params.Raw) // it was decoded from JSON
	}

	text, _ := object.Marshal(params)
	return fmt.Sprintf("a %s %s %s with deletionPolicy %s", d.Tenancy, d.Spec.Class, text, cmp.Or(d.Spec.DeletionPolicy, "retain"))
}

// checkSharing applies CheckSharing to the shorthands of a closure.
func (c *closure) checkSharing() []api.Problem {
	shorthands := slices.DeleteFunc(slices.Clone(c.provisions), func(p Provision) bool { return p.Declaration.Shorthand == nil })
	if len(shorthands) == 0 {
		return nil
	}

	others := ListDependencies(c.s, shorthands[0].Declaration.Namespace)
	for _, p := range shorthands {
		own := p.Declaration.Shorthand
		others = append(slices.DeleteFunc(others, func(d *api.Dependency) bool { return d.Name == own.Name }), own)
	}

	for _, p := range shorthands {
		if problem := CheckSharing(c.s, p.Declaration, others); problem != nil {
			return []api.Problem{*problem}
		}
	}
	return nil
}
