package check

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// checkInstanceUse finds a Dependency that does not get the instance that its author meant. The
// server accepts these, because an apply passes through such states.
func checkInstanceUse(state access.State, g checked) []Finding {
	d := render.DecodeDependency(g.object)
	if d == nil || d.Spec.Target.Class == "" {
		return nil
	}

	if p := checkReference(state, d, g.origin.Pos.File); p != nil {
		return []Finding{finding(Error, g.object.Key(), g.origin, *p)}
	}
	if p := checkHookInstance(state, d); p != nil {
		return []Finding{finding(Warning, g.object.Key(), g.origin, *p)}
	}
	return nil
}

// checkReference reports a reference to a provisioned instance that is not named, or not made with use.
func checkReference(state access.State, d *api.Dependency, file string) *api.Problem {
	if d.Spec.Target.Use == "" && d.Spec.Target.Offer == nil {
		return nil
	}

	target := d.TargetService()
	declared := access.FindDeclaration(state, api.ServiceInstanceKind.Key(target.Namespace, target.Name))
	p := &api.Problem{Code: api.CodeInstance, Path: ".spec.target"}
	switch {
	case declared == nil:
		return nil
	case declared.Namespace != d.Namespace:
		p.Message = fmt.Sprintf("the instance %s/%s serves only its own namespace", declared.Namespace, declared.Name)
		p.Hint = "move the consumer there"
	case declared.Tenancy == api.InstanceDedicated && declared.Name != d.Name:
		p.Message = fmt.Sprintf("the instance %s exists only for Dependency %s", declared.Name, declared.Name)
		p.Hint = fmt.Sprintf("to share it with its data, write use: %q in both dependencies, and add %s", declared.Name, render.FormatInstance(declared, file))
	case d.Spec.Target.Use == "":
		p.Message = declared.Name + " is a provisioned instance, which offer cannot select"
		p.Hint = fmt.Sprintf("write use: %q instead of instance and offer", declared.Name)
	default:
		return nil
	}
	return p
}

// checkHookInstance reports a hook, such as a migration, that has a dedicated instance while
// other workloads use another instance of that class.
func checkHookInstance(state access.State, d *api.Dependency) *api.Problem {
	consumer, exists := state.Get(access.ConsumerKey(d))
	if !exists || !isDedicated(state, d) {
		return nil
	}

	hook, _ := annotation.ParseHook(consumer) // another check reports an invalid hook
	isSibling := func(other *api.Dependency) bool {
		return other.Spec.Consumer != d.Spec.Consumer && other.Spec.NameClass() == d.Spec.Target.Class
	}
	if len(hook.Before)+len(hook.After) == 0 || !slices.ContainsFunc(access.ListDependencies(state, d.Namespace), isSibling) {
		return nil
	}

	return &api.Problem{
		Code: api.CodeInstance, Path: ".spec.target",
		Message: fmt.Sprintf("the hook %s gets a %s instance of its own, so no other workload sees what it writes", consumer.Name(), d.Spec.Target.Class),
		Hint:    "declare the application's instance by name, and refer to it with use; the library's option migrate does that for a migration",
	}
}

func isDedicated(state access.State, d *api.Dependency) bool {
	declared := access.FindDeclaration(state, access.InstanceKey(d))
	return declared != nil && declared.Tenancy == api.InstanceDedicated
}
