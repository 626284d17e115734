package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/blueprint"
	"github.com/writ-dev/writ/cluster/object"
)

// The limits of what one Dependency provisions.
const maxDepth, maxClosure = 16, 256

const hintClasses = "see 'writ get serviceclasses'; the standard library has postgres, mysql, redis, amqp, s3 and cloudnative-pg"

// Provision is one instance of a closure.
type Provision struct {
	// Dependency asks for it. Except in the first, it is an object of an earlier one.
	Dependency *api.Dependency
	Objects    []object.Object
}

// LiveReader is a State of documents that can also read the cluster they are for.
type LiveReader interface {
	GetLive(object.Key) (object.Object, bool)
}

// KeepsOldData reports whether a Dependency leaves its instance for another provider. The
// instance's claims are then retained, whatever the deletionPolicy was.
func KeepsOldData(was, next *api.Dependency) bool {
	if was == nil || next == nil || !was.Spec.Target.Provisions() || next.Spec.NameClass() == "" {
		return false
	}
	return !next.Spec.Target.Provisions() || next.TargetService().Name != was.TargetService().Name
}

// Find returns a decoded object, or nil.
func Find[T any](s Getter, k object.Key) *T {
	o, ok := s.Get(k)
	if !ok {
		return nil
	}
	typed, _ := api.Decode[T](o) // nil if it cannot be decoded
	return typed
}

// ListDependencies decodes the Dependencies of a namespace, or of all.
func ListDependencies(s State, namespace string) (list []*api.Dependency) {
	for o := range s.List(api.Group, api.DependencyKind.Kind, namespace) {
		if d, err := api.Decode[api.Dependency](o); err == nil {
			list = append(list, d)
		}
	}
	return list
}

// ExpandClosure returns all that a Dependency provisions, transitively. generate
// returns an instance's secrets. A ServiceClass or Blueprint that s lacks has the
// code api.CodeNotFound.
func ExpandClosure(s State, d *api.Dependency, generate func(instance, label string) string) ([]Provision, []api.Problem) {
	c := &closure{s: s, generate: generate}
	if problems := c.expand(d, nil); len(problems) > 0 {
		return nil, problems
	}
	return c.provisions, c.checkSharing()
}

type closure struct {
	s          State
	generate   func(instance, label string) string
	provisions []Provision
	size       int
	// allowsOperator is set by ExpandOperator.
	allowsOperator bool
}

func rejectClass(code, hint, format string, args ...any) []api.Problem {
	return []api.Problem{{Code: code, Path: ".spec.target.class", Hint: hint, Message: fmt.Sprintf(format, args...)}}
}

// expand adds a Dependency's instance; path is the classes that led to it.
func (c *closure) expand(d *api.Dependency, path []string) []api.Problem {
	target := d.Spec.Target
	class := Find[api.ServiceClass](c.s, api.ServiceClassKind.Key("", target.Class))
	path = append(slices.Clone(path), target.Class)
	switch tenancy := cmp.Or(target.Instance, api.InstanceDedicated); {
	case class == nil:
		return rejectClass(api.CodeNotFound, hintClasses, "ServiceClass %s does not exist", strings.Join(path, " → "))
	case !target.Provisions():
		return nil
	case slices.Index(path, target.Class) < len(path)-1:
		return rejectClass(api.CodeClosure, "remove one of these Dependencies from its Blueprint", "provisioning cycle: %s", strings.Join(path, " → "))
	case class.Spec.Blueprint == "" || len(class.Spec.Tenancy) > 0 && !slices.Contains(class.Spec.Tenancy, tenancy):
		return rejectClass(api.CodePort, "set instance to one of: "+strings.Join(append([]string{api.InstanceExact, api.InstanceAny}, class.Spec.Tenancy...), ", "), "ServiceClass %s has no %s instances", class.Name, tenancy)
	}
	objects, problems := c.expandBlueprint(d, class)
	if len(problems) > 0 {
		return problems
	}
	if c.size += len(objects); c.size > maxClosure || len(path) > maxDepth {
		return rejectClass(api.CodeClosure, "provision some of it separately, and depend on its Offer", "a Dependency provisions at most %d objects, %d deep; exceeded at %s", maxClosure, maxDepth, strings.Join(path, " → "))
	}
	c.provisions = append(c.provisions, Provision{d, objects})
	for _, nested := range ListDependencies(NewObjects(objects), "") {
		if nested.Spec.Target.Class == "" {
			continue
		}
		if problems := c.expand(nested, path); len(problems) > 0 {
			return problems
		}
	}
	return nil
}

func (c *closure) expandBlueprint(d *api.Dependency, class *api.ServiceClass) ([]object.Object, []api.Problem) {
	b := Find[api.Blueprint](c.s, api.BlueprintKind.Key("", class.Spec.Blueprint))
	if b == nil {
		return nil, rejectClass(api.CodeNotFound, "create it", "Blueprint %s of ServiceClass %s does not exist", class.Spec.Blueprint, class.Name)
	}
	if b.Spec.Operator != nil && (!c.allowsOperator || len(c.provisions) > 0) {
		return nil, rejectClass(api.CodePort, "declare the Dependency in a project, and use 'writ apply' with the right to read the class and its Blueprint",
			"class %s is served by an operator, whose objects are created only with the consumer's release", class.Name)
	}

	params, problems := resolveParams(class, d)
	if len(problems) > 0 {
		return nil, problems
	}

	live := c.s.Get
	if reader, ok := c.s.(LiveReader); ok {
		live = reader.GetLive
	}
	name := d.TargetService().Name
	objects, problem := blueprint.Expand(b, blueprint.Values{
		Namespace: d.Namespace, Name: name, Live: live,
		Param: func(name string) any { return params[name] }, Generate: func(label string) string { return c.generate(name, label) },
	})
	if problem != nil {
		return nil, rejectClass(problem.Code, "", "Blueprint %s: %s: %s", b.Name, problem.Path, problem.Message)
	}
	return objects, nil
}

// resolveParams validates a Dependency's parameters and adds the defaults.
func resolveParams(class *api.ServiceClass, d *api.Dependency) (map[string]any, []api.Problem) {
	var params any = map[string]any{}
	if raw := d.Spec.Target.Params; raw != nil {
		params, _ = object.Unmarshal(raw.Raw) // it was decoded from JSON
	}
	schema, problems := blueprint.ParseParams(class)
	if len(problems) > 0 {
		return nil, rejectClass(api.CodePort, "", "ServiceClass %s: %s", class.Name, problems[0])
	}
	params = schema.WithDefaults(params)
	problems = schema.Validate(class.Name+" instance", params)
	for i, p := range problems {
		problems[i].Code, problems[i].Path = api.CodePort, ".spec.target.params"+p.Path
	}
	values, _ := params.(map[string]any)
	return values, problems
}

// checkSharing rejects Dependencies that want different things under one name.
func (c *closure) checkSharing() []api.Problem {
	if len(c.provisions) == 0 {
		return nil
	}
	others := ListDependencies(c.s, c.provisions[0].Dependency.Namespace)
	for _, p := range c.provisions {
		others = append(slices.DeleteFunc(others, func(d *api.Dependency) bool { return d.Name == p.Dependency.Name }), p.Dependency)
	}
	for _, p := range c.provisions {
		d := p.Dependency
		class := Find[api.ServiceClass](c.s, api.ServiceClassKind.Key("", d.Spec.Target.Class))
		ours, _ := resolveParams(class, d)
		for _, other := range others {
			if other.Name == d.Name || !other.Spec.Target.Provisions() || other.TargetService().Name != d.TargetService().Name {
				continue
			}
			if theirs, _ := resolveParams(class, other); describeRequest(d, ours) != describeRequest(other, theirs) {
				return []api.Problem{{
					Code: api.CodeSharedParams, Path: ".spec.target", Hint: "make them equal in one apply, or give one another key",
					Message: fmt.Sprintf("instance %s: Dependency %s of %s wants %s, but Dependency %s of %s wants %s",
						d.TargetService().Name, d.Name, NameConsumer(d), describeRequest(d, ours), other.Name, NameConsumer(other), describeRequest(other, theirs)),
				}}
			}
		}
	}
	return nil
}

func describeRequest(d *api.Dependency, params map[string]any) string {
	text, _ := object.Marshal(params)
	return fmt.Sprintf("a %s %s %s with deletionPolicy %s", cmp.Or(d.Spec.Target.Instance, api.InstanceDedicated), d.Spec.Target.Class, text, cmp.Or(d.Spec.DeletionPolicy, "retain"))
}

// checkClass applies the rules for a Dependency on a ServiceClass.
func checkClass(s State, d *api.Dependency) []api.Problem {
	_, problems := ExpandClosure(s, d, func(_, label string) string { return label })
	return problems
}

// NameBinding returns the directory of a Dependency's files.
func NameBinding(d *api.Dependency) string { return cmp.Or(d.Spec.BindingName, d.Name) }

// BuildChain lists the workloads from the originator to a Dependency's consumer.
func BuildChain(s State, d *api.Dependency) []string {
	for o := range s.List(api.Group, api.OfferKind.Kind, d.Namespace) {
		offer, err := api.Decode[api.Offer](o)
		if err == nil && offer.Status.Instance != nil && slices.ContainsFunc(offer.Status.Instance.Objects, func(p api.ProvisionedObject) bool { return p.UID == string(d.UID) }) {
			return append(slices.Clone(offer.Status.Instance.Chain), NameConsumer(d))
		}
	}
	return []string{NameConsumer(d)}
}
