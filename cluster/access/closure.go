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

const hintClasses = "see 'writ get serviceclasses'; the standard library has postgres, mysql, redis, amqp, s3 and cloudnative-pg, and docs/provisioning.md shows how to add one"

// Provision is one instance of a closure.
type Provision struct {
	// Declaration asks for it. Except in the first, it is an object of an earlier one.
	Declaration *Declaration
	Objects     []object.Object
}

// ListProvisioned names the objects of a closure.
func ListProvisioned(provisions []Provision) (objects []api.ProvisionedObject) {
	for _, p := range provisions {
		for _, o := range p.Objects {
			isRetained := api.PersistentVolumeClaim.Is(o) && !p.Declaration.DeletesData()
			objects = append(objects, api.ProvisionedObject{Group: o.Group(), Kind: o.Kind(), Name: o.Name(), Retained: isRetained})
		}
	}
	return objects
}

// RetainClaims returns a copy of objects in which all claims are retained.
func RetainClaims(objects []api.ProvisionedObject) []api.ProvisionedObject {
	objects = slices.Clone(objects)
	for i, o := range objects {
		objects[i].Retained = o.Kind == api.PersistentVolumeClaim.Kind
	}
	return objects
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

// ExpandClosure is [ExpandDeclaration] for the instance that a Dependency uses.
func ExpandClosure(s State, d *api.Dependency, generate func(instance, label string) string) ([]Provision, []api.Problem) {
	if !d.Spec.Target.Provisions() {
		_, problems := findClass(s, []string{d.Spec.Target.Class})
		return nil, problems
	}

	declared, problems := ResolveDeclaration(s, d)
	if len(problems) > 0 {
		return nil, problems
	}
	return ExpandDeclaration(s, declared, generate)
}

// ExpandDeclaration returns an instance and all that it provisions, transitively. generate
// returns an instance's secrets; if it is nil, they are samples. The problems belong to the
// declaration's source. A ServiceClass or Blueprint that s lacks has the code api.CodeNotFound.
func ExpandDeclaration(s State, d *Declaration, generate func(instance, label string) string) ([]Provision, []api.Problem) {
	return (&closure{s: s, generate: generate}).run(d)
}

type closure struct {
	s          State
	generate   func(instance, label string) string
	provisions []Provision
	size       int
	// allowsOperator is set by ExpandOperated.
	allowsOperator bool
}

func rejectClass(code, hint, format string, args ...any) []api.Problem {
	return []api.Problem{{Code: code, Path: ".spec.target.class", Hint: hint, Message: fmt.Sprintf(format, args...)}}
}

// findClass returns the last of some classes, each of which depends on the next.
func findClass(s Getter, path []string) (*api.ServiceClass, []api.Problem) {
	class := Find[api.ServiceClass](s, api.ServiceClassKind.Key("", path[len(path)-1]))
	if class == nil {
		return nil, rejectClass(api.CodeNotFound, hintClasses, "ServiceClass %s does not exist", strings.Join(path, " → "))
	}
	return class, nil
}

func (c *closure) run(d *Declaration) ([]Provision, []api.Problem) {
	if c.generate == nil {
		c.generate = func(_, label string) string { return label }
	}

	problems := c.expand(d, nil)
	if len(problems) > 0 {
		c.provisions = nil
	} else {
		problems = c.checkSharing()
	}

	for i, p := range problems {
		problems[i].Path = strings.Replace(p.Path, ".spec.target", d.Path(), 1)
	}
	return c.provisions, problems
}

// expand adds an instance; path is the classes that led to it.
func (c *closure) expand(d *Declaration, path []string) []api.Problem {
	path = append(slices.Clone(path), d.Spec.Class)
	class, problems := findClass(c.s, path)
	switch {
	case class == nil:
		return problems
	case slices.Index(path, class.Name) < len(path)-1:
		return rejectClass(api.CodeClosure, "remove one of these Dependencies from its Blueprint", "provisioning cycle: %s", strings.Join(path, " → "))
	case class.Spec.Blueprint == "" && d.Tenancy == api.InstanceNamed:
		return rejectClass(api.CodePort, "depend on an existing Offer, with instance: any or exact", "ServiceClass %s has no Blueprint, so it provisions no instances", class.Name)
	case !canProvision(class, d):
		return rejectClass(api.CodePort, "set instance to one of: "+strings.Join(append([]string{api.InstanceExact, api.InstanceAny}, class.Spec.Tenancy...), ", "), "ServiceClass %s has no %s instances", class.Name, d.Tenancy)
	}

	objects, problems := c.expandBlueprint(d, class)
	if len(problems) > 0 {
		return problems
	}
	c.size += len(objects)
	if c.size > maxClosure || len(path) > maxDepth {
		return rejectClass(api.CodeClosure, "provision some of it separately, and depend on its Offer", "a Dependency provisions at most %d objects, %d deep; exceeded at %s", maxClosure, maxDepth, strings.Join(path, " → "))
	}

	c.provisions = append(c.provisions, Provision{Declaration: d, Objects: objects})
	for _, nested := range ListDependencies(NewObjects(objects), "") {
		if problems := c.expandNested(nested, path); len(problems) > 0 {
			return problems
		}
	}
	return nil
}

// expandNested adds the instance that a Blueprint's Dependency declares. A named instance has
// a closure of its own.
func (c *closure) expandNested(d *api.Dependency, path []string) []api.Problem {
	if d.Spec.Target.Class == "" {
		return nil
	}

	_, isNamed := c.s.Get(InstanceKey(d))
	if declared := readShorthand(d); declared != nil && !isNamed {
		return c.expand(declared, path)
	}

	_, problems := findClass(c.s, append(slices.Clone(path), d.Spec.Target.Class))
	return problems
}

func canProvision(class *api.ServiceClass, d *Declaration) bool {
	isAllowed := d.Tenancy == api.InstanceNamed || len(class.Spec.Tenancy) == 0 || slices.Contains(class.Spec.Tenancy, d.Tenancy)
	return class.Spec.Blueprint != "" && isAllowed
}

func (c *closure) expandBlueprint(d *Declaration, class *api.ServiceClass) ([]object.Object, []api.Problem) {
	b := Find[api.Blueprint](c.s, api.BlueprintKind.Key("", class.Spec.Blueprint))
	if b == nil {
		return nil, rejectClass(api.CodeNotFound, "create it", "Blueprint %s of ServiceClass %s does not exist", class.Spec.Blueprint, class.Name)
	}
	if b.Spec.Operator != nil && (!c.allowsOperator || len(c.provisions) > 0) {
		return nil, rejectClass(api.CodePort, "declare the "+d.Source().Kind+" in a project, and use 'writ apply' with the right to read the class and its Blueprint",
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
	image := &imageChoice{declared: d, versions: *cmp.Or(class.Spec.Versions, new(api.ClassVersions))}
	objects, problem := blueprint.Expand(b, blueprint.Values{
		Namespace: d.Namespace, Name: d.Name, Live: live, Image: image.choose,
		Param: func(name string) any { return params[name] }, Generate: func(label string) string { return c.generate(d.Name, label) },
	})
	if problem != nil {
		return nil, rejectClass(problem.Code, "", "Blueprint %s: %s: %s", b.Name, problem.Path, problem.Message)
	}

	if problems := image.validate(); len(problems) > 0 {
		return nil, problems
	}
	return objects, image.guardData(objects, live)
}

// resolveParams validates an instance's parameters and adds the defaults.
func resolveParams(class *api.ServiceClass, d *Declaration) (map[string]any, []api.Problem) {
	var params any = map[string]any{}
	if raw := d.Spec.Params; raw != nil {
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

// checkClass applies the rules for a Dependency on a ServiceClass. The problems of an instance
// are reported once, where it is declared.
func checkClass(s State, d *api.Dependency) []api.Problem {
	if d.Spec.Target.Provisions() {
		if declared, problems := ResolveDeclaration(s, d); declared == nil || declared.Shorthand != d {
			return problems
		}
	}

	_, problems := ExpandClosure(s, d, nil)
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
