package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Declaration is what the documents say of one instance. It comes from a ServiceInstance, or
// from a shorthand for one: a Dependency on a dedicated or shared instance.
type Declaration struct {
	Namespace, Name string
	Spec            api.ServiceInstanceSpec
	// Tenancy is api.InstanceNamed, unless the declaration is or was a shorthand.
	Tenancy string
	// Shorthand is nil for a ServiceInstance.
	Shorthand *api.Dependency
}

// Key identifies the instance, whether or not it has a ServiceInstance.
func (d *Declaration) Key() object.Key { return api.ServiceInstanceKind.Key(d.Namespace, d.Name) }

// Source returns the key of the document that declares the instance.
func (d *Declaration) Source() object.Key {
	if d.Shorthand == nil {
		return d.Key()
	}
	return api.DependencyKind.Key(d.Namespace, d.Shorthand.Name)
}

// Path returns where the source has the class and the parameters.
func (d *Declaration) Path() string {
	if d.Shorthand == nil {
		return ".spec"
	}
	return ".spec.target"
}

// DeletesData reports whether the data is deleted with the instance.
func (d *Declaration) DeletesData() bool { return d.Spec.DeletionPolicy == "delete" }

// ReadDeclaration returns nil if an object, which may be zero, declares no instance.
func ReadDeclaration(o object.Object) *Declaration {
	switch {
	case o.IsZero():
	case api.ServiceInstanceKind.Is(o):
		if i, err := api.Decode[api.ServiceInstance](o); err == nil {
			return &Declaration{Namespace: i.Namespace, Name: i.Name, Spec: i.Spec, Tenancy: cmp.Or(i.Annotations[api.AnnotationImplied], api.InstanceNamed)}
		}
	case api.DependencyKind.Is(o):
		if d, err := api.Decode[api.Dependency](o); err == nil {
			return readShorthand(d)
		}
	}
	return nil
}

// InstanceKey returns the [Declaration.Key] of the provisioned instance that a Dependency
// uses. It is zero for any other target, and if d is nil.
func InstanceKey(d *api.Dependency) object.Key {
	if d == nil || !d.Spec.Target.Provisions() {
		return object.Key{}
	}
	return api.ServiceInstanceKind.Key(d.Namespace, d.TargetService().Name)
}

// FindDeclaration returns the declaration of an instance, or nil. A ServiceInstance overrules
// the shorthands, so that an apply can name an instance and change its consumers later.
func FindDeclaration(s State, instance object.Key) *Declaration {
	if o, ok := s.Get(instance); ok {
		return ReadDeclaration(o)
	}

	for _, d := range ListConsumers(s, instance) {
		if declared := readShorthand(d); declared != nil {
			return declared
		}
	}
	return nil
}

// ListConsumers returns the Dependencies on an instance.
func ListConsumers(s State, instance object.Key) []*api.Dependency {
	return slices.DeleteFunc(ListDependencies(s, instance.Namespace), func(d *api.Dependency) bool { return InstanceKey(d) != instance })
}

// ListDeclarations returns one declaration for each instance of a namespace, or of all namespaces.
func ListDeclarations(s State, namespace string) (declarations []*Declaration) {
	isListed := map[object.Key]bool{}
	for _, kind := range []string{api.ServiceInstanceKind.Kind, api.DependencyKind.Kind} {
		for o := range s.List(api.Group, kind, namespace) {
			if d := ReadDeclaration(o); d != nil && !isListed[d.Key()] {
				isListed[d.Key()] = true
				declarations = append(declarations, d)
			}
		}
	}
	return declarations
}

// ResolveDeclaration returns the declaration of the provisioned instance that a Dependency
// uses. If s lacks it, the Problem has the code api.CodeNotFound.
func ResolveDeclaration(s State, d *api.Dependency) (*Declaration, []api.Problem) {
	instance := InstanceKey(d)
	if _, isNamed := s.Get(instance); !isNamed && d.Spec.Target.Use == "" {
		return readShorthand(d), nil
	}

	declared := FindDeclaration(s, instance)
	switch {
	case declared == nil:
		return nil, []api.Problem{DescribeMissingInstance(s, instance)}
	case declared.Spec.Class != d.Spec.Target.Class:
		return nil, []api.Problem{{
			Code: api.CodeInstance, Path: ".spec.target.class", Hint: "correct the class, or use another instance",
			Message: fmt.Sprintf("the instance %s has the class %s, not %s", declared.Name, declared.Spec.Class, d.Spec.Target.Class),
		}}
	}
	return declared, nil
}

// DescribeMissingInstance returns the Problem of a Dependency on an instance that s lacks. It
// reveals nothing about other namespaces.
func DescribeMissingInstance(s State, instance object.Key) api.Problem {
	p := api.Problem{
		Code: api.CodeNotFound, Path: ".spec.target.use",
		Message: fmt.Sprintf("the instance %s/%s is not declared", instance.Namespace, instance.Name),
		Hint:    "declare it in the consumer's namespace; an instance serves no other namespace",
	}

	var names []string
	for _, d := range ListDeclarations(s, instance.Namespace) {
		names = append(names, d.Name)
	}
	if near := api.Nearest(instance.Name, names); near != "" {
		p.Hint = api.DidYouMean(near)
	}
	return p
}

// ReadInstanceStatus returns what the server has provisioned for a ServiceInstance or a
// Dependency. It is empty for any other object, and for the zero Object.
func ReadInstanceStatus(o object.Object) api.ServiceInstanceStatus {
	switch {
	case o.IsZero():
	case api.ServiceInstanceKind.Is(o):
		if i, err := api.Decode[api.ServiceInstance](o); err == nil {
			return i.Status
		}
	case api.DependencyKind.Is(o):
		if d, err := api.Decode[api.Dependency](o); err == nil && d.Spec.Target.Provisions() {
			return api.ServiceInstanceStatus{Conditions: d.Status.Conditions, Provisioned: d.Status.Provisioned}
		}
	}
	return api.ServiceInstanceStatus{}
}

// ReadInstanceKey returns the instance that an object declares or uses, or the zero Key.
func ReadInstanceKey(o object.Object) object.Key {
	switch {
	case o.IsZero():
	case api.ServiceInstanceKind.Is(o):
		return o.Key()
	case api.DependencyKind.Is(o):
		d, _ := api.Decode[api.Dependency](o) // nil if it cannot be decoded
		return InstanceKey(d)
	}
	return object.Key{}
}
